// Many causes, variants, body traits and a message's link, in a console without a cluster.

import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";

import { check, link, open, see } from "./browser.mjs";

const TRACE_ID = "ab".repeat(16);

/** Headers and bodies. The smallest causes are the newest. */
function deadLetters() {
  const error = (type, text, minutes, more) => {
    const time = new Date(Date.now() - 60_000 * minutes).toISOString();
    return { "x-error-type": type, "x-error-message": text, "x-error-time": time, ...more };
  };
  const frames = "\tat org.springframework.Listener.run(Listener.java:1)\n".repeat(40);
  const wrapped = (inner, minutes) => error("shop.SaveException", "not saved", minutes, {
    "x-error-stack": `shop.SaveException: not saved\n${frames}Caused by: ${inner}\n\tat shop.Stock.reserve(Stock.java:7)\n${frames}`,
    traceparent: `00-${TRACE_ID}-${"c".repeat(16)}-01`,
  });
  return [
    ...[20_000, 50, 40].map((minutes) => [wrapped("java.net.ConnectException: refused", minutes), gzipSync('{"city":"\\u6771"}')]),
    [wrapped("java.sql.SQLException: deadlock", 45), ""],
    ...["alice", "bob", "carol"].map((name) => [error("LookupError", `user ${name} not found`, 30), ""]),
    ...[..."ABCDEFGHIJKLMNOPQRSTU"].map((letter, index) => [error(`Rare${letter}Error`, "failed", 25 - index), ""]),
    ...Array.from({ length: 20 }, (_, id) => [{}, JSON.stringify({ id, currency: id < 6 ? undefined : "EUR" })]),
  ];
}

async function reachAllCauses(page) {
  const names = () => page.locator("#causes a.row").allInnerTexts();
  const first = await names();
  await link(page, "Next causes").click();
  await see(page, "21 to 24 of 24");
  assert.equal(new Set([...first, ...(await names())]).size, 24);
  await link(page, "Newest cause").click();
  await see(page, "1 to 20 of 24");
  assert.equal((await names())[0], "RareUError");
}

async function followMessageLinks(page, queue) {
  await link(page, "Open this message").click();
  await see(page, '"city": "東"');
  await see(page, "compressed with gzip");
  assert.match(await page.innerText(".trace"), /^41 earlier lines\s+Caused by: java.net.ConnectException/);
  assert.equal(await link(page, "Open the trace").getAttribute("href"), `https://traces.example.com/${TRACE_ID}`);
  await page.goto(`${queue}/messages/${"b".repeat(16)}`);
  await see(page, "The last read did not find this message");
}

export async function causes(address, broker, vhost, credentials) {
  const page = await open(address);
  const authorization = `Basic ${Buffer.from(credentials).toString("base64")}`;
  for (const [headers, body] of deadLetters()) {
    const data = { routing_key: "dead", properties: { headers }, payload: Buffer.from(body).toString("base64"), payload_encoding: "base64" };
    assert.ok((await page.request.post(`${broker}/api/exchanges/${vhost}/amq.default/publish`, { headers: { authorization }, data })).ok());
  }
  const queue = new URL(`/queues/${vhost}/dead`, address).href;
  await page.goto(queue);
  for (const text of ["48 messages read", "3 similar causes", "1 earlier, not shown"]) await see(page, text);
  await check(page, "causes");
  await reachAllCauses(page);
  for (const [name, count] of [["LookupError", 3], ["6 lack currency", 6], ["shop.SaveException", 4], ["ConnectException", 3]]) {
    await page.goto(queue);
    await link(page, name).click();
    await see(page, `Replay ${count} messages…`);
  }
  await followMessageLinks(page, queue);
  assert.equal((await page.goto(`${queue}?sort=size`)).status(), 400);
  assert.deepEqual(await page.locator("#identity b").allInnerTexts(), [new URL(broker).host, credentials.split(":")[0]]);
}
