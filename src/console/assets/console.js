// Live updates and keys. Every page works without this script.

const FOCUSABLE = "a, button, input, select, summary, textarea";

/** The HTML that the server has last sent for each live element, by id. */
const received = new Map([...document.querySelectorAll("[data-live]")].map((live) => [live.id, live.innerHTML]));

/** The state of each checkbox, by key. A row can be missing for some updates while the queue is read again. */
const checked = new Map();

/**
 * The controls, by a key that survives an update. Equal controls, such as the checkboxes of equal messages, are numbered.
 * @param {Element} live
 * @returns {Map<string, Element>}
 */
function keyed(live) {
  const counts = new Map();
  return new Map([...live.querySelectorAll(FOCUSABLE)].map((element) => {
    // The scan in a link and the count in its text change with each read.
    const address = element.getAttribute("href")?.replaceAll(/\b(?:scan|at)=[^&]*/g, "");
    const name = [element.getAttribute("value") ?? element.getAttribute("data-key"), address ?? element.textContent].join();
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return [`${name} ${counts.get(name)}`, element];
  }));
}

/**
 * Replaces the content of a live element, and keeps the focus, checked rows and open details.
 * @param {Element} live
 * @param {Element} fresh
 */
function replace(live, fresh) {
  const before = keyed(live);
  const focused = document.activeElement;
  for (const [key, old] of before) if (old instanceof HTMLInputElement) checked.set(key, old.checked);
  received.set(live.id, fresh.innerHTML);
  live.replaceChildren(...fresh.childNodes);
  for (const [key, element] of keyed(live)) {
    const old = before.get(key);
    if (element instanceof HTMLInputElement) element.checked = checked.get(key) ?? element.checked;
    if (old && element.matches("summary")) element.parentElement?.toggleAttribute("open", old.matches("[open] > *"));
    if (element instanceof HTMLElement && old === focused) element.focus({ preventScroll: true });
  }
}

/**
 * Whether an update would take a checked row off the page. Disabled buttons still need their update.
 * @param {Element} live
 * @param {Element} fresh
 */
function losesCheckedRow(live, fresh) {
  const remaining = keyed(fresh);
  const isLost = [...keyed(live)].some(([key, element]) => element.matches(".check :checked") && !remaining.has(key));
  return isLost && !live.querySelector("button[value=Replay]:disabled");
}

async function update() {
  const response = await fetch(location.href, { headers: { "Redrive-Update": "true" } });
  if (response.status === 401) {
    document.body.dataset.refresh = "0";
    document.getElementById("stale")?.replaceChildren("This page is out of date, because your session has ended. Reload it to continue.");
  }
  if (!response.ok) throw new Error(response.statusText);
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  for (const live of document.querySelectorAll("[data-live]")) {
    const fresh = page.getElementById(live.id);
    const selection = getSelection();
    const isInUse = live.matches(":active") || (!selection?.isCollapsed && live.contains(selection?.anchorNode ?? null));
    if (fresh && fresh.innerHTML !== received.get(live.id) && !isInUse && !losesCheckedRow(live, fresh)) replace(live, fresh);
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
  r: () => {
    const replay = document.querySelector("#messages:has(:checked) button[value=Replay]") ?? document.querySelector("a.replay");
    if (replay instanceof HTMLElement) replay.click();
  },
};

document.addEventListener("keydown", (event) => {
  const isTyping = event.target instanceof Element && event.target.matches("input:not([type=checkbox]), select, textarea");
  const action = keys[event.key];
  if (!action || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  action();
});
document.getElementById("keys")?.removeAttribute("hidden");
void updateUntilFinal();
