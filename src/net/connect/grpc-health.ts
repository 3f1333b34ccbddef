/** The `grpc.health.v1.Health` service. */
import { EventEmitter, once } from "node:events";
import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { Health, HealthCheckResponse_ServingStatus as Status } from "#proto/gen/grpc/health/v1/health_pb.ts";

/** One status, shared by the named service and the server as a whole. It starts as NOT_SERVING. */
export class GrpcHealth {
  readonly #services: readonly string[];
  readonly #changes = new EventEmitter().setMaxListeners(0);
  readonly #checkDependencies: (() => Promise<unknown>) | undefined;
  #serving = false;
  #closed = false;

  /** While `checkDependencies` rejects, a Check of the named service reports NOT_SERVING. */
  constructor(service = "", checkDependencies?: () => Promise<unknown>) {
    this.#services = ["", service];
    this.#checkDependencies = checkDependencies;
  }

  setServing(serving: boolean): void {
    this.#serving = serving;
    this.#changes.emit("change");
  }

  /** Ends all watches, which would otherwise keep their connections from draining. */
  close(): void {
    this.#closed = true;
    this.setServing(false);
  }

  register(router: ConnectRouter): void {
    router.service(Health, {
      check: async ({ service }) => {
        const status = this.#status(service);
        if (status === Status.SERVICE_UNKNOWN) throw new ConnectError("unknown service", Code.NotFound);
        try {
          if (service && status === Status.SERVING) await this.#checkDependencies?.();
          return { status };
        } catch {
          return { status: Status.NOT_SERVING };
        }
      },
      watch: ({ service }, { signal }) => this.#watch(service, signal),
    });
  }

  #status(service: string): Status {
    if (!this.#services.includes(service)) return Status.SERVICE_UNKNOWN;
    return this.#serving ? Status.SERVING : Status.NOT_SERVING;
  }

  async *#watch(service: string, signal: AbortSignal): AsyncIterable<{ status: Status }> {
    let sent: Status | undefined;
    for (;;) {
      if (sent !== this.#status(service)) {
        sent = this.#status(service);
        yield { status: sent };
      } else if (this.#closed) return;
      else await once(this.#changes, "change", { signal });
    }
  }
}
