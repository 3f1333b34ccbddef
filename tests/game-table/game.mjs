/** The game of the table. It notes what happens to it in the file `events`. Like many games, it quits unsaved if it is asked twice. */
import { spawn, spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { appendFileSync, openSync, readdirSync, statSync, writeFileSync, writeSync } from "node:fs";
import { parseArgs } from "node:util";

const { values: flags } = parseArgs({ strict: false });
const { PORT, GAME_HOST = "127.0.0.1", EVENTS = "events" } = process.env;

function note(event) {
  // This throws if the reader of a pipeline has gone.
  writeSync(1, `${event}\n`);
  appendFileSync(new URL(EVENTS, import.meta.url), `${event}\n`);
}

const suspend = () => process.kill(process.pid, "SIGSTOP");

let isSaving = false;
function stop(request) {
  note(request);
  if (isSaving) process.exit(1);
  isSaving = true;
  // More than a pipe holds.
  if (flags.chatty) for (let line = 0; line < 3000; line++) writeSync(1, `${"saving ".repeat(14)}\n`);
  if (flags.hang) return;
  if (flags.killed) process.kill(process.pid, "SIGKILL");
  if (flags.fails) process.exit(3);
  // As a script that suspends an idle game would do.
  if (flags["suspends-again"]) suspend();
  setTimeout(
    () => {
      note("saved");
      // A JVM exits with 143.
      process.exit(Number(flags.code ?? 0));
    },
    Number(flags["save-ms"] ?? 300),
  );
}

/** Like OpenTTD, it runs only the first of the lines that arrive together, until more input comes. */
let buffered = [];
function readConsole(text) {
  const [first, ...rest] = text.split("\n");
  for (const line of [...buffered, first].filter(Boolean)) (line.startsWith("say") ? note : stop)(line);
  buffered = rest;
}

for (const signal of ["SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP"]) process.on(signal, () => stop(signal));
if (flags.console) process.stdin.setEncoding("utf8").on("data", readConsole);
if (flags.terminal) openSync("/dev/tty", "r");
if (flags.child) spawn(flags.child, { stdio: "ignore" });
setInterval(() => {}, 60_000);

/** Wine's daemon holds a copy of each socket, and the only one of a TCP listener. A signal makes it kill the game. */
function startWineserver() {
  process.title = `${import.meta.dirname}/game.exe`;
  const program = `process.title = "${import.meta.dirname}/wineserver64";
    for (const name of ["SIGINT", "SIGTERM"])
      process.on(name, () => { try { process.kill(${process.pid}, "SIGKILL") } finally { process.exit() } });
    dgram.createSocket("udp4").bind({ fd: 3 }).on("message", function (_, to) { this.send("ok", to.port, to.address) });
    fs.closeSync(1)`;
  const isSocket = (fd) => statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false })?.isSocket();
  const stdio = ["ignore", "pipe", "ignore", Math.max(...readdirSync("/proc/self/fd").filter(isSocket))];
  // This returns when the daemon closes its output.
  spawnSync("setsid", ["--fork", process.execPath, "-e", program], { stdio });
  if (flags.wine === "tcp") socket.close();
}

function crash() {
  if (!flags.linger) process.exit(3);
  appendFileSync("ending", "");
  setTimeout(process.exit, 10_000, 3);
}

const listen = () => createSocket("udp4").bind(Number(PORT), GAME_HOST);
const socket = flags.loads ? createSocket("udp4") : listen();
if (flags.loads) appendFileSync("loading", "");
if (flags.wine) socket.on("listening", startWineserver);
if (flags.announce) socket.on("listening", () => console.log("listening"));
const actions = {
  crash,
  finish: () => process.exit(0),
  leave: () => process.exit(0),
  quit: () => stop("quit"),
  suspend,
  139: () => process.exit(139),
  ...Object.fromEntries(["SIGSEGV", "SIGABRT", "SIGKILL"].map((name) => [name, () => process.kill(process.pid, name)])),
  close: () => socket.close(() => flags.reopen && setTimeout(listen, 11_000)),
};
socket.on("message", (text, { port, address }) => {
  if (`${text}` === "parent") writeFileSync("parent", `${process.ppid}`);
  socket.send("ok", port, address, () => actions[text]?.());
});
