/** A client that knows only the image map, and which images are in use. */
import { type ImageMap, imageMapData } from "#api/stadion/image-map.ts";
import type { Client } from "#kube/client.ts";

type User = "fleets" | "gameservers" | "pods";

export interface StubCluster {
  readonly client: Client;
  /** The resource of each read. */
  readonly reads: string[];
  /** Makes one object of that resource use the images, in place of any earlier one. */
  use(user: User, ...images: string[]): void;
}

export function stubCluster(map: ImageMap): StubCluster {
  let configMap = { data: imageMapData(map) };
  const [objects, reads] = [new Map<string, object[]>(), [] as string[]];
  const client = {
    get: async ({ plural }: { plural: string }) => reads.push(plural) && configMap,
    list: async ({ plural }: { plural: string }) => reads.push(plural) && { items: objects.get(plural) ?? [] },
    update: async (_: unknown, next: typeof configMap) => {
      configMap = next;
    },
  };
  const use = (user: User, ...images: string[]): void => {
    const pod = { metadata: {}, spec: { containers: images.map((image) => ({ image })) } };
    const server = { metadata: {}, spec: { template: pod } };
    const fleet = { metadata: {}, spec: { template: server } };
    objects.set(user, [{ pods: pod, gameservers: server, fleets: fleet }[user]]);
  };
  return { client: client as unknown as Client, reads, use };
}
