/** Runs the proxy configurations of the browser game and the support dashboard on loopback. Only their files and addresses are replaced. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { connect } from "node:tls";
import { inject } from "vitest";
import { parseAllDocuments } from "yaml";
import { BROWSER_GAME, servedCertificate, writeCertificate } from "./browser-game.ts";
import { eventually } from "./eventually.ts";
import { freePort } from "./free-port.ts";
import { onPath } from "./on-path.ts";
import { Program } from "./program.ts";

/** Tests that need nginx are skipped without it. */
export const NGINX: string | undefined = onPath("nginx");

/** Throws if the configuration no longer has a text, so that no test runs with a real address. */
function replaced(config: string, replacements: Readonly<Record<string, string>>): string {
  return Object.entries(replacements).reduce((result, [from, to]) => {
    if (!result.includes(from)) throw new Error(`The configuration lacks ${from}`);
    return result.replaceAll(from, to);
  }, config);
}

export class Nginx implements AsyncDisposable {
  /** Holds the certificate, which is named "first" at the start. */
  readonly folder: string;
  readonly port: number;
  #program: Program | undefined;

  private constructor(port: number, parent: string = inject("runFolder")) {
    this.folder = mkdtempSync(join(parent, "nginx-"));
    this.port = port;
  }

  static async forSingleHost(matchmakerPort: number): Promise<Nginx> {
    const nginx = new Nginx(await freePort());
    const site = replaced(readFileSync(join(BROWSER_GAME, "nginx.conf"), "utf8"), {
      "listen 443": `listen 127.0.0.1:${nginx.port}`,
      "/etc/letsencrypt/live/play.example.com/fullchain.pem": "tls.crt",
      "/etc/letsencrypt/live/play.example.com/privkey.pem": "tls.key",
      ":8003": `:${matchmakerPort}`,
    });
    return nginx.#configureSite(site, "off");
  }

  /** `site` is the guide's server block. The last two are addresses. */
  static async forDashboard(parent: string, site: string, dashboard: string, singleSignOn: string): Promise<Nginx> {
    const nginx = new Nginx(await freePort(), parent);
    const own = replaced(site, {
      "listen 443": `listen 127.0.0.1:${nginx.port}`,
      "/tls/": "",
      "stadion-dashboard.agones-system.svc.cluster.local": dashboard,
      "sso.example.com": singleSignOn,
    });
    return nginx.#configureSite(own, "access.log");
  }

  static async forKubernetes(ports: Readonly<Record<"dns" | "game" | "matchmaker", number>>): Promise<Nginx> {
    const nginx = new Nginx(await freePort());
    const [configMap] = parseAllDocuments(readFileSync(join(BROWSER_GAME, "kubernetes", "proxy.yaml"), "utf8"));
    const settings = join(nginx.folder, "resolv.conf");
    writeFileSync(settings, "search default.svc.cluster.local\nnameserver 127.0.0.1\noptions ndots:5\n");
    const script = replaced(configMap?.toJS().data["resolver.sh"], {
      " /tmp/": ` ${nginx.folder}/`,
      "/etc/resolv.conf": settings,
      "[::]:8443": `[::1]:${nginx.port}`,
      " valid=": `:${ports.dns} valid=`,
    });
    execFileSync("sh", ["-ec", script]);
    return nginx.#configure(
      replaced(configMap?.toJS().data["nginx.conf"], {
        " /tmp/": ` ${nginx.folder}/`,
        "default /tls": `default ${nginx.folder}`,
        "listen 8443": `listen 127.0.0.1:${nginx.port}`,
        ":7654": `:${ports.game}`,
        ":8003": `:${ports.matchmaker}`,
      }),
    );
  }

  #configureSite(site: string, accessLog: string): Promise<Nginx> {
    const paths = ["client_body", "proxy", "fastcgi", "scgi", "uwsgi"].map((name) => `${name}_temp_path ${name};`);
    return this.#configure(`pid nginx.pid; events {} http { access_log ${accessLog}; ${paths.join(" ")}\n${site} }`);
  }

  async #configure(config: string): Promise<Nginx> {
    await writeCertificate(this.folder, "first");
    writeFileSync(join(this.folder, "nginx.conf"), config);
    await this.start();
    return this;
  }

  async start(): Promise<void> {
    // Root's workers would otherwise become a user who cannot read the folder.
    const settings = `daemon off; ${process.getuid?.() === 0 ? "user root;" : ""}`;
    const args = ["-e", "stderr", "-p", this.folder, "-c", join(this.folder, "nginx.conf"), "-g", settings];
    const program = new Program(NGINX ?? "nginx", args);
    this.#program = program;
    await eventually(() => (program.isRunning ? this.certificate() : undefined));
    if (!program.isRunning) throw new Error(program.err);
  }

  /** The access log and the error log of `forDashboard`. */
  log(): string {
    return readFileSync(join(this.folder, "access.log"), "utf8") + this.#program?.err;
  }

  certificate(): Promise<unknown> {
    return servedCertificate("127.0.0.1", this.port);
  }

  /** Sends a WebSocket handshake with exactly this target and Host header. Resolves with the response, unless that is 101. */
  async ask(target: string, host = "play.example.com"): Promise<string> {
    const socket = connect({ host: "127.0.0.1", port: this.port, rejectUnauthorized: false });
    await once(socket, "secureConnect");
    socket.write(`GET ${target} HTTP/1.1\r\nHost: ${host}\r\nUpgrade: websocket\r\nConnection: close\r\n\r\n`);
    return text(socket);
  }

  /** SIGHUP reloads, and SIGQUIT stops gracefully. */
  signal(signal: NodeJS.Signals): void {
    this.#program?.signal(signal);
  }

  /** Closes all connections at once. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.signal("SIGTERM");
    await this.#program?.ended;
  }
}
