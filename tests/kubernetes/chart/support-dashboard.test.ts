/** The dashboard for support. `pods/support-dashboard` uses it on a real cluster. */
import { expect, test } from "vitest";
import { render, template } from "./render.ts";

const ON = "stadion.dashboard.tokenSecret=token,stadion.dashboard.hosts={games.example.com}";

// An upgrade with --reuse-values lacks the section.
test.for(["", "stadion.dashboard=null"])("with %j, it is off", async (setting) => {
  expect(await template([setting])).not.toContain("stadion-dashboard");
});

test("it is behind a ClusterIP Service, and is bound only in the game namespaces", async () => {
  const objects = await render([ON, "gameservers.namespaces={red,blue}"]);
  const own = Object.keys(objects).filter((key) => JSON.stringify(objects[key]).includes("stadion-dashboard"));
  expect(own.map((key) => key.replace("/stadion-dashboard", "")).sort()).toEqual([
    ...["ClusterRole", "Deployment", "RoleBinding/blue", "RoleBinding/red", "Service", "ServiceAccount"],
  ]);
  expect(objects["Service/stadion-dashboard"]?.spec).toMatchObject({ type: "ClusterIP" });
  const args = expect.arrayContaining(["--host=games.example.com", "--game-namespace=red", "--game-namespace=blue"]);
  expect(objects["Deployment/stadion-dashboard"]?.spec).toMatchObject({
    template: { spec: { containers: [{ args }] } },
  });
});

test.for([
  ["stadion.dashboard.tokenSecret=token", "stadion.dashboard.hosts"],
  [`${ON},stadion.dashboard.hosts={https://games.example.com}`, "hosts"],
  [`${ON},stadion.dashboard.hosts={*.example.com}`, "hosts"],
  [`${ON},stadion.dashboard.token=secret`, "token"],
])("%s is refused", async ([setting = "", message = ""]) => {
  await expect(template([setting])).rejects.toThrow(message);
});
