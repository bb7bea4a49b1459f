// Both consoles on a pipeline of Kafka. tests/cluster/kafka_replays/consoles.rs prepares its topics.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";

import { button, check, link, open, see } from "./browser.mjs";

const FOREIGN = /foreign-|payroll/;
/** The verbs of each group on pipelines and replays. */
const VERBS = { inspectors: ["get", "list", "inspect"], oncall: ["get", "list", "inspect", "read-bodies", "create", "patch"] };

function bindRoles(namespace) {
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
async function withTeamConsole(binary, settings, visit) {
  // Other scenarios don't need the provider's package.
  const { TestProvider } = await import("./provider.mjs");
  const provider = await new TestProvider().listen();
  const listen = await freeAddress();
  const url = `http://${listen}`;
  provider.configure(`${url}/auth/callback`);
  const directory = mkdtempSync(`${tmpdir()}/redrive-kafka-`);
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

async function signIn(url, name, group) {
  const page = await open(url);
  await page.getByLabel("Name").fill(name);
  await page.getByLabel("Groups").fill(group);
  await button(page, "Sign in").click();
  return page;
}

/** Returns the markup of the pipeline's page, and of the page of one record. */
async function readRecord(page) {
  await link(page, /^orders$/).click();
  await see(page, /records read/);
  await see(page, "the bank is silent");
  const list = await page.content();
  const record = await page.request.get(new URL(await link(page, "0:0").getAttribute("href"), page.url()).href);
  assert.ok(record.ok());
  return list + (await record.text());
}

async function replayAsTeam(url, namespace) {
  const inspector = await signIn(url, "ivan", `${namespace}-inspectors`);
  assert.doesNotMatch(await readRecord(inspector), /order-0/, "keys and values need the verb read-bodies");
  await inspector.close();
  const page = await signIn(url, "ann", `${namespace}-oncall`);
  await see(page, /^live$/);
  assert.doesNotMatch(await page.content(), FOREIGN);
  await check(page, "kafka-team-overview");
  const shown = await readRecord(page);
  assert.match(shown, /key-order-000/);
  assert.doesNotMatch(shown, FOREIGN);
  assert.doesNotMatch(shown, /Set aside/);
  await check(page, "kafka-team-pipeline");
  await link(page, "Replay…").click();
  await page.getByLabel("Justification").fill("the bank is back");
  await button(page, "Make the plan").click();
  await see(page, /billing-replay/);
  await check(page, "kafka-team-plan");
  await page.getByRole("button", { name: /^Start/ }).click();
  await page.locator(".badge", { hasText: /^Completed$/ }).waitFor();
  await check(page, "kafka-team-replay");
}

export async function kafkaPipeline(localAddress, binary, namespace, secret) {
  const local = await open(localAddress);
  assert.match(await readRecord(local), /key-order-000/);
  await local.close();

  bindRoles(namespace);
  const settings = { groups: Object.keys(VERBS).map((name) => `${namespace}-${name}`), secrets: { [namespace]: [secret] } };
  await withTeamConsole(binary, settings, async (url) => {
    const page = await signIn(`${url}/pipelines/${namespace}/orders`, "ann", `${namespace}-oncall`);
    await see(page, "a loopback address");
    await page.close();
  });
  await withTeamConsole(binary, { ...settings, allowLocalBrokers: true }, (url) => replayAsTeam(url, namespace));
}
