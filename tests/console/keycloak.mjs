// The values and role bindings of docs/install/team-console.md, with a real Keycloak.
// tests/cluster/console/keycloak.rs prepares the pipeline.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";

import { button, check, link, open, see } from "./browser.mjs";
import { Keycloak, freePort, startServer, tool } from "./keycloak-server.mjs";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const GUIDE = readFileSync(`${ROOT}docs/install/team-console.md`, "utf8");
const CLIENT_SECRET = "test +/secret";
const PASSWORD = "test-password";

const run = (command, words, input) => execFileSync(command, words, { input, encoding: "utf8" });

function parseManifests(yaml) {
  const lines = run("kubectl", ["label", "--local", "-f", "-", "parsed=true", "-o", 'jsonpath={@}{"\\n"}'], yaml);
  return lines.trim().split("\n").map((line) => JSON.parse(line));
}

/** The chart's objects for the page's values, with the test's addresses. */
function renderExample({ url, issuer, namespace, secret }) {
  const values = GUIDE.match(/```yaml\n(.*?)```/s)[1].replace("shop: [rabbit-replay]", `${namespace}: [${secret}]`);
  const addresses = `console.url=${url},console.port=${new URL(url).port},console.oidc.issuer=${issuer}`;
  const flags = ["--values=-", `--set=${addresses},bindAddress=127.0.0.1,allowLocalBrokers=true,crds.enabled=false`];
  return parseManifests(run(tool("helm4"), ["template", "redrive", `${ROOT}charts/redrive`, ...flags], values));
}

/** Other tests share the cluster, so each ClusterRole becomes a Role. */
function bindRoles(objects, namespace) {
  for (const [, name, role, group] of GUIDE.matchAll(/create rolebinding (\S+) --clusterrole=(\S+) (--group=\S+)/g)) {
    const { apiVersion, rules } = objects.find(({ kind, metadata }) => kind === "ClusterRole" && metadata.name === role);
    run("kubectl", ["-n", namespace, "create", "-f", "-"], JSON.stringify({ apiVersion, kind: "Role", metadata: { name }, rules }));
    run("kubectl", ["-n", namespace, "create", "rolebinding", name, `--role=${name}`, group]);
  }
}

function startConsole(binary, objects) {
  const directory = mkdtempSync(`${tmpdir()}/redrive-keycloak-`);
  process.on("exit", () => rmSync(directory, { recursive: true }));
  const settings = objects.map(({ data }) => data?.["console.yaml"]).find(Boolean);
  writeFileSync(`${directory}/console.yaml`, settings.replace("/etc/redrive", directory));
  writeFileSync(`${directory}/clientSecret`, CLIENT_SECRET);
  const command = [binary, "console", "--team-config", `${directory}/console.yaml`];
  return startServer(command, { REDRIVE_LOG: "info", REDRIVE_LOG_FORMAT: "json" }, (output) => output.includes("is listening"));
}

const account = (name, fields) => ({ username: name, enabled: true, email: `${name}@example.com`, firstName: name, lastName: "Test", ...fields });

/** Returns the paths of the client and of the user ann, who has both groups. */
async function populateRealm(server, url) {
  for (const name of ["oncall", "leads"]) await server.change("POST", "/groups", { name });
  const credentials = [{ type: "password", value: PASSWORD }];
  const ann = await server.change("POST", "/users", account("ann", { credentials, groups: ["oncall", "leads"] }));
  await server.change("POST", "/users", account("ben", { credentials, groups: ["leads"], emailVerified: true }));
  const client = await server.change("POST", "/clients", { clientId: "redrive", secret: CLIENT_SECRET, redirectUris: [`${url}/auth/callback`] });
  // The realm's metadata now lists a scope that the console's client lacks.
  await server.change("POST", "/client-scopes", { name: "groups", protocol: "openid-connect" });
  return { ann: `/users/${ann}`, client: `/clients/${client}` };
}

async function signIn(address, name) {
  const page = await open(address);
  await page.locator("#username").fill(name);
  await page.locator("#password").fill(PASSWORD);
  await button(page, "Sign In").click();
  return page;
}

async function followAdviceUntilAdmitted(page, server, paths) {
  await see(page, "mark it as verified");
  await check(page, "unverified");
  await server.change("PUT", paths.ann, account("ann", { emailVerified: true }));
  await link(page, "Try again").click();

  await see(page, 'no value for the claim "groups"');
  const mappers = `${paths.client}/protocol-mappers/models`;
  const config = { "claim.name": "groups", "full.path": "true", "id.token.claim": "true" };
  const mapper = { name: "groups", protocol: "openid-connect", protocolMapper: "oidc-group-membership-mapper", config };
  const id = await server.change("POST", mappers, mapper);
  await link(page, "Try again").click();

  await see(page, 'turn off "Full group path"');
  await check(page, "group-path");
  await server.change("PUT", `${mappers}/${id}`, { ...mapper, id, config: { ...config, "full.path": "false" } });
  await link(page, "Try again").click();
  await see(page, "5 messages read");
}

async function requestReplay(page) {
  await link(page, /^Replay.* 5 messages…/).click();
  await page.getByLabel("Justification").fill("the consumer is fixed");
  await button(page, "Make the plan").click();
  await button(page, "Submit for approval").click();
  await button(page, "Pause").waitFor();
  return page.url();
}

/**
 * @param {string} binary
 * @param {string} namespace
 * @param {string} secret the pipeline's connection Secret
 */
export async function keycloak(binary, namespace, secret) {
  const server = await new Keycloak().start();
  // A browser treats localhost and 127.0.0.1 as two sites, as in production.
  const url = `http://localhost:${await freePort()}`;
  const objects = renderExample({ url, issuer: server.issuer, namespace, secret });
  const log = await startConsole(binary, objects);
  bindRoles(objects, namespace);
  const paths = await populateRealm(server, url);

  const requester = await signIn(`${url}/pipelines/${namespace}/orders`, "ann");
  await followAdviceUntilAdmitted(requester, server, paths);
  const replay = await requestReplay(requester);

  await server.change("PUT", paths.ann, account("ann", { email: "ann+2@example.com", emailVerified: true }));
  const renamed = await signIn(replay, "ann");
  await see(renamed, "the account of ann+2@example.com requested this replay");
  assert.ok(await button(renamed, /^Approve this plan/).isDisabled());

  await server.change("PUT", paths.client, { attributes: { "id.token.signed.response.alg": "ES512" } });
  const approver = await signIn(replay, "ben");
  await button(approver, /^Approve this plan/).click();
  await requester.locator(".badge", { hasText: /^Completed$/ }).waitFor();
  await see(requester, "ben@example.com");
  for (const text of ["console.oidc.scopes to save", "email_verified is false", "/leads"]) assert.ok(log().includes(text), log());
}
