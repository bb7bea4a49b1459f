// Both consoles on a pipeline of Kafka. tests/cluster/kafka_replays/consoles.rs prepares its topics.

import assert from "node:assert/strict";

import { button, check, link, open, see } from "./browser.mjs";
import { VERBS, bindRoles, signIn, withTeamConsole } from "./team-process.mjs";

const FOREIGN = /foreign-|payroll/;

/** Returns the markup of the pipeline's page, and of the page of one record. */
async function readRecord(page) {
  await link(page, /^orders$/).click();
  await see(page, /records read/);
  await see(page, "the bank is silent");
  const list = await page.content();
  const record = await page.request.get(new URL(await page.locator("#messages tbody tr", { hasText: "0:0" }).getByRole("link").first().getAttribute("href"), page.url()).href);
  assert.ok(record.ok());
  return list + (await record.text());
}

async function replayAsTeam(url, namespace) {
  const inspector = await signIn(url, "ivan", `${namespace}-inspectors`);
  assert.doesNotMatch(await readRecord(inspector), /order-0/, "keys and values need the read-bodies verb");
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

/** Returns the answer of a search for records that have left the topic. */
async function readStories(page, address) {
  await page.goto(address);
  await link(page, "Search again").waitFor();
  return page.locator("#stories").innerText();
}

async function searchAsTeam(url, namespace) {
  const pipeline = `${url}/pipelines/${namespace}/orders`;
  const page = await signIn(url, "ann", `${namespace}-oncall`);
  const story = await readStories(page, `${pipeline}?text=key=key-order-000`);
  assert.match(story, /was replayed, and no later failure was found[^]*the bank is back/);
  await check(page, "kafka-team-story");
  const inspector = await signIn(url, "ivan", `${namespace}-inspectors`);
  assert.doesNotMatch(await readStories(inspector, `${pipeline}?text=key=key-order-000`), /was replayed/);
  const withoutKey = await readStories(inspector, `${pipeline}?id=0:0`);
  assert.match(withoutKey, /0:0 was replayed/);
  assert.doesNotMatch(withoutKey, /order-0/);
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
  await withTeamConsole(binary, { ...settings, allowLocalBrokers: true }, async (url) => {
    await replayAsTeam(url, namespace);
    await searchAsTeam(url, namespace);
  });
}
