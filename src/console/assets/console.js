// Live updates and keys. Every page works without this script.

const FOCUSABLE = "a, button, input, select, summary";

/** The HTML that the server has last sent for each live element, by id. */
const received = new Map([...document.querySelectorAll("[data-live]")].map((live) => [live.id, live.innerHTML]));

/**
 * Replaces the content of a live element, and keeps the focus and open details.
 * @param {Element} live
 * @param {Element} fresh
 */
function replace(live, fresh) {
  const focus = [...live.querySelectorAll(FOCUSABLE)].findIndex((element) => element === document.activeElement);
  const label = document.activeElement?.textContent;
  const open = [...live.querySelectorAll("details")].map((details) => details.open);
  received.set(live.id, fresh.innerHTML);
  live.replaceChildren(...fresh.childNodes);
  live.querySelectorAll("details").forEach((details, index) => (details.open = open[index] ?? false));
  const focused = live.querySelectorAll(FOCUSABLE)[focus];
  // Enter must not act on another button than the one that the user has chosen.
  if (focused instanceof HTMLElement && focused.textContent === label) focused.focus({ preventScroll: true });
}

async function update() {
  const response = await fetch(location.href);
  if (!response.ok) throw new Error(response.statusText);
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  for (const live of document.querySelectorAll("[data-live]")) {
    const fresh = page.getElementById(live.id);
    const selection = getSelection();
    const isInUse = live.matches(":active") || (!selection?.isCollapsed && live.contains(selection?.anchorNode ?? null));
    if (fresh && fresh.innerHTML !== received.get(live.id) && !isInUse) replace(live, fresh);
    // An element that was in use needs another update.
    if (fresh && isInUse) page.body.dataset.refresh = "1";
  }
  document.body.dataset.refresh = page.body.dataset.refresh;
}

async function updateUntilFinal() {
  const notice = document.getElementById("stale");
  while (Number(document.body.dataset.refresh) > 0) {
    await new Promise((resolve) => setTimeout(resolve, 1000 * Number(document.body.dataset.refresh)));
    if (document.hidden) continue;
    const isCurrent = await update().then(() => true, () => false);
    notice?.toggleAttribute("hidden", isCurrent);
  }
}

/** @param {number} step */
function focusRow(step) {
  /** @type {HTMLElement[]} */
  const rows = [...document.querySelectorAll("a.row")].filter((row) => row instanceof HTMLElement);
  rows[Math.max(0, rows.findIndex((row) => row === document.activeElement) + step)]?.focus();
}

/** @type {Record<string, (() => void) | undefined>} */
const keys = {
  "/": () => document.getElementById("search")?.focus(),
  j: () => focusRow(1),
  k: () => focusRow(-1),
  r: () => /** @type {HTMLElement | null} */ (document.querySelector("a.replay"))?.click(),
};

document.addEventListener("keydown", (event) => {
  const isTyping = event.target instanceof Element && event.target.matches("input, select");
  const action = keys[event.key];
  if (!action || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  action();
});
document.getElementById("keys")?.removeAttribute("hidden");
void updateUntilFinal();
