// Notes on causes. tests/cluster/console/notes.rs prepares the pipeline and the users.

import assert from "node:assert/strict";

import { button, check, link, open, see } from "./browser.mjs";

const MARKUP = "</textarea><img src=x onerror=alert(1)>";

async function save(page, owner, text) {
  await page.locator("[name=owner]").fill(owner);
  await page.locator("[name=text]").fill(text);
  await button(page, "Save").click();
}

/** The requests race to create the object, and then to update it. Their causes are not in the queue. */
async function saveInParallel(page) {
  const saved = await page.evaluate(() => Promise.all([..."bcdf"].map(async (letter) => {
    const body = new URLSearchParams({ summary: "OldError", owner: "", text: `fixed in ${letter}`, seen: "" });
    const address = `${window.location.pathname}/causes/${letter.repeat(10)}/note`;
    return (await fetch(address, { method: "POST", body })).status;
  })));
  assert.deepEqual(saved, [200, 200, 200, 200]);
}

/** An old text in a form for the new note would replace that note unseen. */
async function backShowsTheNewNote(page, form) {
  await page.goto(form);
  await page.locator("[name=owner]").fill("an old draft");
  await link(page, "History").click();
  await page.waitForURL("**/history");
  await page.goBack();
  assert.equal(await page.locator("[name=owner]").inputValue(), "bob");
  await link(page, "Cancel").click();
}

export async function notes(writerAddress, viewerAddress) {
  const page = await open(writerAddress);
  await link(page, /^orders$/).click();
  await see(page, "3 messages read");
  await saveInParallel(page);
  await page.locator("#causes a.row").click();
  await link(page, "Add a note").click();
  await button(page, "Save").waitFor();
  const colleague = await page.context().newPage();
  const form = page.url();
  await colleague.goto(form);
  await save(colleague, "ann", "Waiting for the fix");
  await see(colleague, "Owner ann");
  await colleague.close();

  await save(page, "bob", MARKUP);
  await see(page, "the note was changed after you opened the form");
  await see(page, "Waiting for the fix");
  assert.equal(await page.locator("[name=text]").inputValue(), MARKUP);
  await check(page, "note-conflict");
  await button(page, "Save").click();
  await see(page, "Owner bob");
  await backShowsTheNewNote(page, form);

  const viewer = await open(viewerAddress);
  await viewer.goto(new URL(new URL(page.url()).pathname, viewerAddress).href);
  await see(viewer, "To read notes you need");
  assert.doesNotMatch(await viewer.content(), /onerror/);

  await link(page, /^orders$/).click();
  await see(page.locator("#causes"), `Owner bob ${MARKUP}`);
  await link(page.getByRole("row", { name: /Not in the last read.*fixed in c/ }), "Edit").click();
  await button(page, "Remove").click();
  await see(page, "4 of at most 50");
  await check(page, "notes");
}
