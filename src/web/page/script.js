// Keeps the marked regions fresh. After two misses it says that the agent does not answer.
// Everything must work in Safari 15.4.
"use strict";
const EVERY = 5000;
const find = (name) => document.querySelector(name);
let missed = 0;
let seen;

// Nothing moves under a hand: while text is selected, something is typed or a box is ticked.
function rests() {
  const field = document.activeElement;
  const types = field?.matches("input") && field.value !== field.defaultValue;
  return types || !getSelection().isCollapsed || find("main input:checked") !== null;
}

function lose() {
  missed += 1;
  if (missed < 2) return;
  find("#lost").hidden = false;
  document.body.classList.add("lost");
  if (missed === 2) find("#spoken").textContent = find("#lost h1").innerText;
}

function textsIn(region) {
  const walker = document.createTreeWalker(region, NodeFilter.SHOW_TEXT);
  const texts = [];
  while (walker.nextNode()) texts.push(walker.currentNode);
  return texts;
}

// A region's markup, with a dot in place of each text.
function shapeOf(region) {
  const copy = region.cloneNode(true);
  for (const text of textsIn(copy)) text.data = ".";
  return copy.outerHTML;
}

// A screen reader loses its place in an element that is replaced. So times and counts change in place.
function copyTexts(from, to) {
  const fresh = textsIn(from);
  textsIn(to).forEach((text, place) => {
    if (text.data !== fresh[place].data) text.data = fresh[place].data;
  });
}

// Nobody may notice a refresh, so a form and its links keep what was seen when the form first appeared.
function keepSeen(fresh) {
  seen ??= find("[name=seen]")?.value;
  if (!seen) return;
  fresh.querySelector("[name=seen]")?.setAttribute("value", seen);
  for (const link of fresh.querySelectorAll(".says a")) {
    link.setAttribute("href", link.getAttribute("href").replace(/&seen=[^&]*/, `&seen=${seen}`));
  }
}

// Whether the customer whose number is shown has been erased since.
function isErased(fresh) {
  return find("#shown") && find("#story").dataset.wiped !== fresh.querySelector("#story")?.dataset.wiped;
}

// All regions change together: each page has the same ones in every state. One with data-follows does not make a page live.
function refresh(fresh) {
  // A number that was shown stays, until there is something else to say.
  if (find("#shown") && document.title === fresh.title && !isErased(fresh)) return;
  keepSeen(fresh);
  for (const old of document.querySelectorAll("[data-live], [data-follows]")) {
    const now = fresh.getElementById(old.id);
    if (!now || now.innerHTML === old.innerHTML) continue;
    if (shapeOf(now) === shapeOf(old)) {
      copyTexts(now, old);
      continue;
    }

    const focused = document.activeElement;
    const alike = (region) => [...region.querySelectorAll(`[href="${CSS.escape(focused.getAttribute("href"))}"]`)];
    const place = alike(old).indexOf(focused);
    old.replaceWith(now);
    alike(now)[place]?.focus({ preventScroll: true });
  }
  if (document.title !== fresh.title) {
    document.title = fresh.title;
    find("#spoken").textContent = find("main h1").innerText;
  }
}

async function look() {
  if (document.hidden) return;
  const request = new AbortController();
  setTimeout(() => request.abort(), EVERY - 500);

  // Only a failed request is a miss. A function that the browser lacks throws past these handlers.
  const answer = await fetch(location.href, { signal: request.signal }).catch(() => null);
  if (answer?.status === 401) return location.reload();
  const html = answer?.ok ? await answer.text().catch(() => null) : null;
  if (html === null) return lose();

  // A button that is replaced or shown again does not wait a second time. See `early` in style.css.
  document.body.classList.add("refreshed");

  const fresh = new DOMParser().parseFromString(html, "text/html");
  const now = fresh.querySelector("[data-now]").textContent;
  if (missed > 1) {
    find("#lost").hidden = true;
    document.body.classList.remove("lost");
    find("[data-back]").textContent = now;
    find("#back").hidden = false;
    find("#spoken").textContent = find("#back").textContent;
  }
  missed = 0;
  find("[data-now]").textContent = now;
  find("#resting").hidden = !rests();
  if (!rests() || isErased(fresh)) refresh(fresh);
}

// Safari 15 cannot animate pointer-events, so it needs this for the animation `early`. A key's click has no `detail`.
addEventListener("click", (event) => {
  if (event.detail > 0 && event.target.closest("button")?.getAnimations().length > 0) event.preventDefault();
});

// An action on many messages goes on by itself.
find("[data-goes-on]")?.submit();

// A list's form: a column's button writes its placeholder. Another sheet, or another column of consent, has other values.
find(".variables")?.removeAttribute("hidden");
for (const button of document.querySelectorAll("[data-inserts]")) {
  button.addEventListener("click", () => {
    const text = find("[name=text]");
    text.setRangeText(button.textContent, text.selectionStart, text.selectionEnd, "end");
    text.focus();
  });
}
for (const choice of document.querySelectorAll("[data-reloads]")) {
  choice.addEventListener("change", () => find("[name=edit]").click());
}
find("[name=timing][value=at-once]")?.addEventListener("change", ({ target }) => {
  find("#day").value = "";
  target.checked = false;
});

// Ticked values and "Send regardless" exclude each other.
for (const regardless of document.querySelectorAll("fieldset [name=ignored]")) {
  const group = regardless.closest("fieldset");
  group.addEventListener("change", ({ target }) => {
    const others = target === regardless ? group.querySelectorAll("[name=sends]") : [regardless];
    if (target.checked) for (const other of others) other.checked = false;
  });
}

// A list needs its class. The server asks too, and knows the same two signs of advertising.
const classes = find("#class");
if (classes) {
  const advertising = classes.querySelector("[value=advertising]");
  advertising.required = true;

  const notice = classes.querySelector("[value=notice]");
  const text = () => find("[name=text]").value.replace(/\s/g, "");
  const { mark, advertised } = classes.dataset;
  const isAdvertising = () => text().includes(mark) || (text() !== "" && advertised.split(" ").includes(text()));

  // A class that follows from the text or template lasts only until that is changed. A list of advertising has no choice.
  const wasNotice = "wasNotice" in classes.dataset && !advertising.checked;
  if (wasNotice) notice.checked = true;
  let proposed = null;
  if (wasNotice) proposed = notice;
  else if (notice && advertising.checked && (isAdvertising() || text() === "")) proposed = advertising;

  classes.addEventListener("click", ({ target }) => { if (target.name === "class") proposed = null; });
  // The server drops a notice's ticks of consent from an advertisement. Clearing them here lets the person tick anew at once.
  advertising.addEventListener("change", () => {
    for (const note of document.querySelectorAll("[name=ticked_for_notice]")) {
      for (const box of note.closest("fieldset").querySelectorAll("[type=checkbox]")) box.checked = false;
      note.remove();
    }
  });
  for (const field of document.querySelectorAll("[name=text], [name=template]")) {
    field.addEventListener("input", () => {
      if (proposed) proposed.checked = false;
      if (field.name === "text" && isAdvertising() && !classes.querySelector(":checked")) {
        advertising.checked = true;
        proposed = advertising;
      }
    });
  }
}

// The server does not read a file that is too large, and a browser that is still sending it may miss the reason.
find("[data-bytes-max]")?.addEventListener("change", ({ target }) => {
  const { bytesMax, tooLarge } = target.dataset;
  target.setCustomValidity(target.files[0]?.size > Number(bytesMax) ? tooLarge : "");
  target.reportValidity();
});

// A screen that answers a POST cannot be loaded again without a warning, and then lacks what was typed. So its entry in
// the history becomes a GET that holds the form's fields, and Back or a reload posts those. No button is among them, so
// this never confirms. `data-resumes` is "edit" in a form that must be shown again instead of being checked.
const RESUME = "?resume";

function keepFields(form) {
  const fields = [...new FormData(form)].filter(([name, value]) => name !== "token" && typeof value === "string");
  if (form.dataset.resumes === "edit") fields.push(["edit", "1"]);
  try {
    history.replaceState({ fields }, "", location.pathname + RESUME);
  } catch {
    // The file is larger than this browser's history allows.
  }
}

// A form that is submitted while the page loads replaces its entry in the history.
function resume(emptyForm, fields) {
  const form = Object.assign(document.createElement("form"), { method: "post", action: location.pathname, enctype: emptyForm.enctype });
  for (const [name, value] of [["token", emptyForm.elements.token.value], ...fields]) {
    form.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
  }
  find("main").replaceChildren(form);
  form.submit();
}

const markAnswered = () => history.replaceState({ isAnswered: true }, "", location.href);

const step = find("[data-resumes]");
if (step && location.search === RESUME && history.state?.fields) {
  resume(step, history.state.fields);
} else if (step ? step.dataset.resumes === "never" : find("[data-posted]") && !find("[data-goes-on]")) {
  // Back leads to the empty form. The history keeps nothing that was posted, such as an erased customer's number.
  markAnswered();
} else if (step) {
  let typing;
  const keep = () => {
    clearTimeout(typing);
    keepFields(step);
  };
  keep();
  // WebKit shows a page as it was left, but a preview may have been confirmed since.
  addEventListener("pageshow", ({ persisted }) => {
    if (persisted && location.search === RESUME) location.reload();
  });
  step.addEventListener("change", keep);
  step.addEventListener("submit", keep);
  step.addEventListener("input", () => {
    clearTimeout(typing);
    typing = setTimeout(keep, 500);
  });
}

// Back skips an answered question, even if a colleague has made its action possible again. A form that must be filled in
// is no such question. Any other screen is loaded again if the browser shows it as it was left, unless that loses a file.
const wayOut = find("body:not([data-posted]) form.ask:not([data-resumes], [enctype]) > a.button");
const isQuestion = wayOut && !find("form.ask [required]");
if (isQuestion) find("form.ask").addEventListener("submit", markAnswered);
addEventListener("pageshow", ({ persisted }) => {
  if (isQuestion && history.state?.isAnswered) location.replace(wayOut.href);
  else if (persisted && !step && !find("form[enctype]")) location.reload();
});

// The notice of a refused click must not return with Back, after a later click that has worked.
if (new URLSearchParams(location.search).has("outdated")) {
  const address = new URL(location.href);
  address.searchParams.delete("outdated");
  history.replaceState(null, "", address);
  addEventListener("pagehide", () => find(".outdated")?.remove());
}

// A box that confirms something is empty after Back, also in a browser that shows the page as it was left.
addEventListener("pageshow", ({ persisted }) => {
  if (persisted) for (const box of document.querySelectorAll("[type=checkbox][autocomplete=off]")) box.checked = false;
});

// Whoever goes to the last search wants to write another one. A tap first puts the cursor somewhere.
find("#q")?.addEventListener("focus", ({ target }) => setTimeout(() => {
  if (document.activeElement === target && target.value === target.defaultValue) target.select();
}, 100));

if (find("[data-live]")) {
  setInterval(look, EVERY);
  document.addEventListener("visibilitychange", look);
  find("[data-try]").addEventListener("click", look);
}
