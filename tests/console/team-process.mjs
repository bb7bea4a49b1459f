// A team console as a child process, with its provider and the roles of its users.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";

import { button, open } from "./browser.mjs";

/** The verbs of each group on pipelines and replays. */
export const VERBS = { inspectors: ["get", "list", "inspect"], oncall: ["get", "list", "inspect", "read-bodies", "create", "patch"] };

export function bindRoles(namespace) {
  const items = Object.entries(VERBS).flatMap(([name, verbs]) => {
    const common = { apiVersion: "rbac.authorization.k8s.io/v1", metadata: { name, namespace } };
    const subjects = [{ kind: "Group", name: `redrive:${namespace}-${name}` }];
    return [
      { ...common, kind: "Role", rules: [{ apiGroups: ["redrive.dev"], resources: ["retrypipelines", "dlqreplays"], verbs }] },
      { ...common, kind: "RoleBinding", roleRef: { kind: "Role", name }, subjects },
    ];
  });
  const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  execFileSync("kubectl", ["create", "--validate=false", "-f", "-"], { input });
}

async function freeAddress() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return `127.0.0.1:${port}`;
}

async function untilListening(child) {
  for await (const line of createInterface(child.stderr)) {
    if (line.includes("is listening")) return;
    console.error(line);
  }
  assert.fail("the team console has ended");
}

/** Calls `visit` with the address of a new team console. */
export async function withTeamConsole(binary, settings, visit) {
  // Other scenarios don't need the provider's package.
  const { TestProvider } = await import("./provider.mjs");
  const provider = await new TestProvider().listen();
  const listen = await freeAddress();
  const url = `http://${listen}`;
  provider.configure(`${url}/auth/callback`);
  const directory = mkdtempSync(`${tmpdir()}/redrive-team-`);
  const oidc = { issuer: provider.issuer, clientId: "redrive", clientSecretFile: `${directory}/secret` };
  writeFileSync(oidc.clientSecretFile, "test-secret");
  writeFileSync(`${directory}/settings`, JSON.stringify({ url, listen, oidc, ...settings }));
  const child = spawn(binary, ["console", "--team-config", `${directory}/settings`], { env: { ...process.env, REDRIVE_LOG: "info" } });
  try {
    await untilListening(child);
    child.stderr.resume();
    await visit(url);
  } finally {
    child.kill("SIGKILL");
    provider.server.close();
    rmSync(directory, { recursive: true });
  }
}

export async function signIn(url, name, group) {
  const page = await open(url);
  await page.getByLabel("Name").fill(name);
  await page.getByLabel("Groups").fill(group);
  await button(page, "Sign in").click();
  return page;
}
