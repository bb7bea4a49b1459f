// Chromium, and the checks that every page must pass. With SCREENSHOTS=DIRECTORY it also saves the pages.

import assert from "node:assert/strict";
import { createRequire } from "node:module";

// Only `require` searches NODE_PATH.
const require = createRequire(import.meta.url);
const axe = require("axe-core");

export const browser = await require("playwright-core").chromium.launch({ executablePath: process.env.CHROMIUM });

/** Dialogs, script errors, violations of the content security policy, and requests to other servers. */
export const incidents = [];

const LOCAL_HOSTS = ["127.0.0.1", "localhost"];
const DESKTOP = { width: 1280, height: 900 };
/** Far beyond what a busy machine needs. */
const TIMEOUT = Number(process.env.BROWSER_TIMEOUT_MS ?? 240_000);

/** A new browser profile that has opened a start address. */
export async function open(address, options = {}) {
  const context = await browser.newContext({ viewport: DESKTOP, ...options });
  context.setDefaultTimeout(TIMEOUT);
  const page = await context.newPage();
  page.on("dialog", (dialog) => incidents.push(`dialog: ${dialog.message()}`) && dialog.dismiss());
  page.on("pageerror", (error) => incidents.push(error.message));
  page.on("console", (line) => line.text().includes("Content Security Policy") && incidents.push(line.text()));
  page.on("request", (request) => LOCAL_HOSTS.includes(new URL(request.url()).hostname) || incidents.push(request.url()));
  await page.goto(address);
  return page;
}

export const see = (page, text) => page.getByText(text).filter({ visible: true }).first().waitFor();
export const link = (page, name) => page.getByRole("link", { name }).first();
export const button = (page, name) => page.getByRole("button", { name, exact: true }).first();

/** No finding of axe-core and no horizontal scrolling: light on a desktop, and dark on a phone. */
export async function check(page, name, { fullPage = false } = {}) {
  await page.waitForLoadState();
  await page.evaluate(axe.source);
  // A hidden page gets no live updates, which would replace the elements under axe-core.
  await page.evaluate(() => void Object.defineProperty(document, "hidden", { value: true, configurable: true }));
  for (const [suffix, colorScheme, viewport] of [["-phone", "dark", { width: 360, height: 740 }], ["", "light", DESKTOP]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(viewport);
    const { violations } = await page.evaluate(() => window.axe.run({ preload: false, resultTypes: ["violations"] }));
    const findings = violations.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
    const path = `${process.env.SCREENSHOTS}/console-${name}${suffix}.png`;
    if (process.env.SCREENSHOTS) await page.screenshot({ path, fullPage });
    assert.deepEqual(findings, [], name + suffix);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), viewport.width, name + suffix);
  }
  await page.evaluate(() => delete document.hidden);
}
