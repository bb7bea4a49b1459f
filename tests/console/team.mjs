// An incident in the team console, from an alert's link. tests/alone/e2e/team_console.rs installs the chart.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";

import { button, check, link, open, see } from "./browser.mjs";

const ERROR = "ledger is silent";
const NOTE = "The ledger has failed over. <b>Replay</b> when it is back.";

/** Clicks a link on another site, as in a chat. The browser then applies the cookies' SameSite rules. */
async function follow(page, address) {
  await page.goto("about:blank");
  await page.setContent(`<a href="${address}">Open</a>`);
  await link(page, "Open").click();
}

async function signIn(address, name, group) {
  const page = await open("about:blank", { ignoreHTTPSErrors: true });
  await follow(page, address);
  await page.getByLabel("Name").fill(name);
  await page.getByLabel("Groups").fill(group);
  await button(page, "Sign in").click();
  await see(page, `${name}@example.com`);
  assert.equal(page.url(), address);
  return page;
}

/** Returns the links that the user would hand over, each with a text of its page. */
async function investigate(page) {
  const cause = page.url();
  await see(page, "5 messages read");
  await see(page, ERROR);
  await link(page, "Add a note").click();
  await page.getByRole("textbox", { name: /^Owner/ }).fill("Ann");
  await page.getByRole("textbox", { name: /^Note/ }).fill(NOTE);
  await button(page, "Save").click();
  await see(page, "5 messages read");
  await check(page, "team-cause");
  await link(page, "Open this message").click();
  await see(page, '"customer": "Globex"');
  const message = page.url();
  await link(page, /^orders$/).click();
  await page.getByRole("searchbox").fill(ERROR);
  await button(page, "Search").click();
  await see(page, "Replay 3 messages…");
  return new Map([[message, '"customer": "Globex"'], [page.url(), "Replay 3 messages…"], [cause, NOTE]]);
}

/** Sends the form despite its disabled button. */
const forceApproval = (page) =>
  button(page, /^Approve this plan/).evaluate(async ({ form }) => {
    const body = new URLSearchParams(new FormData(form));
    const answer = await fetch(`${location.pathname}/approve`, { method: "POST", body });
    return { ok: answer.ok, text: await answer.text() };
  });

async function requestReplay(page) {
  await link(page, "Replay 3 messages…").click();
  await page.getByLabel("Justification").fill("the ledger is back");
  await button(page, "Make the plan").click();
  await see(page, "can't approve it");
  await button(page, "Submit for approval").click();
  await button(page, "Pause").waitFor();
  assert.ok(await button(page, /^Approve this plan/).isDisabled());
  const answer = await forceApproval(page);
  assert.ok(!answer.ok && answer.text.includes("can't approve it"), answer.text);
  return page.url();
}

/** The console has a scan of the queue at this point. */
async function assertOtherTeamSeesNothing(addresses) {
  const page = await signIn(addresses[0], "eve", "billing");
  const contents = /Timeout|Globex|ledger |ann@example/;
  for (const address of addresses) {
    assert.equal((await page.goto(address)).status(), 403, address);
    assert.doesNotMatch(await page.content(), contents, address);
  }
  for (const path of ["/history", "/"]) {
    await page.goto(new URL(path, page.url()).href);
    await see(page, "eve@example.com");
    assert.doesNotMatch(await page.innerText("body"), /orders/, path);
  }
  await page.close();
}

export async function team(alertLink, namespace) {
  const rollout = (...words) => promisify(execFile)("kubectl", ["rollout", ...words, "deployment/redrive-console", "-n", namespace]);
  await rollout("status");
  const requester = await signIn(alertLink, "ann", "oncall");
  const links = await investigate(requester);

  // The new pod has neither the session nor the scan. The provider still knows the user.
  await rollout("restart");
  await rollout("status");
  for (const [address, text] of links) {
    await follow(requester, address);
    await see(requester, text);
    assert.equal(requester.url(), address);
  }

  const replay = await requestReplay(requester);
  await assertOtherTeamSeesNothing([...links.keys(), replay]);

  // This user may inspect messages, but not read their bodies.
  const approver = await signIn(alertLink, "ben", "leads");
  await see(approver, NOTE);
  await link(approver, "Open this message").click();
  await see(approver, /body is hidden.*read-bodies/);
  assert.doesNotMatch(await approver.content(), /Globex/);
  await follow(approver, replay);
  await see(approver, "3 of 5 messages");
  await button(approver, /^Approve this plan/).click();
  await requester.locator(".badge", { hasText: /^Completed$/ }).waitFor();
  await see(requester, "ben@example.com");
}
