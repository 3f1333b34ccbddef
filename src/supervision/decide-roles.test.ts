/** The rules that tell a game from its launchers and helpers. */
import { describe, expect, test } from "vitest";
import {
  cannotRunTrap,
  dependsOnLaunchers,
  handles,
  handlesAnyStop,
  idlesForever,
  isInit,
  isPassive,
  isRelay,
  killsOnlyLast,
  launchersOf,
  loggersOf,
  type Member,
  mainAmong,
  mayKillAny,
  mayPrompt,
  onlyCleansUp,
  runsExitTrapEarly,
  signalsGroup,
} from "./decide-roles.ts";

interface Traits extends Partial<Member> {
  readonly caught?: readonly NodeJS.Signals[];
  readonly ignored?: readonly NodeJS.Signals[];
}

/** No real process has such an ID. */
let lastPid = 5_000_000;

function run(command: string, parent?: Member, { caught = [], ignored = [], ...traits }: Traits = {}): Member {
  const [name = "", ...args] = command.split(" ");
  return {
    ...{ pid: ++lastPid, startTime: "1", parent: parent?.pid ?? 1, group: 1, input: "/dev/null", name, args },
    ...{ files: {}, inputPipes: [], variables: [] },
    catches: (signal) => caught.includes(signal),
    ignores: (signal) => ignored.includes(signal),
    mayAwait: () => false,
    ...traits,
  };
}

const bash = (script: string | undefined, traits?: Traits) => run("bash", undefined, { script, ...traits });

/** Checks that the rule holds for each of the first texts, and for none of the others. */
function expectOnly(holds: (text: string) => boolean, yes: readonly string[], no: readonly string[]): void {
  expect([...yes, ...no].filter(holds)).toEqual(yes);
}

describe("programs", () => {
  test("an init that rewrites signals is an ordinary program", () => {
    expectOnly(
      (command) => isInit(run(command)),
      ["tini -- game -r", "tini-static game -r", "dumb-init game --rewrite", "docker-init -- game", "catatonit game"],
      ["dumb-init --rewrite 15:2 game", "dumb-init -vr 15:2 game", "martini game", "catatonit2 game"],
    );
  });

  test("only an init's own flags say whether it signals the group", () => {
    expectOnly(
      (command) => signalsGroup(run(command)),
      ["tini -g game", "tini -sg -- game", "tini -p SIGTERM -g game", "tini -e 143 -g game", "dumb-init game -c"],
      [
        ...["tini game -g", "tini -- -g game", "tini -s game -g x", "su -g games game"],
        ...["dumb-init -c game", "dumb-init -vc game", "dumb-init --single-child game", "dumb-init -r 15:2 game"],
      ],
    );
  });

  test("a relay only runs its command", () => {
    expectOnly(
      (command) => isRelay(run(command)),
      [
        ...["tini game", "su", "runuser", "sudo", "timeout", "script", "screen", "SCREEN", "tmux:", "start.exe"],
        ...["node /usr/bin/yarn", "node yarn.cjs", "node /lib/pnpm.cjs", "node .bin/nodemon"],
      ],
      [
        "supervisord",
        "ksu",
        "npm-game",
        "node",
        "node barnyarn",
        "node yarn.d/game.js",
        "node game.js yarn",
        "deno yarn",
      ],
    );
    expect(isRelay(run("node", undefined, { name: "npm run start" }))).toBe(true);
  });

  test("only some uses of tail and sleep never end", () => {
    const hasExited = lastPid + 1_000_000;
    expectOnly(
      (command) => idlesForever(run(command, undefined, { input: "pipe:[1]" }), []),
      [
        "tail -f log",
        "tail -F log",
        "tail -qf log",
        "tail --follow=name log",
        "sleep infinity",
        `tail --pid ${hasExited} -f`,
      ],
      ["sleep 600", "tail -n 5 my-file", "game -f", `tail --pid=${hasExited} -f /dev/null`],
    );
    expect(idlesForever(run(`tail --pid=${hasExited} -f`), [])).toBe(false);
    const game = run("game");
    expect(idlesForever(run(`tail --pid=${game.pid} -f`, undefined, { input: "pipe:[1]" }), [game])).toBe(false);
  });

  test("any stop signal's handler marks a game, but not a relay", () => {
    expect(handlesAnyStop(run("game", undefined, { caught: ["SIGUSR2"] }))).toBe(true);
    expect(handlesAnyStop(run("game", undefined, { caught: ["SIGCHLD"] }))).toBe(false);
    expect(handlesAnyStop(run("su", undefined, { caught: ["SIGTERM"] }))).toBe(false);
  });

  test("a program can pass a signal on if it handles or may await it", () => {
    const mayAwait = () => true;
    const passesOn = (command: string, traits: Traits) => !isPassive(run(command, undefined, traits), "SIGTERM");
    expect([passesOn("python", { caught: ["SIGTERM"] }), passesOn("python", { mayAwait })]).toEqual([true, true]);
    expect([
      passesOn("python", {}),
      passesOn("python", { mayAwait, ignored: ["SIGTERM"] }),
      passesOn("bash", { mayAwait }),
      passesOn("tail", { caught: ["SIGTERM"] }),
    ]).not.toContain(true);
  });
});

describe("scripts", () => {
  const TRAP = "trap stop TERM\n";
  const isBlocked = (traits: Traits) => (script: string) => {
    const shell = bash(script, { input: "pipe:[1]" });
    return cannotRunTrap(shell, run("game", shell, traits));
  };

  test("a trap is blocked unless the script waits or polls", () => {
    expectOnly(
      (script) => isBlocked({})(TRAP + script),
      [
        "./game",
        "echo please wait; ./game",
        "./game --wait",
        "while kill -0 $a; do :; done; a & ./game",
        "a && while kill -0 $a",
      ],
      [
        "./game & wait",
        "if ! wait; then :; fi",
        "builtin wait $g",
        "trap 'wait' INT",
        "./game &\nwhile kill -0 $!; do :; done",
      ],
    );
    expect(isBlocked({})("./game")).toBe(false);
    expect(cannotRunTrap(bash(TRAP), run("daemon"))).toBe(false);
  });

  test("a game that ignores SIGINT or SIGQUIT is in the background, if the script can have put it there", () => {
    for (const signal of ["SIGINT", "SIGQUIT"] as const)
      expectOnly(
        (script) => isBlocked({ ignored: [signal] })(TRAP + script),
        ["./game; wait", "a && ./game 2>&1 &>log"],
        ["./game &", "coproc ./game", ". ./library", "source library"],
      );
  });

  test("a game that has the script's input is in the foreground, despite a wait", () => {
    const waits = `${TRAP}a & wait; ./game`;
    expectOnly(
      isBlocked({ input: "pipe:[1]" }),
      [waits, `${waits}\ncat <<END`],
      [`${waits} <&0`, `${waits}\n. ./library`],
    );
    expect(isBlocked({ input: "pipe:[2]" })(waits)).toBe(false);
    expect(isBlocked({ input: "pipe:[1]", group: 2 })(waits)).toBe(false);
    const withoutInput = bash(waits);
    expect(cannotRunTrap(withoutInput, run("game", withoutInput))).toBe(false);
  });

  test("a shell handles SIGINT only with a trap", () => {
    expectOnly(
      (script) => handles(bash(script, { caught: ["SIGINT"] }), "SIGINT"),
      ["trap stop INT", "trap stop sigint", "trap stop 1 2", "trap '\nstop\n' 2", "trap stop $SIGNALS; . ./signals"],
      ["./game", "echo INT", "trap stop EXIT\nsleep 2", "trap stop EXIT\necho 'a' 2", "trap print_int EXIT"],
    );
    expect(handles(bash(undefined, { caught: ["SIGINT", "SIGTERM"] }), "SIGINT")).toBe(true);
    expect(handles(bash(undefined, { caught: ["SIGHUP"] }), "SIGHUP")).toBe(true);
    expect(handles(run("game", undefined, { caught: ["SIGINT"] }), "SIGINT")).toBe(true);
  });

  test("bash is left to run its trap on EXIT after the game, unless that trap may be what stops the game", () => {
    const isLeft = (caught: NodeJS.Signals[]) => (script: string) => {
      const shell = bash(`trap backup EXIT\n${script}\n./game`, { caught });
      return runsExitTrapEarly(shell, run("game", shell));
    };
    expectOnly(
      isLeft(["SIGVTALRM"]),
      [
        "",
        "sleep 15",
        "while getopts v flag; do :; done",
        "a -rcon on --rcon on +rcon on",
        "a; nc -z host; nc -vz host",
      ],
      [
        ...["a & wait", "trap stop TERM", "trap stop 15", "pkill game"],
        ...[
          "mcrcon save",
          "rcon-cli save",
          "telnet host",
          "a | nc host",
          "tmux send-keys save",
          "screen -X stuff save",
        ],
      ],
    );
    expect(isLeft(["SIGTERM"])("")).toBe(false);
  });

  test("a trap on EXIT that only removes files does not stop the game", () => {
    expectOnly(
      (script) => onlyCleansUp(bash(script)),
      [
        "trap 'rm -f pid' EXIT",
        'trap "rmdir lock; exit" 0',
        'cleanup() {\n\techo Bye >&2\n\trm "pid" 2>/dev/null\n}\ntrap cleanup EXIT\n./game',
        "set -e;cleanup () { test -f pid && /bin/rm pid || true; }\ntrap cleanup EXIT\n./game",
        "function cleanup {\n  trap - EXIT\n  if [ -f pid ]; then rm pid; fi\n}\ntrap cleanup EXIT\n./game",
      ],
      [
        "./game",
        "trap './stop; rm pid' EXIT",
        "trap 'echo quit >console' EXIT",
        "trap unknown EXIT",
        "trap 'rm pid' EXIT\ntrap ./stop EXIT",
        "trap 'rm pid' EXIT\nkill $old",
        "trap 'rm pid' EXIT\nrcon-cli save",
        "trap 'rm pid' EXIT\ntrap ./stop TERM",
        "trap 'rm pid' EXIT\ntrap ./stop INT",
        "tmp_end() { rm x; }\nend() { ./stop; }\ntrap end EXIT",
        "end() { true && { rm y; }; ./stop; }\ntrap end EXIT",
      ],
    );
    expect(onlyCleansUp(bash(undefined))).toBe(false);
  });

  test("some commands can signal a game without its process ID", () => {
    const any = [
      "kill 0",
      "kill %1",
      "kill %%",
      'kill "%1"',
      "pkill a",
      "killall a",
      "pidof a",
      "pgrep a",
      "jobs -p",
      "kill -$$",
    ];
    expectOnly((script) => mayKillAny(bash(script)), any, ["kill $!", "kill -0 $g"]);
    expectOnly((script) => killsOnlyLast(bash(script)), ["kill $!"], ["kill $(cat pid)", "kill $!; pkill game"]);
  });

  test("only the command read waits for a key", () => {
    expectOnly(
      (script) => mayPrompt(bash(script)),
      ["./game; read key", "while read line"],
      ["echo read this", "readlink a"],
    );
  });
});

describe("trees", () => {
  test("the game is the outermost candidate that is neither a script nor a relay above another", () => {
    const init = run("tini");
    const script = run("bash", init);
    const [game, other] = [run("game", script), run("sh", script)];
    const all = [init, script, game, other, run("worker", game)];
    expect(mainAmong(all, all)).toEqual([game, other]);
  });

  test("wineserver stands for the Windows programs whose sockets it holds", () => {
    const [server, game, tool] = [run("wineserver64"), run("Game.exe"), run("tool.exe")];
    const service = run("C:\\windows\\system32\\services.exe");
    const all = [server, service, game, tool];
    expect(mainAmong([server, game], all)).toEqual([game]);
    expect(mainAmong([server], all)).toEqual([game, tool]);
    expect(mainAmong([server], [server, service])).toEqual([server]);
    expect(mainAmong([], all)).toEqual([]);
  });

  test("a daemon's launchers lead from the command to the first script with a trap", () => {
    const init = run("tini", undefined, { caught: ["SIGTERM"] });
    const [older, outer] = [run("helper", init), run("sh", init)];
    const trapping = run("bash", outer, { caught: ["SIGTERM"] });
    const daemon = run("sh");
    const game = run("game", daemon);
    const all = [run("agent"), init, older, outer, trapping, daemon, game, run("tail", trapping)];
    expect(launchersOf(game, all, init.pid, "SIGTERM")).toEqual([init, outer, trapping, daemon]);
    expect(launchersOf(trapping, all, init.pid, "SIGTERM")).toEqual([init, outer]);
    expect(launchersOf(init, all, init.pid, "SIGTERM")).toEqual([]);
  });

  test("the loggers are the rest of the game's own pipeline", () => {
    const script = run("bash");
    const game = run("game", script, { output: "pipe:[1]" });
    const tee = run("tee", script, { input: "pipe:[1]", output: "pipe:[2]" });
    const cat = run("cat", script, { input: "pipe:[2]", output: "/dev/null" });
    const all = [script, game, run("child", tee, { input: "pipe:[1]" }), tee, cat, run("helper", script)];
    expect(loggersOf(game, all)).toEqual([tee, cat]);
  });

  test("a game depends on Yarn, which fails if its shell dies", () => {
    for (const [command, expected] of [
      ["node yarn.js", true],
      ["node launcher.js", false],
    ] as const) {
      const launcher = run(command);
      const shell = run("sh", launcher);
      const game = run("game", shell);
      expect(dependsOnLaunchers(game, [launcher, shell, game]), command).toBe(expected);
    }
  });
});
