/** @module-tag linux */
import { createSocket } from "node:dgram";
import { BoundSocket, createServer } from "node:net";
import { expect, test } from "vitest";
import { refusesIPv4, wrongFamily } from "./ip-families.ts";
import { listeningSockets } from "./listening-ports.ts";

test.for([
  ["0.0.0.0", false, "ipv4Only", undefined],
  ["::", false, undefined, undefined],
  ["::", true, undefined, "ipv6Only"],
  ["127.0.0.1", false, undefined, undefined],
] as const)(
  "a game on %s with ipv6Only=%s: %s in an IPv6 Pod, %s in an IPv4 one",
  async ([address, ipv6Only, ...flags]) => {
    await using socket = createSocket({ type: address === "::" ? "udp6" : "udp4", ipv6Only });
    const { port } = socket.bindSync({ address });
    const sockets = (await listeningSockets())?.filter((each) => each.port === `UDP/${port}`) ?? [];
    expect([["IPv6"], ["IPv4"], ["IPv4", "IPv6"], []].map((own) => wrongFamily(sockets, own))).toEqual([
      ...flags,
      undefined,
      undefined,
    ]);
  },
);

test.for([true, false])(
  "tells whether a TCP listener has ipv6Only=%s, and leaves the port as it was",
  async (ipv6Only) => {
    const bound = new BoundSocket({ host: "::", ipv6Only });
    const port = `TCP/${bound.address().port}`;
    await using _ = createServer().listen(bound);
    expect([refusesIPv4(port), refusesIPv4(port)]).toEqual([ipv6Only, ipv6Only]);
  },
);
