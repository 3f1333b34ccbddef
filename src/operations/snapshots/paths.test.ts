import { join } from "node:path";
import { expect, test } from "vitest";
import { inBuild, pathProblem, variableWarnings } from "./paths.ts";
import { folderWith } from "./testing/folders.ts";

function setUp() {
  const home = folderWith({
    "my build/saves": "-> ../saves",
    "saves/": "",
    build: "-> my build",
    other: "-> my build",
  });
  const folder = join(home, "build");
  const problemOf = (word: string, workingDir?: string) =>
    pathProblem(folder, ["./game", word.replace("~", home)], [], workingDir?.replace("~", home));
  return { home, folder, problemOf };
}

test("a path is in the build under each of the folder's names, even if it is a link out of it", () => {
  const { home, folder } = setUp();
  for (const name of ["build/saves", "my build/saves"]) expect(inBuild(folder, join(home, name))).toBe("./saves");
  expect(inBuild(folder, join(home, "other/new/world"))).toBe("./new/world");
  expect(inBuild(folder, join(home, "saves"))).toBeUndefined();
});

test("an absolute path into the build is found after any separator, and before one", () => {
  const { problemOf } = setUp();
  const words = [...` \t=:,;"'<>@`].map((separator) => `to${separator}~/build/world`);
  words.push(
    ...[...` :,;"'`].map((separator) => `~/build${separator}a`),
    "-Dx~/build",
    "cd ~/build; ./game",
    "~/my build/world",
    "/a:~/build",
  );
  for (const word of words) expect(problemOf(word), word).toContain("has an absolute path inside");
  for (const word of ["~/build-saves", "~/saves", "~", "/backup~/build", "maps~/build", "a-b~/build"])
    expect(problemOf(word), word).toBeUndefined();
});

test("a relative path must stay in the copy", () => {
  const { problemOf } = setUp();
  const words = [...` =:,;"'<>@`].map((separator) => `a b${separator}../world`);
  words.push("..", "--save=..", "+map.dir=maps/../../world", "-d../world", "maps/../..");
  for (const word of words) expect(problemOf(word), word).toContain("leads out of the server's copy");
  for (const word of ["maps/../world", "..world", "wait...", "--saves=/srv/../saves", "a../b"])
    expect(problemOf(word), word).toBeUndefined();
});

test("a relative path starts in the working directory, which must be in the copy too", () => {
  const { problemOf } = setUp();
  expect(problemOf("../maps", "bin")).toBeUndefined();
  expect(problemOf("../../maps", "bin")).toMatch(/^..\/..\/maps leads out/);
  expect(problemOf("maps", "../saves")).toMatch(/^..\/saves leads out/);
  expect(problemOf("maps", "~/build/bin")).toContain("has an absolute path inside");
  // The node ignores one that only the image has.
  expect(problemOf("maps", "/game/bin")).toBeUndefined();
  expect(problemOf("../maps", "/game/bin")).toMatch(/^..\/maps leads out/);
});

test("a variable must not lead out of the copy, and causes a warning if it names the original", () => {
  const { folder } = setUp();
  const env = [{ name: "SECRET" }, { name: "MAPS", value: "maps" }, { name: "LIBS", value: `/lib:${folder}/lib` }];
  expect(pathProblem(folder, [], env)).toBeUndefined();
  expect(variableWarnings(folder, env)).toEqual([expect.stringMatching(/^the variable LIBS leads to /)]);
  expect(pathProblem(folder, [], [...env, { name: "SAVES", value: "../saves" }])).toMatch(
    /^the variable SAVES leads out/,
  );
});
