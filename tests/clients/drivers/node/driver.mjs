// Runs the commands of ../../driver.ts. The argument is the module to test.
import { createInterface } from "node:readline";
import { inspect } from "node:util";

const { AllocatorClient } = await import(process.argv[2]);
const clients = new Map();
const results = new Map();
const cancellations = new Map();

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

async function run({ id, op, of, options, request, match, stored }) {
  const client = clients.get(of);
  if (op === "open") return void clients.set(id, new AllocatorClient(options));
  if (op === "close") return client.close();
  if (op === "cancel") return cancellations.get(of).abort();
  if (op === "confirm") return results.get(of).confirm(request);
  cancellations.set(id, new AbortController());
  const call = { ...request, signal: cancellations.get(id).signal };
  if (op === "listMatches") return list(client, call);
  const named = stored ? JSON.parse(JSON.stringify(results.get(stored))) : match;
  results.set(
    id,
    await (op === "allocate" ? client.allocate(call) : client[op === "confirmMatch" ? "confirm" : op](named, call)),
  );
  return results.get(id);
}

function revive(name, value) {
  if (name === "amount") return BigInt(value);
  return name === "ms" && typeof value === "string" ? Number(value) : value;
}

for await (const line of createInterface(process.stdin)) {
  const command = JSON.parse(line, revive);
  const reply = (fields) => console.log(JSON.stringify({ id: command.id, ...fields }));
  run(command).then(
    (result) => reply({ result }),
    (error) => reply({ error: describe(error, clients.get(command.of)) }),
  );
}
