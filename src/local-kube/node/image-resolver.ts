import type { Pod } from "#api/core/pod.ts";

/** The local command that an image name maps to. The image's file system is not used. */
export interface ImageCommand {
  /**
   * A program (a path, or a name to be found in PATH) and its first arguments; the container's `args` follow. `$(NAME)` stands
   * for a variable of the container's environment, such as `$(PORT)`.
   */
  readonly command: readonly string[];
  /** The command is this release's wrapper. */
  readonly isWrapper?: boolean;
  /** The working directory. Default: an empty folder per container. */
  readonly cwd?: string;
  /** A folder that never changes. Each container starts in its own copy of it, and `cwd` is ignored. */
  readonly snapshotFolder?: string;
  /** Like an image's ENV: the pod's entries override it. */
  readonly env?: Readonly<Record<string, string>>;
}

export interface ImageResolver {
  /** Resolves to `undefined` if the image is not mapped. The result may depend on the Pod. After a rejection, the start is retried. */
  resolve(image: string, pod?: Pod): Promise<ImageCommand | undefined> | ImageCommand | undefined;
  /** The start of a `stadion` command for this cluster, for messages. */
  readonly commandPrefix?: string;
  /** Subscribes to mapping changes. Returns a function that unsubscribes. */
  onChange?(changed: () => void): () => void;
}

export const unmappedImage = (image: string, commandPrefix = "npx stadion"): string =>
  `image "${image}" is not mapped to a local command; map it with: ${commandPrefix} images add ${image} -- COMMAND…`;
