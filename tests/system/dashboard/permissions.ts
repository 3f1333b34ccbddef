/** Compares a role with the requests that a dashboard sends. */
import type { TransportRequest } from "#kube/transport/transport.ts";

const PATH = /^\/(?:api|apis\/([^/]+))\/[^/]+(?:\/namespaces\/[^/]+)?\/([^/]+)(?:\/([^/]+))?(\/[^/]+)?$/;

export function permissionFor({ method, path, query }: TransportRequest): string {
  const [, group = "", resource, name, subresource = ""] = PATH.exec(path) ?? [];
  const read = name ? "get" : query?.watch ? "watch" : "list";
  const verb = method === "GET" ? read : method === "POST" ? "create" : method;
  return `${verb} ${group}/${resource}${subresource}${resource === "secrets" ? ` ${name}` : ""}`;
}

type Rule = Readonly<Record<"apiGroups" | "resources" | "verbs", string[]> & { resourceNames?: string[] }>;

/** Sorted, in the form of `permissionFor`. */
export const permissionsIn = (rules: readonly Rule[]): string[] =>
  rules
    .flatMap(({ apiGroups: [group], resources, verbs, resourceNames = [] }) =>
      resources.flatMap((resource) => verbs.map((verb) => [verb, `${group}/${resource}`, ...resourceNames].join(" "))),
    )
    .sort();
