/** Kubernetes' WebSocket protocol for exec and attach. */

export const PROTOCOL = "v5.channel.k8s.io";
/** It has no `close` channel. The local cluster does not serve it. */
export const OLDER_PROTOCOL = "v4.channel.k8s.io";

/** The first byte of a message. After `close`, the second byte names the channel that has ended. */
export const CHANNELS = { stdin: 0, stdout: 1, stderr: 2, status: 3, close: 255 } as const;
