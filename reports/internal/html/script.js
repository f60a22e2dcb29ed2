(() => {
  "use strict";
  // The page is complete without this script. The script adds the filter, whose state is in the URL fragment "#?q=...&verdict=...".
  for (const button of document.querySelectorAll(".copy")) {
    if (!navigator.clipboard) break;
    button.hidden = false;
    button.addEventListener("click", async () => {
      await navigator.clipboard.writeText(button.previousElementSibling.textContent);
      button.textContent = "Copied";
    });
  }
  const form = document.getElementById("filter");
  if (!form) return;
  const shown = document.getElementById("shown");
  const fields = [...form.elements].filter((e) => e.name);
  const entries = [...document.querySelectorAll(".problem, .behavior, .omission")].map((element) => ({
    element,
    text: element.textContent.toLowerCase().replace(/https?:\/\/[^\s#]*/g, ""),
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
    const counts = { behavior: [0, 0], problem: [0, 0], omission: [0, 0] };
    for (const entry of entries) {
      const fits = words.every((word) => entry.text.includes(word)) &&
        (!want.area || entry.area === want.area) &&
        (!want.level || entry.level.includes(want.level)) &&
        (!want.verdict || entry.verdict.includes(want.verdict));
      entry.element.hidden = !fits;
      const count = counts[Object.keys(counts).find((name) => entry.element.classList.contains(name))];
      count[0] += fits ? 1 : 0;
      count[1]++;
    }
    for (const area of areas) {
      area.hidden = active && !area.querySelector(".behavior:not([hidden]), .omission:not([hidden])");
      if (active) area.open = !area.hidden;
      else if (filtered) area.open = opened.get(area);
    }
    // While a filter is active, hide the other sections, so that the matches directly follow the form.
    for (const part of document.querySelectorAll("#details, #areas, #times")) part.hidden = active;
    for (const part of document.querySelectorAll("#problems")) part.hidden = active && !counts.problem[0];
    for (const part of document.querySelectorAll("#reasons")) part.hidden = active && !counts.omission[0];
    filtered = active;
    document.getElementById("none").hidden = counts.behavior[0] + counts.problem[0] + counts.omission[0] > 0;
    shown.textContent = active
      ? `${counts.behavior[0]} of ${counts.behavior[1]} behaviors` +
        (counts.problem[1] ? `, ${counts.problem[0]} of ${counts.problem[1]} findings` : "")
      : "";
    if (active) form.scrollIntoView();
  }

  // fromURL sets the filter from the URL fragment. Any other fragment is the id of an element, which it opens.
  function fromURL() {
    if (location.hash.startsWith("#?")) {
      const state = new URLSearchParams(location.hash.slice(2));
      for (const field of fields) field.value = state.get(field.name) ?? "";
      apply();
      return;
    }
    const place = document.getElementById(decodeURIComponent(location.hash.slice(1)));
    if (place?.closest("[hidden]")) {
      for (const field of fields) field.value = "";
      apply();
    }
    if (place?.matches("details")) place.open = true;
    place?.scrollIntoView();
  }

  function toURL() {
    const state = new URLSearchParams();
    for (const field of fields) if (field.value.trim()) state.set(field.name, field.value.trim());
    history.replaceState(null, "", state.size ? `#?${state}` : "#");
  }

  form.hidden = false;
  form.addEventListener("submit", (event) => event.preventDefault());
  form.addEventListener("input", () => { toURL(); apply(); });
  form.addEventListener("reset", () => setTimeout(() => { toURL(); apply(); }));
  window.addEventListener("hashchange", fromURL);
  fromURL();
})();
