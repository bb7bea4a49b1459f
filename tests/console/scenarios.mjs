// What users do in the console. tests/cluster/console.rs prepares the queues and the users of each scenario.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createServer, get } from "node:http";

import { browser, button, check, incidents, link, open, see } from "./browser.mjs";
import { causes } from "./causes.mjs";
import { example } from "./example.mjs";
import { kafkaPipeline } from "./kafka-pipeline.mjs";
import { keycloak } from "./keycloak.mjs";
import { live } from "./live.mjs";
import { natsPipeline } from "./nats-pipeline.mjs";
import { notes } from "./notes.mjs";
import { onCall, refusals } from "./on-call.mjs";
import { rollout } from "./rollout.mjs";
import { sqsPipeline } from "./sqs-pipeline.mjs";
import { team } from "./team.mjs";
import { interruptedRestore, restore } from "./restore.mjs";
import { triage } from "./triage.mjs";

const MARKUP = `"'><img src=x onerror=alert(1)>`;

async function download(page, name) {
  const [file] = await Promise.all([page.waitForEvent("download"), link(page, name).click()]);
  return readFile(await file.path(), "utf8");
}

/** Both requests of a double click reach the server. */
async function submitTwice(target) {
  await target.evaluate(async (submitter) => {
    const body = new URLSearchParams(new FormData(submitter.form, submitter));
    const address = submitter.form.getAttribute("action") ?? "";
    const [answer] = await Promise.all([1, 2].map(() => fetch(address, { method: "POST", body })));
    setTimeout(() => window.location.assign(answer.url));
  });
}

/** The incident of hack/python/incident.py, in a pipeline that requires approval. */
async function incident(requesterAddress, approverAddress) {
  const page = await open(requesterAddress);
  let clicks = 0;
  const click = (target) => target.click().then(() => clicks++);
  await see(page, "duplicate key value");
  // The demo publishes hours of failures at once, which count as growth for a minute.
  if (process.env.SCREENSHOTS) await page.getByText(/\d\/min/).waitFor({ state: "hidden", timeout: 180_000 });
  await check(page, "overview");
  await click(link(page, /^orders$/));
  await see(page, "2,000 messages read");
  await see(page, "User requester@example.com");
  await see(page, "header tenant = acme");
  await page.locator(".queue", { hasText: "2,000" }).waitFor();
  await check(page, "pipeline");
  await lookAround(page);

  await click(page.getByRole("row", { name: /UniqueViolation/ }).getByRole("link", { name: "Replay…" }));
  await see(page, "320 messages, read");
  await page.getByLabel("Messages per second").fill("100");
  await page.getByLabel("Justification").fill("orders are idempotent since 4.2.1");
  await check(page, "new-replay");
  await click(button(page, "Make the plan"));
  await see(page, "can't approve it");
  assert.ok(await button(page, /^Approve this plan/).isDisabled());
  await click(button(page, "Submit for approval"));
  await button(page, "Pause").waitFor();

  const approver = await open(approverAddress);
  await see(approver, "orders are idempotent since 4.2.1");
  await check(approver, "overview-without-broker");
  await click(link(approver, /^orders-\d+/));
  await see(approver, "320 of 2,000 messages");
  await check(approver, "approval", { fullPage: true });
  await click(button(approver, /^Approve this plan/));
  await page.locator(".badge", { hasText: /^Completed$/ }).waitFor();
  assert.equal(clicks, 6);
  await check(page, "replay");

  await link(page, "Back to orders").click();
  await see(page, "1,680 messages read");
  await link(page, "History").click();
  await see(page, "approved by approver@example.com");
  await check(page, "history");
  const [newest] = JSON.parse(await download(page, "JSON"));
  assert.deepEqual([newest.requestedBy, newest.result, newest.moved], ["requester@example.com", "Completed", 320]);
}

/** By keyboard from the pipeline to a cause and a message, and back. */
async function lookAround(page) {
  const pipeline = page.url();
  await page.keyboard.press("j");
  await page.keyboard.press("j");
  await page.keyboard.press("Enter");
  await see(page, "connection.execute(INSERT_ORDER, order)");
  await check(page, "cause");
  await link(page, "Open this message").click();
  await see(page, "Rejected by a consumer of orders.queue, 4 times");
  await see(page, '"tenant": "acme"');
  await check(page, "message");
  await page.goto(pipeline);
  await page.keyboard.press("/");
  await page.keyboard.type("currency");
  await page.keyboard.press("Enter");
  await see(page, "1 to 25 of 60");
  assert.equal((await download(page, /^Export$/)).trim().split("\n").length, 60);
  await page.goto(pipeline);
}

/** Seven dead letters and their pipeline have markup in every field. The viewer may only read resources. */
async function markup(ownerAddress, viewerAddress, brokerAddress) {
  const page = await open(ownerAddress);
  const isText = async (name) => {
    await see(page, MARKUP);
    assert.equal(await page.locator("main img, main script, a[href^=javascript]").count(), 0, name);
    assert.doesNotMatch(await page.content(), /hidden-value|\p{Bidi_Control}/u, name);
  };
  await isText("overview");
  await link(page, "orders").click();
  await see(page, "7 messages read");
  await isText("pipeline");
  await page.getByLabel("Text").fill(MARKUP);
  await button(page, "Search").click();
  await page.locator("a.row").first().click();
  await link(page, "Open this message").waitFor();
  await isText("cause");
  await link(page, "Open this message").click();
  await see(page, /The body is hidden.*replayPolicy.allowBody/);
  await see(page, /Hidden headers.*replayPolicy.visibleHeaders/);
  await isText("message");
  await check(page, "markup");

  await link(page, "orders").click();
  await link(page, "Replay 7 messages…").click();
  await page.getByLabel("5 test messages first").check();
  await page.getByLabel("Justification").fill(`=1+1 ${MARKUP}`);
  await submitTwice(button(page, "Make the plan"));
  await see(page, "no message was moved");
  await isText("replay");

  await withoutRights(viewerAddress, new URL(page.url()).pathname);
  await fromOtherSites(page, ownerAddress);
  await button(page, "Start").click();
  await link(page, "Replay the rest…").click();
  await page.getByLabel("Justification").fill("the test has passed");
  await button(page, "Make the plan").click();
  await see(page, "2 of 2 messages");
  await button(page, "Cancel the replay").click();
  await page.locator(".badge", { hasText: "Cancelled" }).waitFor();
  await link(page, "History").click();
  await isText("history");
  const lines = (await download(page, "CSV")).trim().split("\r\n");
  assert.equal(lines.length, 3);
  assert.ok(lines[2].includes(`,"'=1+1 `), lines[2]);

  const standalone = await open(brokerAddress);
  await link(standalone, "orders.queue.dlq").click();
  await see(standalone, "2 messages read");
  assert.ok(await button(standalone, "Replay 2 messages…").isDisabled());
  await see(standalone, "--allow-writes");
  const form = { name: "all", select: "{}", rate: 10, justification: "the fix is deployed" };
  const refusal = await standalone.request.post(`${standalone.url()}/replay`, { headers: { origin: new URL(brokerAddress).origin }, form });
  assert.match(await refusal.text(), /--allow-writes/);
  await standalone.locator("#messages a.row").first().click();
  await see(standalone, "hidden-value");

  await page.goto(new URL(ownerAddress).origin);
  await link(page, /^orders$/).click();
  await see(page, "2 messages read");
  await link(page, "Set aside…").click();
  await page.getByLabel("Justification").fill("the customer has cancelled");
  await button(page, "Make the plan").click();
  await see(page, "no message was set aside");
  await button(page, "Start").click();
  await page.locator(".figure", { hasText: /^Set aside\s*2$/ }).waitFor();
  await link(page, "Back to orders").click();
  await link(page, "orders.queue.dlq.parking").click();
  await see(page, "Causes in orders.queue.dlq.parking");
  await see(page, "2 messages read");
  await page.locator("#messages a.row").first().click();
  await see(page, "Set aside in orders.queue.dlq.parking");
  assert.doesNotMatch(await page.innerText(".timeline"), /Replayed/);
}

async function makePlan(page) {
  await page.getByLabel("Justification").fill("the fix is deployed");
  await button(page, "Make the plan").click();
}

/** Dead letters of one cause and without ids arrive between all steps. Those of one tenant are equal. */
async function arrivals(address, publishAddress, credentials) {
  const page = await open(address);
  const arrive = async (tenant, count) => {
    const headers = { authorization: `Basic ${Buffer.from(credentials).toString("base64")}` };
    const data = { routing_key: "orders.queue.dlq", properties: { headers: { tenant } }, payload: "", payload_encoding: "string" };
    for (let sent = 0; sent < count; sent++) assert.ok((await page.request.post(publishAddress, { headers, data })).ok());
  };
  await arrive("acme", 7);
  await link(page, /^orders$/).click();
  await see(page, "7 messages read");
  await page.getByLabel("Text").fill("acme");
  await button(page, "Search").click();
  await page.waitForURL(/text=acme/);
  const addressOf = async (name) => new URL(await link(page, name).getAttribute("href"), address).href;
  const outdatedExport = await addressOf(/^Export$/);
  const outdatedForm = await addressOf("Replay 7 messages…");
  await page.locator("#messages .check input").nth(1).check();
  await arrive("globex", 25);
  await arrive("acme", 1);
  await see(page, "33 messages read");
  const checked = await page.$$eval("#messages .check input", (boxes) => boxes.flatMap((box, index) => (box.checked ? [index] : [])));
  assert.deepEqual(checked, [1]);
  await see(page, "1 to 8 of 8");
  await check(page, "followed");
  assert.equal((await (await page.request.get(outdatedExport)).text()).trim().split("\n").length, 7);
  await page.goto(outdatedForm);
  await page.getByLabel("5 test messages first").check();
  await makePlan(page);
  for (const text of ["7 of 33 messages", "Exact: no other message is moved", "unless it is started"]) await see(page, text);
  await arrive("acme", 2);
  await button(page, "Start").click();
  await see(page, "2 above the limit");
  await link(page, "Replay the rest…").click();
  await makePlan(page);
  await see(page, "2 of 30 messages");
  await button(page, "Start").click();
  await link(page, "Back to orders").click();
  await see(page, "28 messages read");
  assert.equal((await page.request.get(outdatedForm)).status(), 409);

  await page.goto(`${page.url()}?text=acme`);
  await page.locator("a.row").first().click();
  await link(page, "Open this message").waitFor();
  const [cause, message] = [page.url(), await link(page, "Open this message").getAttribute("href")];
  await arrive("acme", 1);
  await button(page, "Read again").click();
  await link(page, "Replay 4 messages…").waitFor();
  assert.equal(page.url(), cause);
  await page.goto(new URL(message, cause).href);
  await see(page, /Fingerprint [a-z]{16}/);
  await link(page, "Replay this message…").click();
  await page.getByLabel("Adaptive pace").check();
  await makePlan(page);
  for (const text of ["1 of 29 messages", "Adaptive: the rate is an upper limit"]) await see(page, text);
  await page.goto(page.url().replace("shown=1", "shown=2"));
  await see(page, "The plan has 1 message instead of the chosen 2");
  await button(page, "Cancel the replay").click();
  await see(page, "cancelled on request");
}

/** The circuit breaker has paused the replay `broken`. The suspended discard `cleanup` awaits its approval. */
async function operations(address) {
  const page = await open(address);
  await link(page, "broken").click();
  await see(page, "Next test at");
  await check(page, "breaker");
  const figure = (label) => page.locator(".figure", { hasText: label }).locator(".value");
  const afterTest = { hasText: new RegExp(`^${Number(await figure("Moved, of").innerText()) + 2}$`) };
  await button(page, "Test now").click();
  await figure("Failed again").filter(afterTest).waitFor();
  await button(page, "Cancel the replay").click();
  await see(page, "not reached before the end");
  await figure("Failed again").filter(afterTest).waitFor();

  await page.goto(page.url().replace("broken", "cleanup"));
  await see(page, /This discard will delete 3 messages\. An undo brings them back/);
  await check(page, "discard");
  await button(page, "Approve this plan: delete 3 messages").click();
  await button(page, "Start: delete 3 messages").click();
  await link(page, "Back to orders").waitFor();
  assert.match(await figure("Disappeared").innerText(), /^1\s*no longer in the queue$/);
  assert.deepEqual([await figure("Selected").innerText(), await figure("Deleted").innerText()], ["3", "2"]);
  await check(page, "discarded");
  await link(page, "History").click();
  await page.getByRole("row", { name: /cleanup.*2 deleted Discard/ }).waitFor();
  assert.match(await download(page, "CSV"), /"cleanup".*"Discard"/);
}

/** Without JavaScript, too. */
async function withoutRights(address, replay) {
  const page = await open(address, { javaScriptEnabled: false });
  await link(page, /^orders$/).click();
  await see(page, 'cannot get resource "secrets"');
  await see(page, "you need the redrive-requester role");
  assert.ok(await button(page, "Replay…").isDisabled());
  await page.locator(".card", { hasText: "Open replays" }).locator(`a[href="${replay}"]`).click();
  await see(page, "7 of 7 messages");
  assert.ok(await button(page, "Start").isDisabled());
  const headers = { origin: new URL(address).origin };
  assert.equal((await page.request.post(`${page.url()}/resume`, { headers, form: { comment: "" } })).status(), 403);
}

/** `page` shows a replay that has not ended. */
async function fromOtherSites(page, usedAddress) {
  const form = `<form method="post" action="${page.url()}/cancel"><button>Go</button></form>`;
  const server = createServer((_, response) => response.setHeader("content-type", "text/html").end(form));
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const other = await page.context().newPage();
  await other.goto(`http://127.0.0.1:${server.address().port}`);
  await button(other, "Go").click();
  await see(other, "refuses requests from other pages");
  await other.close();
  server.close();

  const [{ name, value }] = await page.context().cookies();
  const status = (url, headers) => new Promise((resolve) => get(url, { headers }, (answer) => resolve(answer.resume().statusCode)));
  const cookie = `${name}=${value}`;
  const host = `example.com:${new URL(usedAddress).port}`;
  const statuses = [status(page.url(), { cookie }), status(page.url(), { cookie, host }), status(usedAddress, {})];
  assert.deepEqual(await Promise.all(statuses), [200, 403, 401]);
}

/** A console with --allow-writes. The queues `mail` and `bills` share the DLQ `dead`. It leaves a replay running. */
async function direct(address, vhost) {
  const page = await open(address);
  const visit = (queue) => page.goto(new URL(`/queues/${vhost}/${queue}`, address).href);
  const reaches = (state) => page.locator(".badge", { hasText: new RegExp(`^${state}$`) }).waitFor();
  const countLines = async (file, text) => (await readFile(await page.innerText(file), "utf8")).split("\n").filter((line) => line.includes(text)).length;
  await visit("orders.queue.dlq");
  await link(page, "Discard…").click();
  await makePlan(page);
  await see(page, /redrive replay orders -n \S+ --from \S+ --to discard --fingerprint/);

  await visit("dead?text=fixed");
  await link(page, "Replay 7 messages…").click();
  await page.getByLabel("Without consumers").check();
  await page.getByLabel("Justification").fill(MARKUP);
  await submitTwice(button(page, "Make the plan"));
  await see(page, "enter a target queue");
  await submitTwice(button(page, "Start: replay 6 messages"));
  await reaches("Completed with failures");
  await check(page, "direct");
  assert.equal(await countLines("#audit", "fixed-"), 6);

  await visit("dead?text=fixed");
  await link(page, "Discard…").click();
  await makePlan(page);
  await button(page, "Start: delete 1 message").click();
  await reaches("Completed");
  assert.equal(await countLines("#archive", "fixed-"), 1);
  await link(page, "Undo…").waitFor();

  for (const isCancelled of [true, false]) {
    await link(page, "Back to the queue").click();
    await link(page, /^Replay \d+ messages…/).click();
    await page.getByLabel("Messages per second").fill("1");
    await page.getByLabel("Without consumers").check();
    await page.getByLabel("Target queue").fill("mail");
    await makePlan(page);
    await button(page, /^Start/).click();
    await page.locator("progress:not([value='0'])").waitFor();
    if (isCancelled) await button(page, "Cancel the replay").click();
    await reaches(isCancelled ? "Cancelled" : "Running");
  }
  await link(page, "Redrive").click();
  await see(page, "Replays of this console");
  assert.deepEqual(await page.locator(".badge").allInnerTexts(), ["Running", "Cancelled", "Completed", "Completed with failures", "Refused"]);
}

/** A pipeline whose circuit breaker is forced open. */
async function outage(address) {
  const page = await open(address);
  await see(page, "Retries paused");
  await link(page, /^orders$/).click();
  await see(page, "Circuit breaker: forced open");
  await check(page, "recovery");
}

const [scenario, ...addresses] = process.argv.slice(2);
try {
  await { arrivals, causes, direct, example, incident, interruptedRestore, kafkaPipeline, keycloak, live, markup, natsPipeline, notes, onCall, operations, outage, refusals, restore, rollout, sqsPipeline, team, triage }[scenario](...addresses);
  assert.deepEqual(incidents, []);
} catch (error) {
  const pages = browser.contexts().flatMap((context) => context.pages());
  for (const page of pages) console.error(`${page.url()}\n${(await page.innerText("body")).slice(0, 1500)}\n`);
  throw error;
} finally {
  await browser.close();
}
