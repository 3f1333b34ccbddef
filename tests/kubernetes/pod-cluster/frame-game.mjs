/**
 * A game that pings over REST on every frame, and opens a connection for each call, as the community's SDK for Godot does.
 * Its commands are `addValue NAME` and `removeValue NAME` for the list "players", `HANG` and `END`. It replies with the state
 * that it polled last, and exits if a ping fails during a match.
 */
import { createSocket } from "node:dgram";
import { request } from "node:http";

let state = "none";

function call(method, path, body, onResponse = () => {}) {
  request({ host: "127.0.0.1", port: 9358, method, path, agent: false }, (response) => {
    let text = "";
    response.on("data", (chunk) => (text += chunk)).on("end", () => onResponse(response.statusCode === 200 && text));
  })
    .on("error", () => onResponse(false))
    .end(body && JSON.stringify(body));
}

function onPing(isOk) {
  if (!isOk && state === "Allocated") process.exit(1);
}

function onPoll(text) {
  if (text) state = JSON.parse(text).status.state;
}

const frames = setInterval(() => call("POST", "/health", {}, onPing), 16);
setInterval(() => call("GET", "/gameserver", undefined, onPoll), 500);

const socket = createSocket("udp6").on("message", (datagram, { address, port }) => {
  socket.send(state, port, address);
  const [command, value] = datagram.toString().split(" ");
  if (value) call("POST", `/v1beta1/lists/players:${command}`, { value });
  if (command === "HANG") clearInterval(frames);
  if (command === "END") call("POST", "/shutdown", {}, () => process.exit());
});
socket.bind(7654, () => call("POST", "/ready", {}));
process.on("SIGTERM", () => process.exit());
