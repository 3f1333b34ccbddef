import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { readResponse } from "#controllers/fleetautoscaler/webhook.ts";
import { listen } from "#net/http/listen.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { PolicyServer } from "./policy-server.ts";

async function serve(handler: RequestListener): Promise<string> {
  const server = createServer(handler);
  await listen(server, { host: "127.0.0.1", port: 0 });
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const redirectTo = (location: string): Promise<string> =>
  serve((_, response) => response.writeHead(302, { location }).end());

const download = (url: string): Promise<Uint8Array> =>
  new PolicyServer({ url }, new FakeClock()).request({
    method: "GET",
    maxBytes: 1000,
    signal: new AbortController().signal,
  });

test("a download follows a redirect to another server, with a User-Agent and without the credentials", async () => {
  const target = await serve(({ url, headers }, response) =>
    response.end(`${url} ${headers["user-agent"]} ${headers.authorization}`),
  );
  const start = await redirectTo(`http://${target}/module.wasm`);
  expect(String(await download(`http://user:secret@${start}/`))).toBe("/module.wasm stadion undefined");
});

test.each([
  ["/again", "more than 10 redirects"],
  ["data:,module", "refusing a redirect from http: to data:"],
])("a redirect to %s fails with %j", async (location, message) => {
  await expect(download(`http://${await redirectTo(location)}/`)).rejects.toThrow(message);
});

test("field names in a response are case-insensitive", () => {
  const response = Buffer.from('{"response":null,"Response":{"UID":"a","Scale":true,"Replicas":7}}');
  expect(readResponse(response)).toEqual({ uid: "a", scale: true, replicas: 7 });
});
