// The team console on a pipeline of SQS. tests/cluster/sqs_pipeline/mod.rs prepares its queues and its role.

import assert from "node:assert/strict";

import { button, check, link, see } from "./browser.mjs";
import { VERBS, bindRoles, signIn, withTeamConsole } from "./team-process.mjs";

async function assertNothingReceived(requestsUrl) {
  const requests = await (await fetch(requestsUrl, { method: "POST", body: "{}" })).json();
  assert.ok(requests.length > 0 && requests.every(({ action }) => action !== "ReceiveMessage"));
}

/** Returns the markup of the pipeline's page, and of the page of one message. */
async function readMessage(page, id) {
  await button(page, "Read the messages").click();
  await button(page, "Read again").waitFor();
  const message = await page.request.get(new URL(await link(page, id.slice(0, 8)).getAttribute("href"), page.url()).href);
  assert.ok(message.ok());
  return (await page.content()) + (await message.text());
}

async function replay(page) {
  await link(page, "Replay…").click();
  await page.getByLabel("Justification").fill("the bank is back");
  await button(page, "Read the queue and make the plan").click();
  await page.getByRole("button", { name: /^Start/ }).click();
  await page.locator(".badge", { hasText: /^Completed$/ }).waitFor();
  await check(page, "sqs-team-replay");
}

export async function sqsPipeline(binary, namespace, role, requestsUrl, id) {
  bindRoles(namespace);
  const groups = Object.keys(VERBS).map((name) => `${namespace}-${name}`);
  const openPipeline = (url, name, group) => signIn(`${url}/pipelines/${namespace}/orders`, name, `${namespace}-${group}`);
  const listed = { groups, awsRoles: { [namespace]: [role] } };

  await withTeamConsole(binary, { groups, awsRoles: { billing: [role] } }, async (url) => {
    const page = await openPipeline(url, "ann", "oncall");
    await see(page, `console.awsRoles.${namespace}`);
    await page.close();
  });
  // The status shows the right external id, which the console must not use.
  await withTeamConsole(binary, { ...listed, clusterId: "other" }, async (url) => {
    const page = await openPipeline(url, "ann", "oncall");
    await button(page, "Read the messages").click();
    await see(page, `other/${namespace}`);
    await page.close();
  });
  await withTeamConsole(binary, listed, async (url) => {
    const page = await signIn(url, "ann", `${namespace}-oncall`);
    await link(page, /^orders$/).click();
    await see(page, "Not read yet");
    await check(page, "sqs-team-unread");
    await assertNothingReceived(requestsUrl);
    const shown = await readMessage(page, id);
    assert.match(shown, /order-000/);
    assert.doesNotMatch(shown, /foreign-/);
    await check(page, "sqs-team-pipeline");

    const inspector = await openPipeline(url, "ivan", "inspectors");
    assert.doesNotMatch(await readMessage(inspector, id), /order-0/, "bodies need the read-bodies verb");
    await inspector.close();
    await replay(page);
  });
}
