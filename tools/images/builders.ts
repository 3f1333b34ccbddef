/** The programs that can build the Dockerfile and push its images. */
import { IMAGES, imageName } from "./images.ts";
import { run, succeeds } from "./programs.ts";

export interface Destination {
  readonly registry: string;
  readonly tag: string;
  /** Comma-separated, such as `linux/amd64,linux/arm64`. */
  readonly platform: string;
}

export interface Builder {
  readonly program: string;
  isInstalled(): boolean;
  buildAndPush(destination: Destination): void;
}

const docker: Builder = {
  program: "docker",
  // Podman's `docker` alias has `buildx`, but not `bake`.
  isInstalled: () => succeeds(["docker", "buildx", "bake", "--print"]),
  buildAndPush: ({ registry, tag, platform }) =>
    run(["docker", "buildx", "bake", "--push"], { REGISTRY: registry, TAG: tag, PLATFORMS: platform }),
};

const podman: Builder = {
  program: "podman",
  isInstalled: () => succeeds(["podman", "--version"]),
  buildAndPush({ registry, tag, platform }) {
    for (const target of Object.keys(IMAGES)) {
      // Podman adds to an existing list, so a reused name would also push the images of an earlier build.
      const list = `localhost/stadion-${crypto.randomUUID()}`;
      try {
        run(["podman", "build", `--target=${target}`, `--platform=${platform}`, `--manifest=${list}`, "."]);
        run(["podman", "manifest", "push", "--all", list, `docker://${imageName(registry, target, tag)}`]);
      } finally {
        succeeds(["podman", "manifest", "rm", list]);
      }
    }
  },
};

export const findBuilder = (): Builder | undefined => [docker, podman].find((builder) => builder.isInstalled());
