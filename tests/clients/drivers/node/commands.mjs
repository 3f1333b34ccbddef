// Runs the commands of ../../driver.ts.
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

const clients = new Map();
const results = new Map();
const cancellations = new Map();
const trace = new AsyncLocalStorage();

subscribe("http.client.request.created", ({ request }) => {
  if (trace.getStore()) request.setHeader("traceparent", trace.getStore());
});

function describe(error, client) {
  const kind = error.name === "AbortError" ? "Cancelled" : error.name.replace(/Error$/, "");
  const text = inspect([error, client], { depth: 9, showHidden: true });
  return { kind, reason: error.reason ?? "", parameters: error.parameters, message: error.message, text };
}

async function list(client, request) {
  const matches = [];
  try {
    for await (const match of client.listMatches(request)) matches.push(match);
    return { matches };
  } catch (error) {
    return { matches, error: describe(error, client) };
  }
}

function load({ match, stored, json }) {
  return match ?? JSON.parse(json ?? JSON.stringify(results.get(stored)));
}

async function follow(client, { file, consumeMs }, signal, reply) {
  const send = (event) => reply({ event });
  const open = () => {
    const { fault, results } = JSON.parse(readFileSync(file, "utf8"));
    send({ round: true });
    if (fault === "throws") throw new Error("the database is down");
    return fault === "hangs" ? new Promise(() => {}) : results.map(load);
  };
  const onError = (error, about) => send({ error: describe(error, client), about });
  for await (const end of client.endedMatches(open, { signal, onError })) {
    send({ end });
    await sleep(consumeMs);
  }
}

async function run(AllocatorClient, command, reply) {
  const { id, op, of, options, request } = command;
  const client = clients.get(of);
  if (op === "open") return void clients.set(id, new AllocatorClient(options));
  if (op === "close") return client.close();
  if (op === "cancel") return cancellations.get(of).abort();
  if (op === "confirm") return results.get(of).confirm(request);
  cancellations.set(id, new AbortController());
  const call = { ...request, signal: cancellations.get(id).signal };
  if (op === "listMatches") return list(client, call);
  if (op === "listMatchesPage") return client.listMatchesPage(call);
  if (op === "endedMatches") return follow(client, command, call.signal, reply);
  const { seats, ...rest } = call;
  const method = op === "confirmMatch" ? "confirm" : op;
  results.set(
    id,
    await (op === "allocate" ? client.allocate(call) : client[method](load(command), { ...seats, ...rest })),
  );
  return results.get(id);
}

function revive(name, value) {
  if (name === "amount") return BigInt(value);
  return name === "ms" && typeof value === "string" ? Number(value) : value;
}

export function serve(AllocatorClient, line, write) {
  const command = JSON.parse(line, revive);
  const reply = (fields) => write(JSON.stringify({ id: command.id, ...fields }));
  trace.run(command.traceparent, run, AllocatorClient, command, reply).then(
    (result) => reply({ result }),
    (error) => reply({ error: describe(error, clients.get(command.of)) }),
  );
}
