/**
 * A player for the example plugin, on Nakama's HTTP and WebSocket API. It passes lines between the terminal and the lobby.
 *
 * - `client.ts [private]` waits for the matchmaker to find a second player.
 * - `client.ts join [QUERY]` picks a match from the list.
 * - `client.ts return` goes back to the last match of the player named in `PLAYER`.
 */
import { randomUUID } from "node:crypto";
import { connect } from "node:net";

interface Invitation {
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly ticket: string;
}

const [mode, query = "free>=1 !draining"] = process.argv.slice(2);
const { NAKAMA_URL = "http://127.0.0.1:7350", NAKAMA_SERVER_KEY = "defaultkey", PLAYER = randomUUID() } = process.env;

async function post<T>(path: string, authorization: string, body: object): Promise<T> {
  const response = await fetch(NAKAMA_URL + path, {
    method: "POST",
    headers: { authorization },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as T;
}

/** Nakama's own message `matchmaker_matched` comes first, but only the plugin's notification has the server. */
function findMatch(token: string): Promise<Invitation> {
  const socket = new WebSocket(`${NAKAMA_URL.replace(/^http/, "ws")}/ws?token=${token}`);
  return new Promise<Invitation>((resolve, reject) => {
    const access = mode === "private" ? "private" : "public";
    const search = { min_count: 2, max_count: 2, query: `+properties.access:${access}`, string_properties: { access } };
    socket.onopen = () => socket.send(JSON.stringify({ matchmaker_add: search }));
    socket.onclose = () => reject(new Error("Nakama closed the connection"));
    socket.onmessage = ({ data }) => {
      const message = JSON.parse(data);
      if (message.matchmaker_ticket) console.log("Waiting for another player");
      if (message.matchmaker_matched) console.log("Waiting for a server");
      for (const { subject, content } of message.notifications?.notifications ?? []) {
        if (subject === "match_ready") resolve(JSON.parse(content));
        if (subject === "match_failed") reject(new Error("No server is available"));
      }
    };
  }).finally(() => socket.close());
}

async function getInvitation(token: string): Promise<Invitation> {
  const rpc = <T>(name: string, payload: object) => post<T>(`/v2/rpc/${name}?unwrap`, `Bearer ${token}`, payload);
  if (mode === "return") return rpc("return_to_match", {});
  if (mode !== "join") return findMatch(token);
  const { matches } = await rpc<{ matches: readonly { id: string }[] }>("list_matches", { query });
  if (!matches[0]) throw new Error("No match was found");
  return rpc("join_match", { id: matches[0].id });
}

async function play(): Promise<void> {
  const key = `Basic ${btoa(`${NAKAMA_SERVER_KEY}:`)}`;
  const { token } = await post<{ token: string }>("/v2/account/authenticate/device", key, {
    id: `example-player-${PLAYER}`,
  });
  const { id, address, port, ticket } = await getInvitation(token);
  console.log(`Match ${id} is at ${address}:${port}`);
  const game = connect(port, address).on("error", fail);
  game.write(`${ticket}\n`);
  process.stdin.pipe(game).pipe(process.stdout);
}

function fail(error: Error): void {
  console.error(error.message);
  process.exit(1);
}

await play().catch(fail);
