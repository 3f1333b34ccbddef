/** The readers of streams. The runner has its own table in `runner/chunking_test.go`, and the clients a scenario in `tests/clients/`. */
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestListener } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { stripVTControlCharacters } from "node:util";
import { createContext, runInContext } from "node:vm";
import * as fc from "fast-check";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { colourFilter, screenLines, textLines, withPrefix } from "#cli/console/game-text.ts";
import { printLines, splitLines } from "#cli/logs/print-lines.ts";
import type { Terminal } from "#cli/output.ts";
import { MAX_LINE_LENGTH } from "#cli/simulate/trace/options.ts";
import { readText } from "#cli/simulate/trace/text.ts";
import { latestEvents } from "#dashboard/ui/events.ts";
import { openPool } from "#kube/transport/connection-pool.ts";
import { watchLines } from "#kube/transport/watch-lines.ts";
import { listenForStop } from "#local/stop-requests.ts";
import { readFrames, writeFrames } from "#local-kube/node/logs/log-frames.ts";
import { stampLines } from "#local-kube/node/logs/log-reader.ts";
import { linesOf } from "#local-kube/node/streams/sessions.ts";
import { checkedMessages } from "#net/connect/checked-messages.ts";
import { FrameReader, frame } from "#net/grpc/grpc-frame.ts";
import { jsonObjects } from "#net/grpc/json-sequence.ts";
import { MessageMemory } from "#net/grpc/partial-message.ts";
import { readBodyText } from "#net/grpc/rest-call.ts";
import { readBody } from "#net/http/read-body.ts";
import { PolicyServer } from "#plugins/policy-server.ts";
import { AllocationRequestSchema } from "#proto/gen/allocation/allocation_pb.ts";
import { systemClock } from "#runtime/clock.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { decodeText, readBytes } from "#runtime/text-file.ts";
import { PAGE_SCRIPT } from "#sdkserver/standalone/page-script.ts";
import { GrpcClient } from "#tests/process-harness/allocator-clients.ts";
import { allocatedAs, openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { copyInput } from "#wrapper/pipes.ts";
import { waitForLine } from "#wrapper/wait-for-line.ts";
import { Credentials } from "../../clients/node/src/credentials.ts";
import { Transport as ClientTransport } from "../../clients/node/src/transport.ts";
import { Transport as SdkTransport } from "../../sdks/node/src/transport.ts";
import { expectSameForAnyChunks, splittingProxy, streamOf, textWith, WIDE_TEXT, writeApart } from "./chunking.ts";

const signal = new AbortController().signal;
const same = <T>(value: T): T => value;
const readableOf = (chunks: readonly Buffer[]): Readable => Readable.from(chunks);
const strings = async (pieces: AsyncIterable<unknown>): Promise<string[]> =>
  (await Array.fromAsync(pieces)).map(String);
const flat = async <T>(batches: AsyncIterable<readonly T[]>): Promise<T[]> => (await Array.fromAsync(batches)).flat();

const log = { input: textWith("\n", "\r\n", "\r"), encode: same<string> };
/** An unterminated last line counts. */
const linesIn = (whole: string): string[] =>
  whole.match(/[^\n]*\n|[^\n]+/g)?.map((line) => line.replace("\n", "")) ?? [];
const eachLine = (whole: string, prefix: string): string =>
  linesIn(whole)
    .map((line) => `${prefix}${line}\n`)
    .join("");
const object = fc.record({ text: textWith("\n", '"', "\\", "{", "}"), nested: fc.constantFrom({}, { a: {} }) });
const objects = fc.array(object, { maxLength: 3 });
const jsonLines = (values: readonly object[]): string => values.map((value) => `${JSON.stringify(value)}\n`).join("");

describe("logs", () => {
  test("lines", () =>
    expectSameForAnyChunks({ ...log, read: (chunks) => strings(splitLines(chunks)), expected: linesIn }));

  test("printed lines with a prefix", () =>
    expectSameForAnyChunks({
      ...log,
      read: async (chunks) => {
        let printed = "";
        const out = (line: string): void => {
          printed += `${line}\n`;
        };
        await printLines(chunks, { out } as Terminal, "é| ");
        return printed;
      },
      expected: (whole) => eachLine(whole, "é| "),
    }));

  test("timestamps", () =>
    expectSameForAnyChunks({
      ...log,
      read: async (chunks) => {
        const placed = chunks.map((bytes, at) => {
          const offset = Buffer.concat(chunks.slice(0, at)).length;
          return { bytes, offset, next: { older: "", offset: offset + bytes.length } };
        });
        const stamped = await Array.fromAsync(stampLines(Readable.from(placed), same));
        return Buffer.concat(stamped.map(({ bytes }) => bytes)).toString();
      },
      expected: (whole) =>
        whole.replace(
          /[^\n]*\n|[^\n]+/g,
          (line, at) => `${new Date(Buffer.byteLength(whole.slice(0, at))).toISOString()} ${line}`,
        ),
    }));

  test("the node agent's frames", async () => {
    const pieces = fc.array(fc.record({ bytes: log.input.map((each) => Buffer.from(each)), next: textWith() }));
    const framed = await Promise.all(
      (await fc.sample(pieces, { numRuns: 20 })).map(async (sent) => ({
        sent,
        bytes: await buffer(writeFrames(Readable.from(sent))),
      })),
    );
    await expectSameForAnyChunks({
      input: fc.constantFrom(...framed),
      encode: ({ bytes }) => bytes,
      read: (chunks) => Array.fromAsync(readFrames(streamOf(chunks))),
      expected: ({ sent }) => sent,
    });
  });
});

describe("consoles", () => {
  const screen = { ...log, input: textWith("\n", "\r\n", "\r", "\x1b[31m", "\x1b[0m", "\x1b[2K", "\x1b[G", "\x07") };

  test("typed lines", () =>
    expectSameForAnyChunks({
      ...log,
      read: (chunks) => flat(textLines(streamOf(chunks))),
      expected: (whole) => linesIn(whole.replaceAll("\r\n", "\n")),
    }));

  test("a game's screen", () =>
    expectSameForAnyChunks({ ...screen, read: (chunks) => flat(screenLines(streamOf(chunks), new FakeClock())) }));

  // Each chunk's colours end with it, so only the characters are compared.
  test("a command's output on a terminal", () =>
    expectSameForAnyChunks({
      ...screen,
      read: (chunks) => {
        const filter = colourFilter();
        return stripVTControlCharacters([...chunks, undefined].map((chunk) => filter(chunk)).join(""));
      },
    }));

  test("the output of several commands", () =>
    expectSameForAnyChunks({
      ...log,
      read: async (chunks) => {
        const written: Buffer[] = [];
        const output = withPrefix("a| ", async (bytes) => void written.push(bytes as Buffer));
        for (const chunk of [...chunks, undefined]) await output(chunk);
        return written.join("");
      },
      expected: (whole) => eachLine(whole, "a| "),
    }));

  test("input for an attached game", () =>
    expectSameForAnyChunks({
      ...log,
      read: (chunks) => strings(linesOf(readableOf(chunks), signal)),
      expected: (whole) => linesIn(whole).map((line) => `${line}\n`),
    }));

  test("input for a wrapped game, in whole lines", () =>
    expectSameForAnyChunks({
      ...log,
      read: async (chunks, whole) => {
        const [stdin, game] = [new PassThrough(), new PassThrough()];
        using _stdin = vi.spyOn(process, "stdin", "get").mockReturnValue(stdin as never);
        const write = copyInput(game, new PassThrough() as never);
        for (const chunk of chunks) stdin.write(chunk);
        await nextTurn();
        write("stop\n");
        stdin.end();
        await nextTurn();
        expect(game.writableLength + game.readableLength).toBe(Buffer.byteLength(`${whole}stop\n`));
        return text(game.end());
      },
      expected: (whole) => whole.replace(/[^\n]*$/, (unfinished) => `stop\n${unfinished}`),
    }));

  // An unfinished line counts, so a pattern that ends with `$` can match the start of a longer line.
  test("the line that shows a wrapped game to be ready", () =>
    expectSameForAnyChunks({
      input: textWith("\n", "\r", "\x1b[32m", "é世", "\né\x1b[0m世"),
      encode: same<string>,
      read: async (chunks) => {
        const stream = new PassThrough();
        const ready = waitForLine([stream], /^é世/).then(() => true);
        for (const chunk of chunks) stream.emit("data", chunk);
        return Promise.race([ready, nextTurn(false)]);
      },
      expected: (whole) => /^é世/m.test(stripVTControlCharacters(whole)),
    }));
});

describe("messages", () => {
  const errorCode = ({ code }: { readonly code: string }): string => code;

  test("watch events", () =>
    expectSameForAnyChunks({
      input: objects.map((all) => all.map((each) => ({ type: "ADDED", object: each }))),
      encode: jsonLines,
      read: (chunks) => flat(watchLines(streamOf(chunks))),
      expected: same,
    }));

  test("the dashboard's frames", () =>
    expectSameForAnyChunks({
      input: objects.map((all) => all.map((each) => JSON.stringify(each))),
      encode: (all) => all.map((each) => `data: ${each}\n\n: heartbeat\n\n`).join(""),
      read: (chunks) => {
        const [decoder, shown] = [new TextDecoder(), [] as string[]];
        const read = latestEvents((data) => shown.push(data));
        for (const chunk of chunks) read(decoder.decode(chunk, { stream: true }));
        return shown.at(-1);
      },
      expected: (all) => all.at(-1),
    }));

  test("the GameServers on local mode's page", () => {
    const document = { getElementById: () => ({}), querySelectorAll: () => [] };
    // The page's own connection never opens.
    const page = createContext({ document, TextDecoderStream, fetch: () => new Promise(() => {}) });
    runInContext(PAGE_SCRIPT, page);
    return expectSameForAnyChunks({
      input: objects,
      encode: (all) => jsonLines(all.map((result) => ({ result }))),
      read: async (chunks) => {
        const shown: unknown[] = [];
        page.show = (server: unknown) => shown.push(structuredClone(server));
        page.fetch = async () => ({ body: ReadableStream.from(chunks) });
        await page.follow();
        return shown;
      },
      expected: same,
      runs: 20,
    });
  });

  test("JSON objects in a row, up to a limit", () =>
    expectSameForAnyChunks({
      input: fc.tuple(
        objects.map((all) => all.map((each) => JSON.stringify(each))),
        fc.constantFrom("", " \r\n"),
        fc.integer({ min: 20, max: 70 }),
      ),
      encode: ([all, separator]) => all.join(separator),
      read: (chunks, [, , limit]) =>
        strings(jsonObjects(streamOf(chunks), limit, new MessageMemory())).catch(errorCode),
      expected: ([all, , limit]) => (all.some((each) => Buffer.byteLength(each) > limit) ? "ResourceExhausted" : all),
    }));

  test("gRPC frames, up to a limit", () =>
    expectSameForAnyChunks({
      input: fc.tuple(fc.array(textWith(), { maxLength: 4 }), fc.integer({ min: 10, max: 50 })),
      encode: ([all]) => Buffer.concat(all.map((each) => frame(Buffer.from(each)))),
      read: (chunks, [, limit]) => {
        const reader = new FrameReader(new MessageMemory(), undefined, limit);
        const read = (chunk: Buffer): string[] => reader.read(chunk).map((each) => reader.open(each).toString());
        return Promise.try(() => chunks.flatMap(read)).catch(errorCode);
      },
      expected: ([all, limit]) => (all.some((each) => Buffer.byteLength(each) > limit) ? "ResourceExhausted" : all),
    }));

  test("the allocator's gRPC requests", () =>
    expectSameForAnyChunks({
      input: objects.map((all) => all.map((each) => frame(Buffer.from(JSON.stringify(each))))),
      encode: Buffer.concat,
      read: (chunks) => {
        const headers = new Headers({ "content-type": "application/grpc+json" });
        const limits = { memory: new MessageMemory(), maxBytes: 1000, maxValues: 100 };
        const call = { body: streamOf(chunks), headers, response: new PassThrough() };
        return Array.fromAsync(checkedMessages(call, AllocationRequestSchema, limits));
      },
      expected: same,
    }));

  const requestOf = (chunks: readonly Buffer[]) =>
    Object.assign(readableOf(chunks), { headers: {}, complete: true }) as IncomingMessage;
  test.each<[string, (chunks: readonly Buffer[], limit: number) => Promise<string>]>([
    ["an API request", async (chunks, limit) => new TextDecoder().decode(await readBody(requestOf(chunks), limit))],
    ["an SDK request", (chunks, limit) => readBodyText(requestOf(chunks), limit, new MessageMemory())],
    ["a manifest", async (chunks, limit) => decodeText(await readBytes(readableOf(chunks), limit))],
  ])("%s, up to a limit", (_, read) =>
    expectSameForAnyChunks({
      input: fc.tuple(textWith(), fc.integer({ min: -1, max: 1 })),
      encode: ([whole]) => whole,
      read: (chunks, [whole, room]) => read(chunks, Math.max(0, Buffer.byteLength(whole) + room)).catch(() => null),
      expected: ([whole, room]) => (whole && room < 0 ? null : whole),
    }),
  );

  test.each(["utf8", "utf16le"] as const)("a trace in %s, after the head that shows its encoding", (encoding) => {
    const head = "1,2\n".repeat(MAX_LINE_LENGTH / 2);
    return expectSameForAnyChunks({
      input: log.input.map((whole) => `${whole}\r\n`),
      encode: (whole) => Buffer.from(whole, encoding),
      read: async (chunks) => {
        const stdin = readableOf([Buffer.from(head, encoding), ...chunks]);
        using _stdin = vi.spyOn(process, "stdin", "get").mockReturnValue(stdin as never);
        return (await strings(readText("-", new AbortController().signal))).join("").slice(head.length);
      },
      expected: (whole) => whole.replace(/\r\n?/g, "\n"),
      runs: 10,
    });
  });
});

describe("connections", () => {
  async function listen(respond: RequestListener): Promise<number> {
    const server = createServer(respond);
    onTestFinished(() => server.close().closeAllConnections());
    await once(server.listen(0, "127.0.0.1"), "listening");
    return (server.address() as AddressInfo).port;
  }

  test.each<[string, (port: number) => Promise<unknown>]>([
    [
      "the API client",
      async (port) => {
        const pool = await openPool({ origin: `http://127.0.0.1:${port}` }, undefined);
        const request = { method: "GET", path: "/", headers: {}, body: undefined, signal };
        return JSON.parse(await (await pool.request({ ...request, responseTimeoutMs: 0, bodyTimeoutMs: 0 })).text());
      },
    ],
    [
      "the webhook client",
      async (port) => {
        const server = new PolicyServer({ url: `http://127.0.0.1:${port}` }, systemClock);
        return JSON.parse(decodeText(await server.request({ method: "GET", maxBytes: 1000, signal })));
      },
    ],
    [
      "the Node.js client",
      async (port) => {
        const transport = new ClientTransport(`http://127.0.0.1:${port}`, new Credentials({}));
        const response = await transport.send({ limitMs: 60_000 }).finally(() => transport.close());
        return response instanceof Error ? response : response.body;
      },
    ],
    ["the Node.js SDK", (port) => new SdkTransport("127.0.0.1", port, 60_000).call("GET", "/gameserver")],
    [
      "the Node.js SDK's watch",
      (port) => {
        const transport = new SdkTransport("127.0.0.1", port, 60_000);
        return new Promise((resolve, reject) => transport.watch((result) => resolve({ result }), reject)).finally(() =>
          transport.close(),
        );
      },
    ],
  ])("a response to %s", async (_, get) => {
    let body: readonly Buffer[] = [];
    const port = await listen((_request, response) => writeApart(response, body).then(() => response.end()));
    await expectSameForAnyChunks({
      input: object.map((each) => ({ result: { ...each, wide: WIDE_TEXT } })),
      encode: (value) => jsonLines([value]),
      read: (chunks) => {
        body = chunks;
        return get(port);
      },
      expected: same,
      runs: 10,
    });
  });

  test("an allocation over gRPC and REST on one port", async () => {
    const service = await openTestService(async (request) =>
      allocatedAs(request, request.spec?.metadata?.annotations?.name ?? ""),
    );
    const port = await splittingProxy(service.port);
    const request = { namespace: "default", metadata: { annotations: { name: WIDE_TEXT } } };
    using grpc = new GrpcClient(port);
    expect(await grpc.allocate(request)).toMatchObject({ gameServerName: WIDE_TEXT });
    const url = `http://127.0.0.1:${port}/gameserverallocation`;
    const response = await fetch(url, { method: "POST", body: JSON.stringify(request) });
    expect(await response.json()).toMatchObject({ gameServerName: WIDE_TEXT });
  });

  test("a request to stop the cluster", { tags: "linux" }, () =>
    expectSameForAnyChunks({
      input: fc.constantFrom("keep", "end"),
      encode: (choice) => `${choice}\n`,
      read: async (chunks, choice) => {
        using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-stop-"));
        const listener = await listenForStop(folder.path, choice !== "keep", systemClock);
        const socket = connect(join(folder.path, "stop.sock")).on("error", () => {});
        const settled = new Promise((resolve) => {
          socket.resume().on("close", resolve);
          listener.requested.addEventListener("abort", resolve);
        });
        await writeApart(socket, chunks);
        await settled;
        listener.finish(true);
        return { isRequested: listener.requested.aborted, keepsServers: listener.keepServers() };
      },
      expected: (choice) => ({ isRequested: true, keepsServers: choice === "keep" }),
      runs: 10,
    }),
  );
});
