/** Real games, which print each line of their input. Half of them host a match. */
import { addFleet, fleetOf, gameScript, inParallel, nameMatch, startMatch, wideName } from "../fleets.ts";
import { command, type Group, type Row } from "../row.ts";

const fleet = "lobby";
const start: Row = { name: "stadion start", run: (stage) => stage.restart() };

export const processes: Group = {
  name: "processes",
  size: 20,
  counts: "games",
  setUp: async (stage) => {
    stage.write("game", gameScript(`echo 'Welcome, ${wideName(0)}'\nexec cat`), 0o755);
    stage.write("idle", gameScript("exec sleep 1d"), 0o755);
    await stage.stadion("images add game -- ./game");
    await addFleet(stage, fleetOf(fleet, stage.size, { isReal: true, container: { stdin: true } }));
    await inParallel(stage.size / 2, () => startMatch(stage, { fleet }));
    nameMatch(stage, stage.match(0));
    Object.assign(stage.names, { quarter: String(Math.ceil(stage.size / 4)), line: "say 五分後に再起動します" });
  },
  rows: [
    command("send {server} {line}"),
    command("send --match-id {match} {line}"),
    command("send fleet/lobby --all {line}"),
    command("exec {server} -- echo done", { prints: /done/ }),
    command("console {server}", { prints: /再起動/, isEndless: true }),
    command("logs fleet/lobby", { prints: /再起動/ }),
    command("logs --match-id {match}", { prints: /再起動/ }),
    command("get gs -o wide"),
    command("status"),
    command("top", { prints: /lobby-/ }),
    command("top fleets"),
    command("run --replicas {quarter} -- ./idle"),
    command("stop --keep-servers"),
    start,
    command("delete fleet idle --drain"),
    command("stop -y"),
  ],
};
