// node rights.mjs REDRIVE NAMESPACE SECRET: users with different rights on the pipelines of tests/cluster/console/rights.rs.
// The console has the administrator's kubeconfig, so a call without impersonation would show too much.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

import { TestProvider } from "./provider.mjs";
import { Visitor } from "./sign-in.mjs";

const [binary, namespace, secret] = process.argv.slice(2);
const CONSOLE = "https://redrive.test";
const PIPELINES = `/pipelines/${namespace}`;
const ORDERS = `${PIPELINES}/orders`;
const REPLAYS = `/replays/${namespace}`;
const FOREIGN = ["bill-id", "bill-body", "unknown-id", "unknown-body"];
const BODIES = ["order-body", "inner-body", ...FOREIGN];
const MESSAGES = ["order-id", "inner-error", ...BODIES];
const LIVE = "<small>live</small>";
const RULES = {
  viewers: { resources: ["retrypipelines", "dlqreplays"], verbs: ["get", "list"] },
  inspectors: { resources: ["retrypipelines"], verbs: ["inspect"], resourceNames: ["orders"] },
  accountants: { resources: ["retrypipelines"], verbs: ["inspect"], resourceNames: ["bills"] },
  readers: { resources: ["retrypipelines"], verbs: ["inspect", "read-bodies"] },
  owners: { apiGroups: [""], resources: ["secrets"], verbs: ["get"] },
  restorers: { resources: ["retrypipelines"], verbs: ["restore"] },
  operators: { resources: ["dlqreplays"], verbs: ["create", "patch", "approve"] },
};
// Other tests bind roles in the same cluster.
const group = (role) => `${namespace}-${role}`;

const kubectl = (words, input) => execFileSync("kubectl", ["-n", namespace, ...words], { input, encoding: "utf8" });
const directory = mkdtempSync(`${tmpdir()}/redrive-rights-`);
const provider = await new TestProvider().listen();
const ingress = {};
let child;
let log;

async function eventually(check) {
  for (const end = Date.now() + Number(process.env.BROWSER_TIMEOUT_MS ?? 240_000); ; await sleep(200)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

function logged(fields) {
  return eventually(() => {
    const entry = log.map((line) => JSON.parse(line)).find((one) => Object.keys(fields).every((key) => one[key] === fields[key]));
    return entry ?? assert.fail(`not logged: ${JSON.stringify(fields)}\n${log.join("\n")}`);
  });
}

async function restart(settings) {
  child?.kill("SIGKILL");
  writeFileSync(`${directory}/secret`, "test-secret");
  writeFileSync(`${directory}/settings`, JSON.stringify({
    url: CONSOLE, listen: "127.0.0.1:0", groups: [...Object.keys(RULES), "others"].map(group),
    oidc: { issuer: provider.issuer, clientId: "redrive", clientSecretFile: `${directory}/secret` },
    secrets: { [namespace]: [secret, "generated"] }, allowLocalBrokers: true, ...settings,
  }));
  const env = { ...process.env, REDRIVE_LOG: "info", REDRIVE_LOG_FORMAT: "json" };
  child = spawn(binary, ["console", "--team-config", `${directory}/settings`], { env });
  const lines = (log = []);
  createInterface(child.stderr).on("line", (line) => lines.push(line));
  ingress[CONSOLE] = `http://${(await logged({ message: "the team console is listening" })).address}`;
}

function assertPage({ url, status, text }, wanted, hidden = []) {
  assert.ok(status === wanted || (typeof wanted === "string" && text.includes(wanted)), `${url} lacks ${wanted}: ${status} ${text}`);
  assert.deepEqual(hidden.filter((part) => text.includes(part)), [], `${url} shows too much: ${text}`);
  return text;
}

/** Each request names the status or the text that it expects, and the texts that must be hidden. */
function user(login, ...roles) {
  const visitor = new Visitor(ingress);
  const get = async (path, ...expected) => assertPage(await visitor.open(CONSOLE + path, { login, groups: roles.map(group) }), ...expected);
  const headers = { origin: CONSOLE, "content-type": "application/x-www-form-urlencoded" };
  const post = async (path, form, ...expected) =>
    assertPage(await visitor.send(CONSOLE + path, { method: "POST", headers, body: `${new URLSearchParams(form)}` }), ...expected);
  const upload = async (path, text, ...expected) => {
    const body = `--end\r\ncontent-disposition: form-data; name="file"\r\n\r\n${text}\r\n--end--\r\n`;
    const multipart = { ...headers, "content-type": "multipart/form-data; boundary=end" };
    const response = await visitor.send(CONSOLE + path, { method: "POST", headers: multipart, body });
    assertPage(response, ...expected);
    return response.headers.location;
  };
  return { get, post, upload, until: (...request) => eventually(() => get(...request)) };
}

const reader = user("zoë-李", "viewers", "readers", "operators");
const inspector = user("ivan", "viewers", "inspectors", "operators");
const restorer = user("rita", "viewers", "readers", "operators", "restorers");
const viewer = user("vera", "viewers");
const outsider = user("otto", "others");

const scanOf = (page) => page.match(/scan=(\d+)/)[1];
const approvalOf = (page) => ({ plan: page.match(/name="plan" value="(.*?)"/)[1], messages: 1 });
const request = (name, fields) =>
  ({ name, select: '{"messageIds":["order-id"]}', rate: 10, justification: "it is fixed", without_consumers: true, ...fields });
const PATCH = { set_headers: "", patch: '[{"op":"replace","path":"/card","value":1}]' };

function bindRoles() {
  const items = Object.entries(RULES).flatMap(([name, rule]) => [
    { kind: "Role", rules: [{ apiGroups: ["redrive.dev"], ...rule }] },
    { kind: "RoleBinding", roleRef: { kind: "Role", name }, subjects: [{ kind: "Group", name: `redrive:${group(name)}` }] },
  ].map((item) => ({ apiVersion: "rbac.authorization.k8s.io/v1", metadata: { name }, ...item })));
  kubectl(["create", "--validate=false", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "List", items }));
}

async function secondSecretMustBeListed() {
  const { password } = JSON.parse(kubectl(["get", "secret", secret, "-o", "json"])).data;
  const metadata = { name: "generated", annotations: { "redrive.dev/broker-credentials": "true" } };
  kubectl(["create", "--validate=false", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata, data: { password } }));
  kubectl(["patch", "secret", secret, "-p", JSON.stringify({ data: { password: null, credentialsSecret: btoa("generated") } })]);
  await restart({ secrets: { [namespace]: [secret] } });
  await reader.until(ORDERS, "may not use the Secret generated", MESSAGES);
}

async function onlyPermittedQueuesAreRead() {
  await restart({ allowLocalBrokers: false });
  await reader.until(ORDERS, "a loopback address", ["redrive-requester"]);
  await reader.until("/", "a loopback address", [LIVE]);
  await reader.get(`${PIPELINES}/unlisted`, "may not use the Secret other");
  await reader.until(`${PIPELINES}/refused`, "is not Ready (");
  await reader.post(`${PIPELINES}/refused/export`, {}, 403);
  await reader.post(`${ORDERS}/export?from=queue:bills.queue`, {}, 403);
}

/** Returns links to a message, its cause and a search. */
async function cachedScansKeepRightsApart() {
  await restart({ minScanIntervalSeconds: 3600, approvals: { names: "ConsoleOnly" } });
  const page = await reader.until(`${ORDERS}?id=order-id`, "4 messages read");
  const links = [...["messages", "causes"].map((kind) => page.match(`${ORDERS}/${kind}/\\w+`)[0]), `${ORDERS}?text=order`];
  await reader.get(ORDERS, "inner-error", FOREIGN);
  await reader.until(`${PIPELINES}/bills`, "bill-body", ["order-id", "unknown-id", "Reading:"]);
  await inspector.until(ORDERS, "4 messages read");
  await inspector.get(ORDERS, "inner-error", BODIES);
  await inspector.get(`${PIPELINES}/bills`, "the inspect verb", MESSAGES);
  for (const link of [...links, `${ORDERS}/edit?fingerprint=${links[0].split("/").at(-1)}`]) {
    await reader.get(link, "-body", FOREIGN);
    await inspector.get(link, "read-bodies", BODIES);
    await viewer.get(link, "the inspect verb", [...MESSAGES, "Read again", "Export"]);
    await outsider.get(link, "otto@example.com cannot get", MESSAGES);
  }
  await inspector.get(`${ORDERS}?text=order-body`, "No message matches");
  await reader.get(`${ORDERS}?text=card=order-body`, "order-id");
  await reader.get(`${ORDERS}?text=card=bill-body`, "No message matches");
  await inspector.get(`${ORDERS}?text=card=order-body`, "The key card is hidden", ["order-id"]);
  await inspector.get(`${ORDERS}?body=missing(/card)`, 403);
  await viewer.get(`${ORDERS}/replay?scan=${scanOf(page)}`, 403);
  await viewer.post(ORDERS, {}, 403);
  await viewer.get("/", ORDERS);
  await outsider.get("/", "You can see no pipeline");
  await reader.post(ORDERS, {}, 303);
  assert.equal(scanOf(await reader.get(ORDERS, "Read again from")), scanOf(page));
  await logged({ user: "zoë-李@example.com", pipeline: "orders", view: "message", bodies: true });
  return links;
}

/** The owner fills the cache first. The queue payroll.dead has no pipeline, and may be another tenant's. */
async function overviewKeepsRightsApart() {
  const owner = user("olga", "viewers", "readers", "owners");
  const liveRows = (page) => page.split(LIVE).length - 1;
  await owner.until("/", "payroll.dead", MESSAGES);
  await eventually(async () => assert.equal(liveRows(await owner.get("/", 200)), 3));
  assert.equal(liveRows(await reader.get("/", "get on the connection Secrets", ["payroll", ...MESSAGES])), 2);
  assert.equal(liveRows(await inspector.get("/", "redrive-inspector", ["payroll", ...MESSAGES])), 1);
  await viewer.get("/", "redrive-inspector", [LIVE, "payroll", "<svg", ...MESSAGES]);
  await outsider.get("/", "You can see no pipeline", [LIVE, "payroll", "orders"]);
  kubectl(["delete", "rolebinding", "owners"]);
  await owner.until("/", "get on the connection Secrets", ["payroll"]);
}

async function exportsHaveTheRightsOfPages() {
  await reader.get(`${ORDERS}/export`, 405);
  // The console runs two exports at a time, so the third waits.
  await Promise.all([1, 2, 3].map(() => reader.post(`${ORDERS}/export`, {}, "order-body", FOREIGN)));
  await reader.post(`${ORDERS}/export?id=unknown-id`, {}, 200, FOREIGN);
  await inspector.post(`${ORDERS}/export`, {}, "order-id", BODIES);
  await viewer.post(`${ORDERS}/export`, {}, 403);
  await logged({ user: "ivan@example.com", view: "export", bodies: false });
  assertPage({ url: "the log", text: log.join("\n") }, "messages are read", MESSAGES);
}

/** The pipeline bills has the preset OnCall. */
async function presetShowsBodiesAndHeadersOnlyToReaders() {
  const bills = `${PIPELINES}/bills`;
  const accountant = user("alma", "viewers", "accountants", "operators");
  await reader.until(`${bills}?text=bill-token`, "bill-body");
  await reader.post(`${bills}/export`, {}, "bill-token", ["order-token", "unknown-token"]);
  await accountant.until(bills, "4 messages read", ["bill-token", "bill-body"]);
  await accountant.get(`${bills}?text=bill-token`, "No message matches");
  await accountant.post(`${bills}/export`, {}, "bill-id", ["bill-token", "bill-body"]);
  await accountant.post(`${bills}/replay`, request("i", { select: '{"headers":{"token":"guess"}}' }), "read-bodies");
}

async function plansRevealNothingHidden() {
  await inspector.post(`${ORDERS}/replay`, request("a", PATCH), "read-bodies");
  await inspector.post(`${ORDERS}/replay`, request("a", { ...PATCH, step: "preview" }), 403, BODIES);
  await inspector.post(`${ORDERS}/replay`, request("b", { select: '{"expression":"size(body) > 1"}' }), "read-bodies");
  await reader.post(`${ORDERS}/replay`, request("c", { select: '{"firstDeathQueues":["bills.queue"]}' }), "another pipeline");
  await reader.post(`${ORDERS}/replay`, request("e", { select: '{"expression":"size(body) > 1"}' }), "another pipeline");
  await reader.post(`${ORDERS}/replay`, request("f", { select: '{"routingKeys":["#"]}' }), "another pipeline");
  await reader.post(`${ORDERS}/replay`, request("g", { select: '{"headers":{"hidden":"guess"}}' }), "visibleHeaders");
  const guess = JSON.stringify({ expression: "headers['hidden'].startsWith('a')", fingerprints: ["bcdfghjklmnpqrst"] });
  await reader.post(`${ORDERS}/replay`, request("h", { select: guess }), "hidden headers");
  await reader.post(`${ORDERS}/export?header=hidden=guess`, {}, "visibleHeaders");
  await viewer.post(`${ORDERS}/replay`, request("d"), 403);
}

function setBudget(messagesWithoutApproval) {
  kubectl(["patch", "retrypipeline", "orders", "--type=merge", "-p", JSON.stringify({ spec: { replayPolicy: { messagesWithoutApproval } } })]);
}

async function approvalIsOffWithoutNames() {
  await restart({});
  await reader.get(`${ORDERS}/replay`, "console.approvals.names");
  await restorer.get(`${ORDERS}/restore`, "console.approvals.names");
  await reader.post(`${ORDERS}/replay`, request("never"), "can't be approved");
  assert.ok(!kubectl(["get", "dlqreplays", "-o", "name"]).includes("never"));
  // With a budget, only the plan shows whether the request needs an approval.
  setBudget(1);
  await eventually(() => reader.post(`${ORDERS}/replay`, request("early"), 303));
  setBudget(0);
  const page = await inspector.until(`${REPLAYS}/early`, "no user can approve", ["redrive approve"]);
  await reader.until(`${REPLAYS}/early`, "card=order-body");
  await inspector.get(`${REPLAYS}/early`, "The key card is hidden", BODIES);
  await viewer.get(`${REPLAYS}/early`, "The messages are not listed", BODIES);
  await inspector.post(`${REPLAYS}/early/approve`, approvalOf(page), "Approval in the team console is off");
  await reader.post(`${REPLAYS}/early/cancel`, {}, 303);
}

async function linksSurviveRestartAndRescan(links) {
  await restart({ minScanIntervalSeconds: 0, approvals: { names: "ConsoleOnly" } });
  const before = scanOf(await reader.until(links[0], "4 messages read"));
  await reader.post(ORDERS, {}, 303);
  await reader.until(ORDERS, "4 messages read", [before]);
  for (const link of links) await reader.get(link, "order-id");
}

async function renamedRequesterIsRefused(replay, approval) {
  provider.claims = { email: "renamed@example.com" };
  const renamed = user("zoë-李", "viewers", "operators");
  await renamed.get(replay, "the account of renamed@example.com requested this replay");
  provider.claims = {};
  await renamed.post(`${replay}/approve`, approval, 403);
}

async function editIsApprovedByAnotherUser() {
  const replay = `${REPLAYS}/fix`;
  await reader.post(`${ORDERS}/replay`, request("fix", PATCH), 303);
  await reader.until(replay, "order-body");
  await viewer.get(replay, "the inspect verb", BODIES);
  await inspector.get(replay, "read-bodies", BODIES);
  const approval = approvalOf(await inspector.until(replay, "Approve this plan"));
  await inspector.post(`${replay}/approve`, approval, 409);
  await reader.post(`${replay}/resume`, {}, 303);
  await reader.post(`${replay}/approve`, approval, 403);
  await renamedRequesterIsRefused(replay, approval);
  await inspector.post(`${replay}/approve`, approval, 303);
  const { spec } = JSON.parse(kubectl(["get", "dlqreplay", "fix", "-o", "json"]));
  assert.deepEqual(spec.requesterAccount, { issuer: provider.issuer, subject: "zoë-李" });
  assert.deepEqual(spec.approval.approverAccount, { issuer: provider.issuer, subject: "ivan" });
  await viewer.until(replay, "Audit records", ["Cancel the replay"]);
  const records = execFileSync(binary, ["audit", "fix", "-n", namespace, "-o", "json"], { encoding: "utf8" });
  for (const name of ["zoë-李@example.com", "ivan@example.com"]) {
    assert.ok(records.includes(`"${name}"`), records);
    for (const path of [replay, "/history", "/history.csv"]) await viewer.until(path, name);
  }
  await outsider.get("/history.json", "[]", ["example.com"]);
}

/** Returns the fields of the form that approves it. */
async function submitDiscard(name, fingerprint) {
  await reader.post(`${ORDERS}/replay?to=discard`, request(name, { select: JSON.stringify({ fingerprints: [fingerprint] }) }), 303);
  const approval = approvalOf(await inspector.until(`${REPLAYS}/${name}`, "Approve this plan"));
  await reader.post(`${REPLAYS}/${name}/resume`, {}, 303);
  return approval;
}

async function discardIsApprovedByAnotherUser(fingerprint) {
  await inspector.post(`${REPLAYS}/drop/approve`, await submitDiscard("drop", fingerprint), 303);
  await viewer.until(`${REPLAYS}/drop`, "Audit records", ["Cancel the"]);
}

async function restoreNeedsItsVerbAndAnotherUser(file) {
  const form = `${ORDERS}/restore`;
  await reader.upload(form, file, "redrive-restorer");
  await restorer.get(form, "Another user must approve");
  await restorer.get(`${PIPELINES}/unlisted/restore`, "counts as an edit");
  kubectl(["patch", "retrypipeline", "unlisted", "--type=merge", "-p", '{"spec":{"replayPolicy":{"audit":"Required"}}}']);
  await restorer.get(`${PIPELINES}/unlisted/restore`, "writes no records to the audit stream");
  await restorer.upload(`${PIPELINES}/bills/restore`, file, "another or an unknown work queue");
  const page = await restorer.upload(form, file, 303);
  await restorer.post(page, {}, "another user must approve");
  const bystander = user("bea", "viewers", "readers");
  await bystander.get(page, "redrive-approver");
  await inspector.get(page, "read-bodies", BODIES);
  for (const refused of [bystander, inspector, viewer]) {
    await refused.get(`${page}/file`, 403, BODIES);
    for (const path of [page, `${page}/cancel`]) await refused.post(path, {}, 403);
  }
  await reader.post(page.replace("/orders/", "/bills/"), {}, 404);
  assert.equal(await reader.get(`${page}/file`, 200), file);
  await reader.get(page, "Approve: restore 1 message");
  await Promise.all([reader.post(page, {}, 303), reader.post(page, {}, 303)]);
  await logged({ user: "rita@example.com", approver: "zoë-李@example.com", phase: "completed", restored: 1 });
  await reader.post(`${ORDERS}/export`, {}, "rita@example.com, approved by zoë-李@example.com");

  const late = await restorer.upload(form, file, 303);
  kubectl(["delete", "rolebinding", "restorers"]);
  await reader.until(late, "redrive-restorer");
  await reader.post(late, {}, 403);
}

async function revokedRightEndsAccessToCaches() {
  await reader.until(ORDERS, "inner-body");
  await reader.get(`${REPLAYS}/fix`, "order-body");
  kubectl(["delete", "rolebinding", "readers"]);
  await reader.until(ORDERS, "the inspect verb", MESSAGES);
  await reader.get("/", ORDERS, [LIVE]);
  await reader.get(`${REPLAYS}/fix`, "the inspect verb", BODIES);
  await reader.post(`${ORDERS}/export`, {}, 403);
}

try {
  bindRoles();
  provider.configure(`${CONSOLE}/auth/callback`);
  await secondSecretMustBeListed();
  await onlyPermittedQueuesAreRead();
  const links = await cachedScansKeepRightsApart();
  await overviewKeepsRightsApart();
  await exportsHaveTheRightsOfPages();
  await presetShowsBodiesAndHeadersOnlyToReaders();
  await plansRevealNothingHidden();
  await approvalIsOffWithoutNames();
  await linksSurviveRestartAndRescan(links);
  const file = await reader.post(`${ORDERS}/export?text=inner-body`, {}, 200);
  await editIsApprovedByAnotherUser();
  await discardIsApprovedByAnotherUser(JSON.parse(file).fingerprint);
  await restoreNeedsItsVerbAndAnotherUser(file);
  await revokedRightEndsAccessToCaches();
} finally {
  child?.kill("SIGKILL");
  provider.server.close();
  rmSync(directory, { recursive: true });
}
