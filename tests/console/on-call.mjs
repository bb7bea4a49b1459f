// The jobs of an incident. tests/cluster/console/on_call.rs lets orders fail meanwhile, and checks the broker afterwards.

import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { connect } from "node:net";

import { button, check, link, open, see } from "./browser.mjs";

const reaches = (page, phase) => page.locator(".badge", { hasText: new RegExp(`^${phase}$`) }).waitFor();

async function openCause(page, error, count) {
  await link(page, error).click();
  await link(page, `Replay ${count} messages…`).waitFor();
}

async function plan(page, justification, rate = 100) {
  await page.getByLabel("Messages per second").fill(`${rate}`);
  await page.getByLabel("Justification").fill(justification);
  await button(page, "Make the plan").click();
}

async function assertPlanned(page, orders) {
  const rows = page.locator("#planned tbody tr");
  await rows.filter({ hasText: "orderId=" }).first().waitFor();
  const listed = (await rows.allInnerTexts()).map((text) => Number(text.match(/orderId=(\d+)/)[1]));
  assert.deepEqual(listed.sort(), orders);
}

/** Both users may approve, but not their own requests. `review` gets the approver's page. */
async function startWithApproval(page, approver, review) {
  const approve = (user) => user.getByRole("button", { name: /^Approve this plan/ });
  await page.getByRole("button", { name: /^Submit for approval/ }).click();
  await button(page, "Pause").waitFor();
  assert.ok(await approve(page).isDisabled());
  await approver.goto(new URL(new URL(page.url()).pathname, approver.url()).href);
  await review(approver);
  await approve(approver).click();
}

async function finish(page, phase = "Completed") {
  await reaches(page, phase);
  await link(page, "Back to orders").click();
}

async function findWorstQueue(page, triggerPort) {
  await page.locator("li.dlq", { hasText: /emails\.dead.*900/s }).waitFor();
  await page.locator("li.dlq").first().filter({ hasText: /orders.*\+[\d,]+\/min/s }).waitFor();
  await see(page, "TimeoutError");
  const start = Date.now();
  connect(Number(triggerPort), "127.0.0.1").end();
  await see(page, "CertificateError");
  console.log(`A new fault showed on the first screen after ${((Date.now() - start) / 1000).toFixed(1)} s.`);
  await check(page, "on-call-overview");
  await link(page, /^orders$/).click();
}

async function replayOneCause(page) {
  await page.getByRole("row", { name: /OperationalError/ }).getByRole("link", { name: "Replay…" }).click();
  await plan(page, "the database is back");
  await button(page, "Start").click();
  await finish(page);
}

async function replayOneOrder(page) {
  await page.getByRole("searchbox").fill("orderId=4711");
  await button(page, "Search").click();
  await link(page, "Replay 1 message…").click();
  await plan(page, "the customer has asked");
  await assertPlanned(page, [4711]);
  await button(page, "Start").click();
  await finish(page);
}

async function discard(page, approver, orders) {
  for (const order of orders) {
    await page.locator("#messages tbody tr", { hasText: `orderId=${order}` }).getByRole("checkbox").check();
  }
  await button(page, "Discard checked…").click();
  await see(page, "always, by another user");
  await plan(page, "orders of a load test");
  await startWithApproval(page, approver, (review) => assertPlanned(review, orders));
  await finish(page);
}

async function findDeploy(page) {
  await openCause(page, "CurrencyError", 200);
  const versions = page.locator("#headers table", { hasText: "app-version" }).locator("tbody tr");
  const rows = (await versions.allInnerTexts()).map((text) => text.match(/^\s*([\d.]+)\D+(\d+)/).slice(1));
  assert.deepEqual(rows, [["2.4.0", "50"], ["2.4.1", "150"]]);
}

async function correctTypo(page, approver) {
  await link(page, "Edit…").click();
  await see(page, "always, by another user");
  const body = page.getByRole("textbox", { name: /^Body/ });
  await body.fill((await body.inputValue()).replace("ERU", "EUR"));
  await button(page, "Preview").click();
  await see(page, "The edit applies to 200 of 200 messages");
  await plan(page, "2.4.0 misspelt the currency");
  await startWithApproval(page, approver, (review) => review.getByRole("row", { name: /"ERU" "EUR"/ }).first().waitFor());
  await finish(page);
}

async function exportAndRestore(page, approver) {
  await openCause(page, "TaxError", 3);
  const [file] = await Promise.all([page.waitForEvent("download"), link(page, /^Export$/).click()]);
  const path = await file.path();
  await discard(page, approver, [3000, 3001, 3002]);
  await link(page, "Restore an export…").click();
  await page.getByLabel("Export file").setInputFiles(path);
  await button(page, "Check the file").click();
  await button(page, "Restore 3 messages").click();
  await see(page, "3 of 3 messages restored");
  await link(page, "Back to orders").click();
}

async function stopReplay(page) {
  await page.getByRole("row", { name: /StockError/ }).getByRole("link", { name: "Replay…" }).click();
  await plan(page, "started too early", 1);
  await button(page, "Start").click();
  await page.locator(".figure", { hasText: /^Moved, of 100\s*[1-9]/ }).waitFor();
  await button(page, "Cancel the replay").click();
  await finish(page, "Cancelled");
}

export async function onCall(requesterAddress, approverAddress, triggerPort) {
  const page = await open(requesterAddress);
  await findWorstQueue(page, triggerPort);
  const approver = await open(approverAddress);
  await replayOneCause(page);
  await replayOneOrder(page);
  await openCause(page, "AddressError", 19);
  await discard(page, approver, [4701, 4703, 4705]);
  await findDeploy(page);
  await correctTypo(page, approver);
  await exportAndRestore(page, approver);
  await stopReplay(page);
}

/** A pipeline without a replayPolicy. The commands run as a user would paste them. */
export async function refusals(address) {
  const page = await open(address);
  await link(page, /^orders$/).click();
  await see(page, "Jobs that this pipeline forbids: search bodies, export whole messages, edit");
  const pipeline = page.url();
  await link(page, "Edit…").click();
  await see(page, "The pipeline orders does not allow this");
  await page.locator("#forbidden-jobs summary").click();
  await check(page, "refusal");
  const patches = ["#refusal", "#forbidden-jobs"].map((notice) => page.locator(`${notice} .command code`).innerText());
  for (const patch of await Promise.all(patches)) {
    execSync(patch);
    await page.goto(pipeline);
    await link(page, "Edit…").click();
    await button(page, "Make the plan").waitFor();
  }
  await page.goto(pipeline);
  assert.equal(await page.locator("#forbidden-jobs").count(), 0);
}
