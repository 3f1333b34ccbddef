/** Creates the default ServiceAccount and a disruption budget in each namespace. */
import type { PodDisruptionBudget } from "#api/core/disruption-budget.ts";
import { DISRUPTION_BUDGETS, type Namespace, SERVICE_ACCOUNTS } from "#api/core/resources.ts";
import { type KubeObject, objectKey } from "#api/meta/object.ts";
import { ignoring, isAlreadyExists, isForbidden, isNotFound } from "#api/meta/status.ts";
import type { Client } from "#kube/client.ts";
import { createController } from "#kube/runtime/controller.ts";
import type { Informer } from "#kube/runtime/informer.ts";
import { fastThenSlow } from "#kube/runtime/rate-limiter.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";

export interface NamespaceObjectsOptions {
  readonly client: Pick<Client, "create">;
  readonly informers: {
    readonly namespaces: Informer<Namespace>;
    /** Must include those named `default`. */
    readonly serviceAccounts: Informer<KubeObject>;
    readonly budgets: Informer<PodDisruptionBudget>;
  };
  /** Builds the budget for a non-system namespace. */
  readonly budgetFor: (namespace: string) => PodDisruptionBudget;
  readonly clock: Clock;
  readonly log: Logger;
}

export const DEFAULT_ACCOUNT = "default";

/** Namespaces reserved for Kubernetes, where no user pods run. */
const isOfSystem = (namespace: string): boolean => namespace.startsWith("kube-");

/**
 * Create it before its informers run. Deleted objects are recreated while their namespace exists; edits are preserved.
 */
export function createNamespaceObjects(options: NamespaceObjectsOptions): Runnable {
  const { client, informers, budgetFor, clock, log } = options;
  const { namespaces, serviceAccounts, budgets } = informers;
  // The object exists, or the namespace is terminating.
  const create = (making: Promise<unknown>) => making.catch(ignoring(isAlreadyExists, isNotFound, isForbidden));
  const controller = createController({
    name: "namespace objects controller",
    reconcile: async (namespace) => {
      const found = namespaces.lister.get(namespace);
      if (!found || found.metadata.deletionTimestamp) return;
      const account = { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: DEFAULT_ACCOUNT, namespace } };
      const budget = budgetFor(namespace);
      if (!serviceAccounts.lister.get(objectKey(account))) await create(client.create(SERVICE_ACCOUNTS, account));
      if (!isOfSystem(namespace) && !budgets.lister.get(objectKey(budget)))
        await create(client.create(DISRUPTION_BUDGETS, budget));
    },
    workers: 2,
    limiter: fastThenSlow(100, 5_000),
    clock,
    log,
  });
  const look = ({ metadata }: KubeObject): void => controller.enqueue(metadata.namespace ?? "");
  namespaces.addHandler({ add: ({ metadata }) => controller.enqueue(metadata.name ?? "") });
  serviceAccounts.addHandler({ delete: look });
  budgets.addHandler({ delete: look });
  return controller;
}
