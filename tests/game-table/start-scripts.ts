/** Further rows of the table: start scripts as studios write them, with steps after the game, and games that are suspended. */
import type { Row } from "./table.ts";

/** The save outlasts the second after which the default rules may signal again. */
const GAME = "./game --save-ms=1500";
const UPLOADS = { events: ["SIGTERM", "saved", "uploaded"] };
const HEARTBEAT = "(while :; do date >heartbeat; sleep 5; done) &";
/** The save outlasts half of the grace period, also of the wrapper's. The single wait ends at the signal. */
const FORWARDS_ONCE = {
  script: `forward() { echo Stopping; kill -TERM "$child"; }\ntrap forward TERM INT\n./game --save-ms=16000 &\nchild=$!\nwait "$child"`,
  shell: "bash",
  graceSeconds: 30,
  restartsSlowly: true,
} as const;
const KILLED = { events: ["SIGTERM"], end: "Killed", needsExitCode: true } as const;

const STEPS: readonly Row[] = [
  { name: "an upload after the game", everywhere: true, script: `${GAME}\n./upload`, ...UPLOADS },
  { name: "an upload that replaces its script", script: "./game\nexec ./upload 4", ...UPLOADS },
  { name: "an upload after a short sleep", script: "./game\nsleep 3\n./upload", restartsSlowly: true, ...UPLOADS },
  {
    name: "an upload that has begun before the stop",
    everywhere: true,
    script: "./game\n./upload 4",
    action: "leave",
    events: ["uploaded"],
  },
  {
    name: "an upload after a game that is still loading",
    script: `touch log\ntail -F log &\n${GAME} --loads >>log\n./upload`,
    shell: "bash",
    action: "load",
    ...UPLOADS,
  },
  { name: "an upload in a restart loop", script: `while true; do\n${GAME}\n./upload\nsleep 3\ndone`, ...UPLOADS },
  { name: "an upload beside a helper's loop", script: `${HEARTBEAT}\n./game\n./upload`, ...UPLOADS },
  {
    name: "an upload after a pipeline with time stamps",
    script: `set -euo pipefail\ntrap 'rm -f lock' EXIT
      ${GAME} 2>&1 | while IFS= read -r line; do printf '%(%T)T %s\\n' -1 "$line"; done | tee -a log\n./upload`,
    shell: "bash",
    ...UPLOADS,
  },
  {
    name: "an upload after screen",
    script: `mkdir -p -m 700 screens\nSCREENDIR=$PWD/screens screen -DmS server ${GAME}\n./upload`,
    needs: ["screen"],
    ...UPLOADS,
  },
  {
    name: "an upload below a trap on EXIT",
    script: "trap 'rm -f lock' EXIT\n./game\n./upload",
    shell: "bash",
    ...UPLOADS,
  },
  {
    name: "an upload in a trap on TERM, beside one on EXIT",
    script: "trap 'rm -f lock' EXIT\ntrap ./upload TERM\n./game\necho Ended",
    shell: "bash",
    ...UPLOADS,
  },
  {
    name: "an upload below a library's traps",
    script: `echo "trap 'echo Bye' TERM INT; trap 'trap - TERM; kill 0' EXIT" >common\n. ./common\n${HEARTBEAT}\n${GAME} </dev/null\n./upload`,
    shell: "bash",
    ...UPLOADS,
  },
  {
    name: "an upload after a trap that passes every signal on",
    script: `exec 3<&0\n${GAME} <&3 &\ngame=$!\nsignals="HUP INT QUIT TERM USR1 USR2"
      for signal in $signals; do trap "kill -$signal $game; signalled=1" $signal; done
      while :; do signalled=; wait $game; code=$?; [ "$signalled" ] && [ $code -gt 128 ] || break; done
      trap '' $signals\n./upload\nexit $code`,
    ...UPLOADS,
  },
  { name: "a script that waits for a helper's loop", script: "./heartbeat &\n./game\nwait" },
  { name: "a long sleep after the game", script: "./game\nsleep 300" },
  { name: "a restart loop with a long pause", script: "while true; do ./game; sleep 600; done" },
  { name: "a script that restarts itself", script: './game\nexec "$0"' },
  { name: "a restart loop with for", script: "for try in 1 2 3; do ./game; done" },
  { name: "a restart loop with other arguments", script: "for ms in 301 302 303; do ./game --save-ms=$ms; done" },
  {
    name: "an upload in the game's interpreter",
    script: `echo 'setTimeout(console.log, 1500, "uploaded")' >upload.cjs\n./game\n"$NODE" upload.cjs >>events`,
    events: ["SIGTERM", "saved", "uploaded"],
  },
  {
    name: "npm start",
    script: `echo '{"scripts":{"start":"./game; echo ended"}}' >package.json\nexec npm --no-update-notifier --cache ./cache start`,
    needs: ["npm"],
  },
  { name: "timeout", script: "timeout --kill-after=1 6h ./game --save-ms=3000\necho Ended", needs: ["timeout"] },
];

const WAIT = "until test -x game; do sleep 1; done";
const FAILS_ONCE = "{ [ -e tried$$ ] || ! touch tried$$; }";

const LOOPS: readonly Row[] = [
  { name: "an upload after a wait with until", script: `${WAIT}\n${GAME}\n./upload`, ...UPLOADS },
  {
    name: "an upload after a wait and a sleep",
    script: "while ! test -x game; do sleep 1; done\n./game\nsleep 1\n./upload 0",
    ...UPLOADS,
  },
  { name: "an upload after a wait and nice", script: `${WAIT}\nnice ./game\n./upload 0`, ...UPLOADS },
  {
    name: "an upload that is retried",
    script: `./game\nuntil ${FAILS_ONCE} && ./upload 0; do sleep 1; done`,
    ...UPLOADS,
  },
  {
    name: "a retry that never works",
    script: "./game\nuntil test -e never; do sleep 1; done",
    graceSeconds: 12,
    restartsSlowly: true,
  },
  { name: "a loop that only keeps its script alive", script: "./game &\nwhile :; do sleep 1; done" },
  {
    name: "a restart loop that resets the world",
    // On a cluster, the first round of the next run must leave the events alone.
    script: 'while true; do\n  [ -z "$round" ] || : >events\n  round=1\n  ./game\n  sleep 3\ndone',
  },
  { name: "a restart loop with until", script: "until ./game --code=143; do ./note restored; sleep 1; done" },
];

/** Like a JVM, this game saves, and then exits with the signal's code. */
const JAVA = "./game --code=143";

const RECOVERIES: readonly Row[] = [
  {
    name: "a crash recovery",
    everywhere: true,
    script: `${JAVA} || ./note restored`,
    needsExitCode: true,
    end: "Crashed",
  },
  {
    name: "a crash recovery that tests the code, below a trap on EXIT",
    script: `trap './note unlocked' EXIT\n${JAVA}\nif [ $? -ne 0 ]; then ./note restored; fi`,
    shell: "bash",
    needsExitCode: true,
    events: ["SIGTERM", "saved", "unlocked"],
    end: "Crashed",
  },
  { name: "a crash recovery after a good save", script: "./game || ./note restored\n./upload 0", ...UPLOADS },
  {
    name: "a crash recovery after a failed save",
    script: "./game --fails || ./note restored",
    needsExitCode: true,
    events: ["SIGTERM", "restored"],
    end: "Crashed",
  },
  ...[";", "|| true;", "|| :;", "|| code=$?;", "; true; [ $? -ne 0 ] ||"].map((between) => ({
    name: `an upload after the code 143 and ${between}`,
    script: `test -x game || ./note restored\n${JAVA} ${between} ./upload 0`,
    ...UPLOADS,
  })),
];

const TRAPS: readonly Row[] = [
  {
    name: "a trap on EXIT that removes a PID file, and a slow save",
    script: "trap 'rm -f game.pid' EXIT\n./game --save-ms=20000 &\necho $! >game.pid\nwait",
    shell: "bash",
    restartsSlowly: true,
  },
  {
    name: "a trap on EXIT that uses a remote console",
    script: "trap './rcon quit; wait' EXIT\n./game <&0 &\nwait",
    shell: "bash",
    events: ["quit", "saved"],
  },
  { name: "a trap with one wait, and a slow save", ...FORWARDS_ONCE },
  {
    name: "tini, a trap with one wait, and a slow save",
    ...FORWARDS_ONCE,
    init: ["tini", "-s", "--"],
    needs: ["tini"],
  },
  {
    name: "tini and a trap that the game holds up",
    script: "trap 'echo Stopping' TERM\n./game </dev/null\necho Ended",
    shell: "bash",
    init: ["tini", "-s", "--"],
    needs: ["tini"],
  },
  {
    name: "a trap from a library, above a game in the foreground",
    script: `echo "trap './note backup' TERM" >common\n. ./common\n./game\nexit 0`,
    events: ["SIGTERM", "saved", "backup"],
  },
  {
    name: "a trap that only writes a file, and waits",
    script:
      "trap 'echo quit >order; wait' TERM\nrm -f order\n(until [ -s order ]; do sleep 1; done; ./rcon quit) &\n./game & wait",
    shell: "bash",
    events: ["quit", "saved"],
  },
  {
    name: "a trap that only signals a helper, and waits",
    script: `"$NODE" -e 'process.on("SIGTERM", () => setTimeout(() => (child_process.execSync("./rcon quit"), process.exit()), 1500))
      fs.writeFileSync("ready", "x"); setInterval(() => {}, 1e6)' & helper=$!
      trap 'kill $helper; wait' TERM\nuntil rm ready 2>/dev/null; do sleep 0.1; done\n./game & wait`,
    shell: "bash",
    restartsSlowly: true,
    events: ["quit", "saved"],
  },
  {
    name: "a trap that waits for a command in the foreground",
    script: "trap './rcon quit; wait; exit' TERM\n./game &\nwhile :; do timeout 3 tail -f /dev/null; done",
    shell: "bash",
    needs: ["timeout"],
    events: ["quit", "saved"],
  },
  {
    name: "a trap that types into tmux",
    script: `stop() { tmux -S tmux send-keys quit Enter; while tmux -S tmux has-session; do sleep 0.5; done; exit 0; }
      trap stop TERM\ntmux -S tmux new-session -d './game --console'\nwhile true; do sleep 30; done`,
    shell: "bash",
    needs: ["tmux"],
    events: ["quit", "saved"],
  },
  {
    name: "a handler in Python that uses a remote console",
    script: `exec python3 -c 'import signal, subprocess
signal.signal(signal.SIGTERM, lambda *_: subprocess.run("sleep 2; ./rcon quit", shell=True))
subprocess.Popen("./game").wait()
subprocess.run("./upload")'`,
    needs: ["python3"],
    restartsSlowly: true,
    events: ["quit", "saved", "uploaded"],
  },
  {
    name: "dumb-init and a trap that uses a remote console",
    script: `trap './rcon quit; tail --pid=$game -f /dev/null; ./upload; exit 0' TERM\n${GAME} & game=$!\nwait $game`,
    shell: "bash",
    init: ["dumb-init", "--"],
    needs: ["dumb-init"],
    restartsSlowly: true,
    events: ["quit", "saved", "uploaded"],
  },
];

const KILLS: readonly Row[] = [
  {
    name: "a save that is killed below an upload",
    everywhere: true,
    script: "./game --killed\n./upload 0",
    ...KILLED,
    events: ["SIGTERM", "uploaded"],
  },
  {
    name: "a save that fails below an upload",
    script: "./game --fails\n./upload 0",
    needsExitCode: true,
    end: "Crashed",
    events: ["SIGTERM", "uploaded"],
  },
  {
    name: "a save that fails, with stopTarget Game",
    script: "./game --fails\nexit $?",
    launch: { stopTarget: "Game" },
    ...KILLED,
    end: "Crashed",
  },
  { name: "a save that is killed below a restart loop", script: "while :; do ./game --killed; done", ...KILLED },
  {
    name: "a save that is killed, with stopTarget Game",
    script: "./game --killed\nexit 0",
    launch: { stopTarget: "Game" },
    ...KILLED,
  },
  {
    name: "a save that is killed, with stopCommand",
    script: "./game --killed --console\nexit 0",
    launch: { stopCommand: ["quit"] },
    ...KILLED,
    events: ["quit"],
  },
];

const SUSPENDED: readonly Row[] = [undefined, "Game" as const, "Command" as const].flatMap((stopTarget): Row[] => {
  const [name, launch] = [
    `a suspended game, with ${stopTarget ? `stopTarget ${stopTarget}` : "no target"}`,
    stopTarget && { stopTarget },
  ];
  const script = "trap 'kill $!; wait; exit' TERM\n./game --suspends-again & wait";
  return [
    { name, everywhere: true, script, action: "suspend", ...(launch && { launch }) },
    {
      name: `${name} and stopCommand`,
      script: "./game --console\nexit",
      action: "suspend",
      launch: { ...launch, stopCommand: ["quit"] },
      events: ["quit", "saved"],
    },
  ];
});

export const START_SCRIPTS: readonly Row[] = [...STEPS, ...LOOPS, ...RECOVERIES, ...TRAPS, ...KILLS, ...SUSPENDED];
