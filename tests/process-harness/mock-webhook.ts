/** A webhook on loopback that follows the documentation of Slack's incoming webhooks, or of Discord's Execute Webhook. */
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { onTestFinished } from "vitest";

export const WEBHOOK_SECRET = "T0KEN-of-the-webhook";

type Body = Record<string, unknown>;
type Reply = readonly [status: number, headers?: Record<string, string>];

interface Service {
  /** The shortest time between two messages. */
  readonly intervalMs: number;
  /** What readers see, or undefined for a body that the service refuses. */
  readonly shown: (body: Body) => string | undefined;
  /** Whether the service would turn part of the body into a mention or a link. */
  readonly interprets: (body: Body) => boolean;
}

const textOf = (value: unknown, max: number): string | undefined =>
  typeof value === "string" && value !== "" && value.length <= max ? value : undefined;

const SERVICES = {
  json: { intervalMs: 0, shown: ({ text }) => textOf(text, Infinity), interprets: () => false },
  slack: {
    intervalMs: 1000,
    shown: ({ text }) => textOf(text, 4000)?.replaceAll("&lt;", "<").replaceAll("&gt;", ">").replaceAll("&amp;", "&"),
    interprets: ({ text, mrkdwn, link_names }) => `${text}`.includes("<") || mrkdwn !== false || !!link_names,
  },
  discord: {
    intervalMs: 2000,
    shown: ({ content }) => textOf(content, 2000)?.replace(/\\(\W|_)/g, "$1"),
    interprets: ({ content, allowed_mentions }) =>
      JSON.stringify(allowed_mentions) !== '{"parse":[]}' || /[*_`[<]|~~|\|\|/.test(`${content}`.replace(/\\./g, "")),
  },
} as const satisfies Record<string, Service>;

export async function mockWebhook(format: keyof typeof SERVICES, now: () => number = Date.now) {
  const service: Service = SERVICES[format];
  const mock = {
    url: "",
    /** The texts that were accepted. */
    shown: [] as string[],
    bodies: [] as Body[],
    headers: [] as IncomingHttpHeaders[],
    /** What a client did against the documentation. */
    faults: [] as string[],
    /** The next requests get these. */
    replies: [] as Reply[],
  };
  let lastAt = -Infinity;
  const reply = (body: Body, type: string | undefined): Reply => {
    const [shown, elapsedMs] = [service.shown(body), now() - lastAt];
    lastAt = now();
    if (elapsedMs < service.intervalMs) mock.faults.push("too soon");
    if (shown === undefined || type !== "application/json") mock.faults.push("invalid");
    if (service.interprets(body)) mock.faults.push("not plain text");
    const planned = mock.replies.shift() ?? [200];
    if (planned[0] === 200) mock.shown.push(shown ?? "");
    return planned;
  };
  const server = createServer(async (request, response) => {
    const body = (await json(request)) as Body;
    mock.bodies.push(body);
    mock.headers.push(request.headers);
    const [status, headers] = reply(body, request.headers["content-type"]);
    response.writeHead(status, headers).end(`POST ${request.url}`);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, "listening");
  mock.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hooks/${WEBHOOK_SECRET}`;
  return mock;
}
