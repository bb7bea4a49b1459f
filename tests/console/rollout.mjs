// A bad release, while its orders are retrying and the first are dead letters. tests/alone/e2e/rollout.rs deploys it.

import { check, link, open, see } from "./browser.mjs";

const RELEASE = "after orders:2.4.0 began to run";

/** @param {string} address */
export async function rollout(address) {
  const page = await open(address);
  await see(page, "'currency'");
  await see(page, RELEASE);
  await check(page, "release");

  await link(page, /^orders$/).click();
  await see(page, "First dead letter");
  await page.getByRole("row", { name: /KeyError/ }).getByText(RELEASE).waitFor();
  await page.locator("line.release").first().waitFor({ state: "attached" });
  await check(page, "incident");
}
