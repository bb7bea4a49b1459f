// Restores an export of three messages with and without a cluster. The pipeline still has two of them.
// tests/cluster/console/restore.rs checks the queues.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { gzipSync } from "node:zlib";

import { button, check, link, open, see } from "./browser.mjs";

const visit = (page, path) => page.goto(new URL(path, page.url()).href);
const post = (page, path) => page.evaluate(async (address) => (await fetch(address, { method: "POST" })).status, path);

async function upload(page, content) {
  await page.getByLabel("Export file").setInputFiles({ name: "export.jsonl", mimeType: "text/plain", buffer: Buffer.from(content) });
  await button(page, "Check the file").click();
}

async function unusableFilesAreRefused(page, text) {
  for (const [content, reason] of [
    ["", "has no message"],
    [text.split("\n")[0], "export is incomplete"],
    [text.replace("order", "other"), "differs from its fingerprint"],
  ]) {
    await upload(page, content);
    await see(page, reason);
  }
  await check(page, "restore-form");
  await upload(page, " ".repeat(17 << 20));
  await see(page, "larger than 16 MiB");
  await page.goto(page.url());
}

async function restoreOnce(page, text) {
  const form = page.url();
  await page.getByLabel("Why?").fill("a real order");
  await upload(page, gzipSync(text));
  await see(page, "a real order");
  await button(page, "Restore 3 messages").waitFor();
  await check(page, "restore-check");
  const fromOtherPage = await page.request.post(page.url(), { headers: { origin: "null" } });
  assert.equal(fromOtherPage.status(), 403);
  await Promise.all([post(page, page.url()), post(page, page.url())]);
  await see(page, /^1 of 3 messages restored \(2 already among/);
  await post(page, page.url());
  await check(page, "restore-result");
  await link(page, "Back to orders").click();
  await see(page, "3 messages read");

  await page.goto(form);
  await upload(page, text);
  await button(page, "Cancel").click();
  await see(page, "No message was restored");
  await post(page, page.url());
}

async function restoreWithoutCluster(address, vhost, text) {
  const page = await open(address, { javaScriptEnabled: false });
  for (const [queue, result] of [["copy", /^3 of 3 messages restored/], ["small", /may not fit.*No message was restored/]]) {
    await visit(page, `/queues/${vhost}/${queue}`);
    await link(page, "Restore an export…").click();
    await upload(page, Buffer.from(`\ufeff${text}`, "utf16le"));
    await button(page, "Restore 3 messages").click();
    await see(page, result);
  }
}

export async function restore(requester, viewer, writing, reading, vhost, exportFile) {
  const page = await open(requester);
  await link(page, /^orders$/).click();
  await see(page, "2 messages read");
  const [download] = await Promise.all([page.waitForEvent("download"), link(page, /^Export$/).click()]);
  assert.equal((await readFile(await download.path(), "utf8")).trim().split("\n").length, 2);
  const text = await readFile(exportFile, "utf8");
  await link(page, "Restore an export…").click();
  await see(page, "Up to 16 MiB");
  assert.equal(await post(await open(viewer), new URL(page.url()).pathname), 403);
  assert.equal(await post(await open(reading), `/queues/${vhost}/copy/restore`), 409);
  await unusableFilesAreRefused(page, text);
  await restoreOnce(page, text);
  await restoreWithoutCluster(writing, vhost, text);
}

// The test cuts the connection to the broker, and compares the queue with the numbers in the report.
export async function interruptedRestore(address, vhost, exportFile, reportFile) {
  const page = await open(address);
  await visit(page, `/queues/${vhost}/copy/restore`);
  await upload(page, await readFile(exportFile));
  await button(page, "Restore 5,000 messages").click();
  await see(page, /^Stopped$/);
  await see(page, "run redrive restore");
  await check(page, "restore-stopped");
  const text = await page.innerText("#restore");
  const [, restored, fromLine] = text.match(/(\d+) of 5000 messages restored\. To continue, use --from-line (\d+)\./);
  const [, first, last = first] = text.match(/Lines? (\d+)(?: to (\d+))? may have arrived/) ?? [];
  const inDoubt = first ? Number(last) - Number(first) + 1 : 0;
  await writeFile(reportFile, JSON.stringify({ restored: Number(restored), inDoubt, fromLine }));
}
