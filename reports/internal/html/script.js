(() => {
  "use strict";
  // The page is complete without this script. The script adds buttons that copy a command, and the filter.
  // The URL fragment is the id of an element, or has the filter and that id: "#?q=...&verdict=...&at=...".
  for (const button of document.querySelectorAll(".copy")) {
    let timer;
    button.hidden = false;
    button.addEventListener("click", async () => {
      const command = button.previousElementSibling;
      try {
        await navigator.clipboard.writeText(command.textContent);
        button.textContent = "Copied";
      } catch { // the page has no permission, or was not served with HTTPS
        getSelection().selectAllChildren(command);
        button.textContent = "Selected: copy it now";
      }
      clearTimeout(timer);
      timer = setTimeout(() => { button.textContent = "Copy"; }, 2000);
    });
  }

  const form = document.getElementById("filter");
  if (!form) return;
  const shown = document.getElementById("shown");
  const fields = [...form.elements].filter((e) => e.name);
  const entries = [...document.querySelectorAll(".problem, .behavior, .omission")].map((element) => ({
    element,
    text: element.textContent.toLowerCase(),
    // Most URLs have words such as "admission", so only a search for a host or a path looks at them.
    prose: element.textContent.toLowerCase().replace(/https?:\/\/[^\s#]*/g, ""),
    area: element.dataset.area ?? element.parentElement.dataset.area,
    level: element.dataset.level.split(","),
    verdict: element.dataset.verdict.split(","),
  }));
  const areas = [...document.querySelectorAll(".area, .deselected, .reason")];
  const opened = new Map(areas.map((area) => [area, area.open]));
  let filtered = false;

  // apply shows the entries that match the filter.
  function apply() {
    const want = Object.fromEntries(fields.map((f) => [f.name, f.value.trim()]));
    const words = want.q.toLowerCase().split(/\s+/).filter(Boolean);
    const active = fields.some((f) => f.value.trim() !== "");
    const counts = { behavior: 0, problem: 0, omission: 0 };
    for (const entry of entries) {
      const fits = words.every((word) => (/[./]/.test(word) ? entry.text : entry.prose).includes(word)) &&
        (!want.area || entry.area === want.area) &&
        (!want.level || entry.level.includes(want.level)) &&
        (!want.verdict || entry.verdict.includes(want.verdict));
      entry.element.hidden = !fits;
      if (fits) counts[entry.element.classList[0]]++;
    }
    for (const area of areas) {
      area.hidden = active && !area.querySelector(".behavior:not([hidden]), .omission:not([hidden])");
      if (active) area.open = !area.hidden;
      else if (filtered) area.open = opened.get(area);
    }
    // While a filter is active, hide the other sections, so that the matches directly follow the form.
    for (const part of document.querySelectorAll("#details, #areas, #times")) part.hidden = active;
    for (const part of document.querySelectorAll("#problems")) part.hidden = active && !counts.problem;
    for (const part of document.querySelectorAll("#reasons")) part.hidden = active && !counts.omission;
    filtered = active;
    document.getElementById("none").hidden = counts.behavior + counts.problem + counts.omission > 0;
    shown.textContent = active ? `${counts.behavior} ${counts.behavior === 1 ? "behavior matches" : "behaviors match"}` : "";
    if (active) document.querySelector("#problems:not([hidden]), #behaviors").scrollIntoView();
  }

  // fromURL sets the filter from the URL fragment, and shows the element that it names. A link to an element
  // keeps the filter, unless that hides the element.
  function fromURL() {
    const hasFilter = location.hash.startsWith("#?");
    const state = new URLSearchParams(hasFilter ? location.hash.slice(2) : `at=${location.hash.slice(1)}`);
    if (hasFilter) {
      for (const field of fields) field.value = state.get(field.name) ?? "";
      apply();
    }
    const place = document.getElementById(state.get("at"));
    if (!place) return;
    if (place.closest("[hidden]")) {
      for (const field of fields) field.value = "";
      apply();
    }
    for (let part = place.closest("details"); part; part = part.parentElement.closest("details")) part.open = true;
    toURL(place.id);
    place.scrollIntoView();
  }

  function toURL(id = "") {
    const state = new URLSearchParams();
    for (const field of fields) if (field.value.trim()) state.set(field.name, field.value.trim());
    const hasFilter = state.size > 0;
    if (id) state.set("at", id);
    history.replaceState(null, "", hasFilter ? `#?${state}` : `#${id}`);
  }

  form.hidden = false;
  form.addEventListener("submit", (event) => event.preventDefault());
  form.addEventListener("input", () => { toURL(); apply(); });
  form.addEventListener("reset", () => setTimeout(() => { toURL(); apply(); }));
  window.addEventListener("hashchange", fromURL);
  fromURL();
})();
