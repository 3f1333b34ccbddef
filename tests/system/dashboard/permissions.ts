/** Compares a role with the requests that a dashboard sends. */
import type { TransportRequest } from "#kube/transport/transport.ts";

const PATH = /^\/(?:api|apis\/([^/]+))\/[^/]+(?:\/namespaces\/[^/]+)?\/([^/]+)(?:\/([^/]+))?(\/[^/]+)?$/;
const GRANTED_BY_NAME = /^(secrets|apiservices|\w+webhookconfigurations)$/;

export function permissionFor({ method, path, query }: TransportRequest): string {
  const [, group = "", resource, name, subresource = ""] = PATH.exec(path) ?? [];
  const read = name ? "get" : query?.watch ? "watch" : "list";
  const verb = method === "GET" ? read : method === "POST" ? "create" : method;
  return `${verb} ${group}/${resource}${subresource}${GRANTED_BY_NAME.test(resource ?? "") ? ` ${name}` : ""}`;
}

type Rule = Readonly<Record<"apiGroups" | "resources" | "verbs", string[]> & { resourceNames?: string[] }>;

/** Sorted, in the form of `permissionFor`. */
export const permissionsIn = (rules: readonly Rule[]): string[] =>
  rules
    .flatMap(({ apiGroups: [group], resources, verbs, resourceNames = [""] }) =>
      resources.flatMap((resource) =>
        verbs.flatMap((verb) => resourceNames.map((name) => `${verb} ${group}/${resource} ${name}`.trim())),
      ),
    )
    .sort();
