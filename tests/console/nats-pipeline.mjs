// The team console on a pipeline of NATS. tests/cluster/nats_pipeline/commands.rs prepares its stream.

import assert from "node:assert/strict";

import { button, check, link, see } from "./browser.mjs";
import { VERBS, bindRoles, signIn, withTeamConsole } from "./team-process.mjs";

/** Returns the markup of the pipeline's page, and of the page of one message. */
async function readMessage(page) {
  await link(page, /^orders$/).click();
  await see(page, /messages read/);
  await see(page, /1 failed message is lost/);
  const path = await page.locator('a[href*="/messages/"]').first().getAttribute("href");
  const message = await page.request.get(new URL(path, page.url()).href);
  assert.ok(message.ok());
  return (await page.content()) + (await message.text());
}

export async function natsPipeline(binary, namespace, secret) {
  bindRoles(namespace);
  const groups = Object.keys(VERBS).map((name) => `${namespace}-${name}`);
  await withTeamConsole(binary, { groups, secrets: { [namespace]: [secret] }, allowLocalBrokers: true }, async (url) => {
    const inspector = await signIn(url, "ivan", `${namespace}-inspectors`);
    assert.doesNotMatch(await readMessage(inspector), /order-0/, "bodies need the read-bodies verb");
    await inspector.close();

    const page = await signIn(url, "ann", `${namespace}-oncall`);
    await see(page, /^live$/);
    await see(page, /1 failed message is lost/);
    await check(page, "nats-team-overview");
    const shown = await readMessage(page);
    assert.match(shown, /order-0/);
    assert.doesNotMatch(shown, /Set aside|Edit…/);
    await check(page, "nats-team-pipeline");
    await page.getByRole("link", { name: /^Replay.*…$/ }).first().click();
    await page.getByLabel("Justification").fill("the bank is back");
    await button(page, "Make the plan").click();
    await page.getByRole("button", { name: /^Start/ }).click();
    await page.locator(".badge", { hasText: /^Completed$/ }).waitFor();
    await check(page, "nats-team-replay");
  });
}
