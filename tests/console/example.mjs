// Edits a whole cause by one example. tests/cluster/console/example.rs has the messages.

import assert from "node:assert/strict";

import { button, check, link, open, see } from "./browser.mjs";

export async function example(address) {
  const page = await open(address);
  await link(page, /^orders$/).click();
  await see(page, "6 messages read");
  // The queue has the newest failure first.
  assert.equal(await page.locator("#messages a.row").first().innerText(), "m5");
  await link(page, "SchemaError").click();
  await link(page, /^Edit/).click();
  await see(page, "Body of one example: m1");
  await button(page, "Start again with another example").click();
  await see(page, "Body of one example: m2");

  const body = page.getByRole("textbox", { name: /^Body/ });
  await body.fill((await body.inputValue()).replace("EUT", "EUR").replace("amuont", "amount"));
  await page.getByLabel("Overwrite other values too").check();
  await button(page, "Preview").click();
  await see(page, "The edit applies to 4 of 6 messages");
  await page.getByRole("row", { name: '/currency "USD" "EUR"' }).waitFor();

  // A change after the preview needs another preview.
  await page.getByLabel("Overwrite other values too").uncheck();
  await page.getByLabel("Justification").fill("typos of the producer");
  await button(page, "Make the plan").click();
  await see(page, "The edit applies to 3 of 6 messages");
  await see(page, "/currency has another value: m3");
  await see(page, "the body already has /amount: m4");
  await check(page, "edit-example");
  await page.getByLabel("Justification").press("Enter");
  await button(page, "Start").click();
  await page.locator(".badge", { hasText: /^Completed$/ }).waitFor();
}
