/**
 * TCP ports on loopback, both ends included, of which each game server of a process node gets two for its SDK server. Below those that
 * systems give to outgoing connections: while an agent is down, no such connection, and above all no game that tries to reach its SDK
 * server again, can come to own a port that a game was told.
 */
export const SDK_PORTS = { first: 20_000, last: 29_999 } as const;
