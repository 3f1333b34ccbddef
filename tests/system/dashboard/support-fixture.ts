/** The support dashboard in this process, called as a TLS proxy calls it. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import type { Frame } from "#dashboard/protocol.ts";
import { type SupportOptions, startSupportDashboard } from "#dashboard/support/server.ts";
import { systemClock } from "#runtime/clock.ts";
import { matchLogOf, openCluster } from "./fixture.ts";

export const HOST = "games.example.com";
export const TOKEN = "a-token-of-exactly-32-characters";

export async function setUpSupport(options: Partial<SupportOptions> = {}) {
  const cluster = await openCluster();
  onTestFinished(cluster.close);
  const tokenFile = join(cluster.folder, "token");
  writeFileSync(tokenFile, `${TOKEN}\n`);
  const reports: string[] = [];
  const start = async () => {
    const started = await startSupportDashboard({
      transport: cluster.transport,
      clock: systemClock,
      address: "127.0.0.1",
      port: 0,
      tokenFile,
      hosts: [HOST],
      namespaces: ["default"],
      cluster: "test",
      matchLog: matchLogOf,
      report: (message) => reports.push(message),
      ...options,
    });
    onTestFinished(() => started[Symbol.asyncDispose]());
    return started.port;
  };
  const port = await start();
  let cookie = "";
  const send = async (path: string, body?: object, headers = {}, to = port): Promise<IncomingMessage> => {
    const own = { host: HOST, origin: `https://${HOST}`, cookie, ...headers };
    const sent = request({
      host: "127.0.0.1",
      port: to,
      path,
      method: body ? "POST" : "GET",
      headers: own,
      agent: false,
    });
    const [response] = await once(sent.end(JSON.stringify(body)), "response");
    return response.on("error", () => {});
  };
  const call = async (...args: Parameters<typeof send>) => {
    const response = await send(...args);
    return { status: response.statusCode, text: await text(response) };
  };
  /** Returns the Set-Cookie header. Later requests carry the cookie. */
  const signIn = async (token = TOKEN): Promise<string | undefined> => {
    const header = (await send("/api/sign-in", { token })).resume().headers["set-cookie"]?.[0];
    cookie = header?.split(";")[0] ?? cookie;
    return header;
  };
  const frame = async (query: string): Promise<Frame> => {
    let received = "";
    for await (const chunk of (await send(`/api/view?${query}`)).setEncoding("utf8")) {
      received += chunk;
      if (received.includes("\n\n")) break;
    }
    return JSON.parse(received.slice("data: ".length, received.indexOf("\n\n")));
  };
  return { ...cluster, tokenFile, reports, port, start, send, call, signIn, frame };
}
