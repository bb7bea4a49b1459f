// Four everyday jobs on the orders 4700 to 4721. tests/cluster/console/triage.rs checks the broker afterwards.

import assert from "node:assert/strict";

import { button, check, link, open, see } from "./browser.mjs";

const orderRow = (page, order) => page.locator("#messages tbody tr", { hasText: `"orderId":${order}` });
const follow = (approver, page) => approver.goto(new URL(new URL(page.url()).pathname, approver.url()).href);

async function plan(page, justification) {
  await page.getByLabel("Justification").fill(justification);
  await button(page, "Make the plan").click();
}

async function finish(page, left) {
  await page.locator(".badge", { hasText: /^Completed$/ }).waitFor();
  await link(page, "Back to orders").click();
  await see(page, `${left} messages read`);
}

async function resendOneOrder(page) {
  await page.getByRole("searchbox").fill("4711");
  await button(page, "Search").click();
  await page.locator(".match", { hasText: /^body .*"orderId":4711/ }).waitFor();
  await link(page, "Replay 1 message…").click();
  await plan(page, "the customer has asked");
  await button(page, "Start").click();
  await finish(page, 21);
}

/** Enter in the comment must not approve, and the label follows the approver's limit. */
async function rejectDiscard(page, approver) {
  for (const order of [4701, 4703]) await orderRow(page, order).getByRole("checkbox").check();
  await button(page, "Discard checked…").click();
  await plan(page, "these look old");
  await button(page, "Submit for approval: delete 2 messages").click();
  await button(page, "Pause").waitFor();
  await follow(approver, page);
  await approver.getByText("Approve only a part").click();
  await approver.getByLabel("Delete at most").fill("1");
  await button(approver, "Set the limit").click();
  await button(approver, "Approve this plan: delete 1 message").waitFor();
  const comment = approver.getByLabel("Comment");
  await comment.fill("No, do not delete these");
  await comment.press("Enter");
  await check(approver, "rejection");
  await button(approver, "Reject").click();
  await see(page, /rejected by \S+: "No, do not delete these"/);
  await link(approver, "History").click();
  await see(approver, /rejected by \S+: "No, do not delete these"/);
  await link(page, "Back to orders").click();
}

async function discardThree(page, approver) {
  for (const order of [4701, 4703, 4705]) await orderRow(page, order).getByRole("checkbox").check();
  await button(page, "Discard checked…").click();
  await see(page, "always, by another user");
  await plan(page, "orders of a load test");
  await button(page, "Submit for approval: delete 3 messages").click();
  await button(page, "Pause").waitFor();
  await follow(approver, page);
  await link(page, "Show the 3 messages of the request").click();
  await link(page, "Replay 3 messages…").waitFor();
  await orderRow(page, 4703).waitFor();
  await page.goBack();
  await button(approver, "Approve this plan: delete 3 messages").click();
  await finish(page, 18);
}

async function correctTypo(page, approver) {
  await orderRow(page, 4712).getByRole("link").click();
  await page.getByRole("heading", { name: "Timeline" }).waitFor();
  await link(page, /^Edit/).click();
  const body = page.getByRole("textbox", { name: /^Body/ });
  await body.fill((await body.inputValue()).replace('"EUT"', "EUR"));
  await page.getByLabel("Headers to set").fill("tenant=globex");
  await page.getByLabel("Headers to remove").fill("debug");
  await plan(page, "typo in the currency");
  // The form returns with all input.
  await see(page, "The body is not valid JSON");
  await body.fill((await body.inputValue()).replace("EUR", '"EUR"'));
  await check(page, "edit");
  await button(page, "Make the plan").click();
  await page.getByRole("row", { name: 'body /currency "EUT" "EUR"' }).waitFor();
  assert.doesNotMatch(await page.content(), /hidden-value|ledger/);
  await check(page, "edit-plan");

  // This user may not read the broker's Secret.
  await follow(approver, page);
  await see(approver, "Before and after are not shown");
  await see(approver, '{"op":"replace","path":"/currency","value":"EUR"}');
  assert.doesNotMatch(await approver.content(), /EUT/);
  await button(page, "Start").click();
  await see(page, "SHA-256 of the body");
  await finish(page, 17);
}

async function findDeploy(page) {
  await link(page, "CurrencyError").click();
  await page.getByRole("row", { name: /2\.4\.0 2 .*10:13:00/ }).waitFor();
  await page.getByRole("row", { name: /2\.4\.1 7 .*10:15:00/ }).waitFor();
  await page.locator(`a[href="https://traces.example.com/${(4713).toString(16).padStart(32, "0")}"]`).waitFor();
}

/** The patch does not apply to order 4716. */
async function patchOneVersion(page) {
  await link(page, "2.4.1").click();
  await link(page, "Replay 7 messages…").waitFor();
  await link(page, /^Edit/).click();
  await page.getByText("Write a JSON Patch instead").click();
  await page.getByLabel("JSON Patch").fill(`[
    {"op": "test", "path": "/currency", "value": "EUR"},
    {"op": "replace", "path": "/currency", "value": "CHF"}
  ]`);
  await page.getByLabel("5 test messages first").check();
  await plan(page, "2.4.1 wrote the wrong currency");
  await button(page, "Start").click();
  await link(page, "Replay the rest…").click();
  await plan(page, "the test has passed");
  await button(page, "Start").click();
  await link(page, "Back to orders").waitFor();
  await link(page, "History").click();
  await page.getByRole("row", { name: /the test has passed.* Edit Completed/ }).waitFor();
}

export async function triage(requesterAddress, approverAddress) {
  const [page, approver] = [await open(requesterAddress), await open(approverAddress)];
  await link(page, /^orders$/).click();
  await see(page, "22 messages read");
  await resendOneOrder(page);
  await rejectDiscard(page, approver);
  await discardThree(page, approver);
  await correctTypo(page, approver);
  await findDeploy(page);
  await patchOneVersion(page);
}
