/** The ways in which games start, stop and die. Each row has one result, for every program that supervises a game. */
import type { Launch } from "#api/core/supervision.ts";

export type SupervisorName = "runner" | "Pod" | "local cluster" | "portable host" | "wrapper" | "dev";

/** `Killed` is SIGKILL at the end of the grace period. */
export type End = "Clean" | "Killed" | "Crashed";

export interface Row {
  readonly name: string;
  /** The file `./start`. It can use the programs in `FILES`. */
  readonly script: string;
  /** The row depends on code that the TypeScript supervisors do not share, so each of them runs it by default. */
  readonly everywhere?: true;
  /** Default `sh`. */
  readonly shell?: "sh" | "bash";
  /** What precedes `./start` in the container's command. */
  readonly init?: readonly string[];
  /** The row is skipped without these programs. */
  readonly needs?: readonly string[];
  /** The container starts as root, with only the capabilities to change its user. */
  readonly changesUser?: true;
  readonly hasTerminal?: true;
  /** The server also declares the port `caves`. */
  readonly hasSecondPort?: true;
  readonly launch?: Pick<Launch, "stopTarget" | "stopSignal" | "stopCommand">;
  /** The container is stopped with this signal, as by an image's STOPSIGNAL. By default, only the match is ended. */
  readonly containerSignal?: "SIGINT" | "SIGQUIT" | "SIGHUP";
  /** By default, it is so long that a stop which waits for it fails the test. */
  readonly graceSeconds?: number;
  /** A restart takes most of the ten seconds that a fleet allows a quickly starting game. */
  readonly restartsSlowly?: true;
  /**
   * What the game does during its match. `crash` and `finish` end that. After the others, it is stopped: `close` leaves it without
   * a listener, `leave` is an exit that the stop follows at once, and with `load` it has never listened.
   */
  readonly action?: "crash" | "finish" | "close" | "leave" | "load" | "suspend";
  /** The supervisor must report the game's exit code in place of its script's. */
  readonly needsExitCode?: true;
  /** What the game and its script note. By default, the game gets SIGTERM once, and saves. */
  readonly events?: readonly string[];
  /** Default `Clean`. */
  readonly end?: End;
}

/** Why a row cannot apply to a supervisor. */
export function whyNotFor(supervisor: SupervisorName, row: Row): string | undefined {
  const isOneOf = (...names: SupervisorName[]): boolean => names.includes(supervisor);
  if (row.containerSignal && isOneOf("local cluster", "portable host", "dev")) return "it reads no image";
  if (row.hasTerminal && isOneOf("local cluster", "portable host")) return "its games outlive any terminal";
  if (row.end && row.graceSeconds && isOneOf("wrapper", "dev")) return "the grace period is its caller's";
  if (row.hasSecondPort && isOneOf("portable host", "dev")) return "its test declares only one port";
  if (supervisor === "Pod" && row.needs?.some((each) => ["npm", "screen", "tmux"].includes(each)))
    return "its image lacks the program";
  if (row.action === "load" && !isOneOf("runner", "wrapper")) return "its test waits for the port";
  if (row.needsExitCode && isOneOf("portable host", "dev")) return "it reports the command's exit code";
  if (row.action === "leave" && supervisor === "portable host") return "only Linux shows who holds a port";
  const needsWatch = row.action === "crash" || (row.action === "finish" && row.launch);
  if (needsWatch && supervisor === "dev") return "a debugger outlives its game";
  if (needsWatch && supervisor === "portable host") return "only Linux shows who holds a port";
  return undefined;
}

/** Shell scripts beside `./start` and `./game`. */
export const FILES: Readonly<Record<string, string>> = {
  note: 'echo "$*" >>events',
  // Like the script that Unreal generates.
  inner: './game "$@"\nexit $?',
  library: "serve() { trap 'kill $!; wait; exit' TERM; ./game --save-ms=2000 & wait; }",
  held: "trap exit TERM\n./game",
  options: "while getopts v flag; do :; done\n./game --save-ms=1500",
  loop: "while :; do ./game --save-ms=1500; sleep 10; done",
  stop: "kill -HUP `cat pid$PPID`",
  upload: '[ "$1" ] || set 2\nsleep "$1" && ./note uploaded',
  heartbeat: "while :; do date >beat; sleep 1; done",
  rcon: `exec "$NODE" -e 'const udp = dgram.createSocket("udp4"); udp.send(process.argv[1], +process.env.PORT, "127.0.0.1", () => udp.close())' "$1"`,
  // Like a display server or a database.
  helper: "trap './note helper stopped; exit' TERM\nsleep 600 & wait",
};

const FORWARDS = "trap 'kill $game; wait $game; exit' TERM\n./game & game=$!\nwait $game";
const BY_SIGINT = { launch: { stopSignal: "SIGINT" }, events: ["SIGINT", "saved"] } as const;
const BY_COMMAND = { launch: { stopCommand: ["quit"] }, events: ["quit", "saved"] } as const;
const thenNotes = (event: string): Pick<Row, "events"> => ({ events: ["SIGTERM", "saved", event] });
const below = (...init: string[]): Pick<Row, "init" | "needs"> => ({ init, needs: init.slice(0, 1) });
const AS_NOBODY = "setpriv --reuid=65534 --regid=65534 --clear-groups";

export const TABLE: readonly Row[] = [
  { name: "a script with exec", script: "exec ./game" },
  { name: "a script without exec", everywhere: true, script: "./inner", shell: "bash" },
  {
    name: "a slow save below a trap",
    script: FORWARDS.replace("./game", "./game --save-ms=7000"),
    shell: "bash",
    graceSeconds: 12,
    restartsSlowly: true,
  },
  { name: "a restart loop", script: "while :; do ./game; done" },
  { name: "a script that ignores the signal", script: "trap '' TERM\n./game\n./note backup", ...thenNotes("backup") },
  {
    name: "a launcher that is no shell",
    everywhere: true,
    script: `exec "$NODE" -e 'child_process.spawnSync("./inner", { stdio: "inherit" })'`,
  },
  { name: "a pipe to a logger", script: "./game | tee log | cat" },
  { name: "a script that reads the output", script: "while read -r line; do :; done < <(./game)", shell: "bash" },
  { name: "a pipe from a console", script: "tail -f /dev/null | ./game" },

  {
    name: "a trap that changes the signal",
    script: FORWARDS.replace("kill", "kill -HUP"),
    events: ["SIGHUP", "saved"],
  },
  { name: "a trap that does not wait", everywhere: true, script: "trap 'kill $!' TERM\n./game & wait $!" },
  {
    name: "a trap that reaches only an inner script",
    everywhere: true,
    script: FORWARDS.replace("./game", "./inner"),
    graceSeconds: 12,
    restartsSlowly: true,
  },
  {
    name: "a trap that the game holds up",
    script: "trap 'sleep 0.5; ./note backup; exit' TERM\n. ./library\necho Starting, please wait\n./game",
    shell: "bash",
    ...thenNotes("backup"),
  },
  { name: "a trap that tail holds up", script: FORWARDS.replace(/wait \$game$/, "tail -f /dev/null | cat") },
  { name: "a trap that also waits for tail", script: "trap 'kill $!; wait' TERM\ntail -f /dev/null &\n./game & wait" },
  { name: "a trap on EXIT", script: "trap './note backup' EXIT\n./inner", shell: "bash", ...thenNotes("backup") },
  { name: "a trap on EXIT that only cleans up", script: "trap 'rm -f pid' EXIT\n./game & wait", shell: "bash" },
  {
    name: "a function on EXIT that only cleans up",
    script: 'cleanup() {\n  echo Bye\n  rm "pid" 2>/dev/null\n}\ntrap cleanup EXIT\n./game & wait',
    shell: "bash",
  },
  {
    name: "a function on EXIT that cleans up under a condition",
    script:
      "set -e; function cleanup {\n  trap - EXIT\n  if [ -f pid ]; then /bin/rm pid; fi\n}\ntrap cleanup EXIT\n./game & wait",
    shell: "bash",
  },
  {
    name: "a function on EXIT whose name ends like another's",
    script:
      "tmp_end() { rm -f x; }\nend() { true && { rm -f y; }; ./stop; tmp_end; }\ntrap end EXIT\n./game --save-ms=1500 & echo $! >pid$$; wait",
    shell: "bash",
    events: ["SIGHUP", "saved"],
  },
  {
    name: "a trap on EXIT that runs a stop script",
    script: "trap './stop; rm pid$$' EXIT\n./game --save-ms=1500 & echo $! >pid$$; wait",
    shell: "bash",
    events: ["SIGHUP", "saved"],
  },
  {
    name: "a trap on EXIT that writes to the console",
    script: "trap 'echo quit >in$$' EXIT\nmkfifo in$$\n./game --console --save-ms=1500 <>in$$ & wait",
    shell: "bash",
    events: ["quit", "saved"],
  },
  {
    name: "a trap on EXIT, and words that only resemble a console",
    script: "trap './note backup' EXIT\nfalse && nc -z localhost 1\n./game -rcon on",
    shell: "bash",
    ...thenNotes("backup"),
  },
  { name: "a trap above a loop over options", script: "trap './note backup' TERM\n./options", ...thenNotes("backup") },
  { name: "a trap above a restart loop", script: "trap './note backup' TERM\n./loop", ...thenNotes("backup") },
  {
    name: "a trap that signals a quoted job",
    script: `trap 'kill "%1"; exit' TERM\n./game --save-ms=1500 &\nwhile :; do sleep 0.1; done`,
    shell: "bash",
  },
  {
    name: "a trap in a script in the background",
    script: `bash -c "trap './note backup' TERM; ./inner; exit" &\nwait`,
    ...thenNotes("backup"),
  },
  {
    name: "a trap after an earlier wait",
    script: `sleep 600 | bash -c "trap './note backup' TERM; true & wait; ./game; exit"`,
    ...thenNotes("backup"),
  },
  {
    name: "a trap that reaches only a logger",
    script: FORWARDS.replace("./game", "./game | cat"),
    shell: "bash",
    graceSeconds: 12,
    restartsSlowly: true,
  },
  { name: "a trap in a library", script: ". ./library\nserve", shell: "bash" },
  {
    name: "a trap that waits with tail, beside a scheduled job",
    script: `(sleep 600; ./note job) &
      trap 'kill $game; (sleep 3; ./note backup) & tail --pid=$! -f /dev/null; exit 0' TERM
      ./game & game=$!; wait $game`,
    shell: "bash",
    restartsSlowly: true,
    ...thenNotes("backup"),
  },

  { name: "tini and a flag of the game", script: "exec tini -- ./held -log", needs: ["tini"] },
  {
    name: "dumb-init with a variable for its mode",
    script: "DUMB_INIT_SETSID=0 exec dumb-init ./held",
    needs: ["dumb-init"],
  },
  { name: "tini -g", script: "./game", ...below("tini", "-g", "--") },
  {
    name: "tini with a variable for its mode",
    script: "TINI_KILL_PROCESS_GROUP=1 exec tini -- sh -c 'trap wait TERM; ./game & wait'",
    needs: ["tini"],
  },
  {
    name: "tini -g and stopSignal",
    script: "./game\n./note backup",
    shell: "bash",
    ...below("tini", "-g", "--"),
    ...BY_SIGINT,
    events: ["SIGINT", "saved", "backup"],
  },
  {
    name: "dumb-init and a trap that stops only a helper",
    script: "sleep 600 & other=$!\ntrap 'kill $other; wait' TERM\n./game & wait",
    graceSeconds: 12,
    restartsSlowly: true,
    ...below("dumb-init"),
  },
  {
    name: "dumb-init and a launcher that dies",
    script: `exec "$NODE" -e 'child_process.spawn("./game", { stdio: "inherit" })'`,
    ...below("dumb-init"),
  },
  { name: "dumb-init and a pipeline", script: "./game | cat", ...below("dumb-init") },
  { name: "dumb-init and a trap that passes the signal on", script: FORWARDS, ...below("dumb-init") },
  {
    name: "dumb-init --rewrite",
    script: "exec ./game",
    events: ["SIGINT", "saved"],
    ...below("dumb-init", "--rewrite", "15:2"),
  },

  { name: "a game in the background", script: "./game &\ntail -f /dev/null" },
  { name: "a game below tail", script: "./game &\nexec tail -f /dev/null" },
  { name: "a daemon", everywhere: true, script: "(setsid ./game &)\nsleep 600" },
  {
    name: "a daemon that a trap stops",
    script: "trap 'kill -HUP `cat pid$$`' TERM\n(setsid ./game & echo $! >pid$$)\ntail -f /dev/null & wait",
    events: ["SIGHUP", "saved"],
  },
  { name: "a leftover tail", script: "tail -f /dev/null &\nexec ./game" },
  { name: "a leftover that ignores the signal", script: "(trap '' TERM; sleep 600) &\nexec ./game" },
  {
    name: "a leftover that carries on",
    everywhere: true,
    script: "(trap : TERM; while :; do sleep 1; done) &\nexec ./game",
  },
  {
    name: "a second game with a slow save",
    script: "PORT=0 ./game --save-ms=5000 &\nsleep 1\nexec ./game",
    restartsSlowly: true,
    events: ["SIGTERM", "saved", "SIGTERM", "saved"],
  },
  {
    name: "a helper that the save needs",
    everywhere: true,
    script: "./helper &\n./game",
    ...thenNotes("helper stopped"),
  },
  { name: "a helper that a trap leaves", script: `./helper &\n${FORWARDS}`, ...thenNotes("helper stopped") },
  { name: "a helper that the game leaves", script: "exec ./game --child=./helper", ...thenNotes("helper stopped") },

  { name: "Wine and a logger", script: "WINEPREFIX=$PWD ./game --wine | cat", ...BY_SIGINT },
  {
    name: "Wine with a socket that only wineserver has",
    script: "trap exit INT TERM\nWINEPREFIX=$PWD ./game --wine=tcp | cat",
    ...BY_SIGINT,
  },
  {
    name: "Wine's start.exe",
    script: `exec "$NODE" --title=start.exe -e 'process.on("SIGINT", () => {}); child_process.spawn("./game", { stdio: "inherit" })'`,
    ...BY_SIGINT,
  },
  {
    name: "a trap in a script that polls without a child",
    script:
      "trap 'kill $!' TERM\nmkfifo in$$\n./game --save-ms=2500 &\nwhile kill -0 $!; do read -t 0.3 <>in$$; done; exit 0",
    shell: "bash",
  },
  {
    name: "a trap that would poll, above a game in the foreground",
    script: "trap 'while kill -0 `cat pid`; do sleep 1; done' TERM\ntail -f /dev/null &\n./game </dev/null; exit 0",
  },
  {
    name: "a launcher like Yarn 1",
    script: `echo 'const shell = require("child_process").spawn("./game; exit", { shell: true, stdio: "inherit" });
      shell.on("exit", (code) => process.exit(code ?? 1));
      process.on("SIGTERM", () => shell.kill())' >yarn.cjs\nexec "$NODE" yarn.cjs start`,
  },

  { name: "a change of user", everywhere: true, script: `exec ${AS_NOBODY} ./inner`, changesUser: true },
  { name: "su", script: "exec su nobody -s /bin/sh -c 'exec ./game --save-ms=3000'", changesUser: true, needs: ["su"] },
  { name: "a terminal", everywhere: true, script: "./game --terminal", hasTerminal: true, needs: ["script"] },
  { name: "a terminal of the script's own", script: "script -qec './inner --terminal' /dev/null", needs: ["script"] },

  {
    name: "stopSignal below a script like xvfb-run",
    script: "trap : EXIT\ntrue & wait\n./game </dev/null",
    ...BY_SIGINT,
  },
  {
    name: "stopSignal below a launcher like npm",
    script: `exec "$NODE" --title="npm start" -e 'const shell = child_process.spawn("./game; exit", { shell: true, stdio: "inherit" });
      process.on("SIGINT", () => shell.kill("SIGINT"))'`,
    ...BY_SIGINT,
  },
  {
    name: "stopSignal in a restart loop of bash",
    everywhere: true,
    script: "while :; do ./game; done",
    shell: "bash",
    ...BY_SIGINT,
  },
  {
    name: "stopCommand of two lines, and then a prompt",
    everywhere: true,
    script: "./game --console\nread -r key\n./note backup",
    launch: { stopCommand: ["say bye", "quit"] },
    events: ["say bye", "quit", "saved", "backup"],
  },
  {
    name: "stopCommand in a restart loop",
    script: "while :; do ./game --console; export EVENTS=/dev/null; done",
    restartsSlowly: true,
    ...BY_COMMAND,
  },
  {
    name: "stopCommand that a script passes on",
    script: "exec 3> >(./game --console --save-ms=2500)\nread -r line; echo $line >&3",
    shell: "bash",
    restartsSlowly: true,
    ...BY_COMMAND,
  },
  {
    name: "stopCommand and a tail that reads the input",
    script: "true &\n./game --console\ntail --pid=$! -f",
    ...BY_COMMAND,
  },
  {
    name: "STOPSIGNAL SIGINT",
    script: "./game",
    shell: "bash",
    containerSignal: "SIGINT",
    events: ["SIGINT", "saved"],
  },
  { name: "STOPSIGNAL SIGHUP", script: "./game", containerSignal: "SIGHUP", events: ["SIGHUP", "saved"] },
  { name: "STOPSIGNAL SIGINT and stopCommand", script: "./game --console", containerSignal: "SIGINT", ...BY_COMMAND },
  { name: "STOPSIGNAL SIGQUIT and stopSignal", script: "./game", containerSignal: "SIGQUIT", ...BY_SIGINT },

  {
    name: "a save that hangs",
    everywhere: true,
    script: "./game --hang",
    graceSeconds: 3,
    events: ["SIGTERM"],
    end: "Killed",
  },
  {
    name: "a crash below a loop",
    script: "./helper &\n./game &\nwhile sleep 600; do :; done",
    action: "crash",
    events: ["helper stopped"],
    end: "Crashed",
  },
  {
    name: "a crash beside a helper that started late",
    everywhere: true,
    script: `./game --linger &\nuntil rm ending 2>/dev/null; do sleep 0.3; done\n"$NODE" -e 'setInterval(() => {}, 1000)'`,
    graceSeconds: 3,
    action: "crash",
    events: [],
    end: "Crashed",
  },
  { name: "a crash below a script", everywhere: true, script: "./inner", action: "crash", events: [], end: "Crashed" },
  { name: "a crash below tail", script: "./game &\ntail -f /dev/null", action: "crash", events: [], end: "Crashed" },
  {
    name: "a crash of another user's game below tail",
    script: `${AS_NOBODY} ./game &\ntail -f /dev/null`,
    changesUser: true,
    action: "crash",
    events: [],
    end: "Crashed",
  },
  {
    name: "an upload after the match",
    script: `(while sleep 300; do :; done) >/dev/null 2>&1 &
      "$NODE" -e 'child_process.spawnSync("./game"); setTimeout(() => {}, 7000)'\nsleep 7\n./note uploaded`,
    // On a cluster, the next run is stopped too. This launcher passes no signal on, which costs half of the grace period.
    graceSeconds: 60,
    action: "finish",
    events: ["uploaded"],
  },
  {
    name: "a logger that uploads for longer than the grace period",
    script: `./game | "$NODE" -e 'process.stdin.resume().on("end", () => setTimeout(() => {}, 10000))'\n./note uploaded`,
    graceSeconds: 3,
    action: "finish",
    events: ["uploaded"],
  },
  {
    name: "a script that polls for the game's exit",
    script: "./game &\nwhile kill -0 $!; do sleep 0.17m; done\n./note uploaded",
    action: "finish",
    events: ["uploaded"],
  },
  {
    name: "a prompt after the match",
    everywhere: true,
    script: "./game --console\nread -r key",
    ...BY_COMMAND,
    action: "finish",
    events: [],
  },
  { name: "a game that closes its listener", script: "./game &\ntail -f /dev/null", action: "close" },
  { name: "a map change that holds up a trap", script: "trap exit TERM\n./game --reopen", action: "close" },
  {
    name: "stopCommand without a listener",
    script: "tail -f /dev/null &\n./game --console\nwait",
    action: "close",
    ...BY_COMMAND,
  },
];
