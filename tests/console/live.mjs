// An incident that continues while its pages are open. tests/cluster/console/live.rs prepares the queues.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import { button, check, link, open, see } from "./browser.mjs";

/** The time within which a new fault must show. */
const PROMISED = { timeout: 15_000 };
const DLQ = "orders.queue.dlq";

/** @typedef {Awaited<ReturnType<typeof open>>} Page */
/** @typedef {(queue: string, type: string, secondsAgo?: number, version?: string) => Promise<void>} Fail */

/**
 * @param {string} address
 * @param {string} credentials
 * @returns {Fail}
 */
function publisher(address, credentials) {
  return async (queue, type, secondsAgo = 0, version = "2.4.1") => {
    const time = new Date(Date.now() - 1000 * secondsAgo).toISOString();
    const headers = { "x-error-type": type, "x-error-message": "the order was not saved", "x-error-time": time, "app-version": version };
    const body = JSON.stringify({ routing_key: queue, properties: { headers }, payload: "{}", payload_encoding: "string" });
    const answer = await fetch(address, { method: "POST", headers: { authorization: `Basic ${btoa(credentials)}` }, body });
    assert.deepEqual(await answer.json(), { routed: true });
  };
}

/**
 * @param {Page} page
 * @param {RegExp} text
 */
const causeLine = (page, text) => page.locator(".causes li", { hasText: text });

/**
 * @param {Page} page
 * @param {Fail} fail
 */
async function overviewShowsNewCause(page, fail) {
  await causeLine(page, /AttributeError/).locator(".recent").waitFor();
  await causeLine(page, /OperationalError.*Last seen\d+ min ago.*Replay…/).waitFor();
  await fail(DLQ, "ValueError");
  await causeLine(page, /ValueError.*new/).waitFor(PROMISED);
  await page.locator(".dlq:first-child", { hasText: /^orders.*\+\d+\/min.*live/ }).waitFor();
  await page.locator(".dlq", { hasText: /emails\.dead.*No pipeline/ }).getByText("Next step").click();
  await see(page, /redrive inspect --broker .* --queue=emails\.dead/);
  await check(page, "live-overview");
}

/**
 * @param {Page} page
 * @param {Fail} fail
 */
async function pagesFollowTheQueue(page, fail) {
  await link(page, /^orders$/).click();
  await see(page, /Failed recently: AttributeError/);
  await fail(DLQ, "LookupError");
  await page.getByRole("row", { name: /LookupError new/ }).waitFor();
  assert.doesNotMatch(await page.innerText("main"), /out of date/);
  assert.match(await page.innerText(".button.primary"), /^Replay \d+ messages…$/);
  await see(page, "The replay tests every cause");
  assert.deepEqual(await page.locator("#state .badge").allInnerTexts(), ["Failing"]);
  assert.deepEqual(await page.locator(".queue.alarm a").allInnerTexts(), [DLQ]);
  await page.setViewportSize({ width: 360, height: 740 });
  const bottom = await page.evaluate(() => document.querySelector("#causes tbody tr")?.getBoundingClientRect().bottom);
  assert.ok(Number(bottom) < 740, "a phone shows the first cause without scrolling");
  await check(page, "live-pipeline");

  await link(page, /^AttributeError$/).click();
  await link(page, "2.4.0").waitFor();
  assert.deepEqual(await page.locator("#headers td.id").allInnerTexts(), ["2.4.0", "2.4.1"]);
  await check(page, "live-cause");
  await link(page, /^Replay \d+ messages…/).click();
  await page.locator("form .still-failing").waitFor();
  await check(page, "live-form");
}

/**
 * @param {Page} page
 * @param {Fail} fail
 */
async function formNamesLaterMessages(page, fail) {
  await link(page, /^orders$/).click();
  await link(page, /^LookupError$/).click();
  const oldForm = await link(page, "Replay 1 message…").getAttribute("href");
  await fail(DLQ, "LookupError");
  await link(page, "Replay 2 messages…").waitFor();
  await page.goto(new URL(String(oldForm), page.url()).href);
  await see(page, "This form leaves out 1 matching message");
  await check(page, "live-later-messages");
  await link(page, "Start again with all of them").click();
  await see(page, "2 messages, read");
  assert.equal(await page.locator(".later-messages").count(), 0);
}

/**
 * Two other tabs keep following the queue.
 * @param {Page} page
 */
async function replayGetsTheLock(page) {
  await link(page, /^orders$/).click();
  await see(page, "messages read");
  for (const address of [page.url(), new URL(page.url()).origin]) await (await page.context().newPage()).goto(address);
  await page.getByRole("row", { name: /OperationalError/ }).getByRole("link", { name: "Replay…" }).click();
  await page.getByLabel("Justification").fill("the database is back");
  assert.equal(await page.locator(".still-failing").count(), 0);
  await button(page, "Make the plan").click();
  await button(page, "Start").click();
  await page.locator(".badge", { hasText: /^Completed$/ }).waitFor();
  await page.context().close();
}

/**
 * @param {Page} page
 * @param {Fail} fail
 */
async function brokerOverviewShowsNewCause(page, fail) {
  await page.locator(".dlq", { hasText: "emails.dead" }).getByText("Read its causes").click();
  await see(page, "20 messages read");
  await link(page, "Redrive").click();
  await causeLine(page, /SmtpError.*Last seen\d+ min ago/).waitFor();
  await fail("emails.dead", "TemplateError");
  await causeLine(page, /TemplateError.*new/).waitFor(PROMISED);
  await check(page, "live-broker");
}

/**
 * @param {string} address
 * @param {string} brokerAddress
 * @param {string} publishAddress
 * @param {string} credentials
 */
export async function live(address, brokerAddress, publishAddress, credentials) {
  const fail = publisher(publishAddress, credentials);
  for (let number = 0; number < 20; number++) {
    await fail(DLQ, "OperationalError", 900 - 5 * number);
    await fail(DLQ, "AttributeError", 600 - 30 * number, number < 3 ? "2.4.0" : "2.4.1");
    await fail("emails.dead", "SmtpError", 3600);
  }
  await fail(`${DLQ}.parking`, "ValueError", 3600);
  const stop = new AbortController();
  const fault = (async () => {
    for (; !stop.signal.aborted; await sleep(1000)) await fail(DLQ, "AttributeError");
  })();
  try {
    const page = await open(address);
    await overviewShowsNewCause(page, fail);
    await pagesFollowTheQueue(page, fail);
    await formNamesLaterMessages(page, fail);
    await replayGetsTheLock(page);
    await brokerOverviewShowsNewCause(await open(brokerAddress), fail);
  } finally {
    stop.abort();
    await fault;
  }
}
