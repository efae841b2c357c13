"use strict";
// Draws the timeline from the JSON in #timeline-data, and handles panning and zooming.
// All marks are drawn in the same way. Their meaning comes from their text and CSS class (`kind`).
(() => {
  const data = JSON.parse(document.getElementById("timeline-data").textContent);
  const box = document.getElementById("timeline");
  const svg = d3.select("#timeline svg");
  const note = document.getElementById("about");
  const filter = document.getElementById("group");
  const unfold = document.getElementById("unfold");

  const LANE = 22, GROUP_ROW = 7, GAP = 4, SECTION = 20, STRIP = 26, AXIS = 38, SHORTEST = 0.002;
  // The vertical extent of a mark as fractions of its row. Kinds that are not listed fill the row.
  const PART = { write: [0.28, 0.72], expected: [0.84, 1], strained: [0.8, 1], term: [0, 0.4],
    attempt: [0.28, 0.72], read: [0, 0.3] };

  const [first, last] = data.whole;
  const whole = [first, Math.max(last, first + 0.1)];
  const margin = Math.max(0.5, (data.drills[1] - data.drills[0]) * 0.03);
  const usual = [
    Math.max(whole[0], data.drills[0] - margin),
    Math.min(whole[1], data.drills[1] + margin),
  ];
  let view = usual, group = "", current = null, width = 0, left = 0;
  let x = d3.scaleLinear(), lanes = [];

  // --- texts ----------------------------------------------------------------------------------

  const number = (value) => value.toFixed(3);
  const between = ([lo, hi]) =>
    hi === null ? `after ${number(lo)} s`
    : number(lo) === number(hi) ? `${number(lo)} s`
    : `${number(lo)}–${number(hi)} s`;
  const clock = (t) => new Date((data.wall + t) * 1000).toISOString().slice(11, 23) + " UTC";
  const timeOfDay = (t, step) => clock(t).slice(0, step >= 1 ? 8 : 12);

  function times(mark) {
    const { start, end } = mark;
    const at = `${between(start)} · ${clock(start[0])}`;
    if (!end) return [`at ${at}`];
    if (end[1] === null) return [`from ${at}`, "still in progress when observation ended"];
    const took = [Math.max(0, end[0] - start[1]), end[1] - start[0]];
    return [`from ${at}`, `to ${between(end)}, duration ${between(took)}`];
  }

  function tick(t, step) {
    const sign = t < 0 ? "−" : "", all = Math.abs(t);
    if (step < 1 || all < 60) return `${sign}${+all.toFixed(4)} s`;
    const hours = Math.floor(all / 3600), minutes = Math.floor(all / 60) % 60;
    const two = (part) => String(part).padStart(2, "0");
    const seconds = two(Math.floor(all % 60));
    return hours ? `${sign}${hours}:${two(minutes)}:${seconds}` : `${sign}${minutes}:${seconds}`;
  }

  const pen = document.createElement("canvas").getContext("2d");
  const widths = new Map();
  function widthOf(text, weight = 400) {
    const key = `${weight} ${text}`;
    if (!widths.has(key)) {
      pen.font = `${weight} 12px ${getComputedStyle(box).fontFamily}`;
      widths.set(key, Math.ceil(pen.measureText(text).width));
    }
    return widths.get(key);
  }

  // Elide the middle of a long name, because names usually differ at their start or end.
  function shorten(name, room) {
    let kept = name.length, short = name;
    while (kept > 2 && widthOf(short) > room) {
      kept -= 1;
      short = `${name.slice(0, Math.ceil(kept / 2))}…${name.slice(-Math.floor(kept / 2))}`;
    }
    return short;
  }

  // Return axis ticks at round times, as many as fit without overlapping.
  function ticks() {
    const [from, to] = view, date = (t) => new Date(t * 1000);
    for (let count = Math.max(2, Math.floor((width - left) / 90)); ; count -= 1) {
      const at = to - from < 120 ? x.ticks(count)
        : d3.utcTicks(date(from), date(to), count).map((moment) => moment / 1000);
      const step = at.length > 1 ? at[1] - at[0] : 1;
      const result = at.map((t) => ({ t, text: tick(t, step), time: timeOfDay(t, step) }));
      const widest = d3.max(result, ({ text, time }) => Math.max(widthOf(text), widthOf(time))) || 0;
      if (count < 2 || x(from + step) - x(from) > 1.5 * widest + 8) return result;
    }
  }

  // --- layout ----------------------------------------------------------------------------------

  const headings = ["whole run", ...data.lanes.flatMap((lane) => [lane.section.toUpperCase(), lane.name])];
  const shown = (mark) => !group || !mark.group || mark.group === group;

  function layOut() {
    width = Math.max(240, box.clientWidth);
    left = Math.min(d3.max(headings, (text) => widthOf(text)) + 12, Math.max(84, Math.round(width * 0.25)));
    x = d3.scaleLinear(view, [left, width - 1]);
    let y = STRIP + AXIS, section = "";
    lanes = [];
    for (const lane of data.lanes) {
      if (group ? lane.group && lane.group !== group : lane.folded && !unfold.checked) continue;
      if (lane.section !== section) {
        y += SECTION;
        section = lane.section;
      }
      const split = lane.by_group && !group;
      const marks = lane.marks.filter((mark) => shown(mark) && !(split && mark.group && !data.main_groups.includes(mark.group)));
      const rows = split ? data.main_groups.length : 1 + d3.max(marks, (mark) => mark.row || 0) || 1;
      const height = split ? Math.max(LANE, rows * GROUP_ROW) : rows * LANE;
      lanes.push({ lane, marks, split, y, height, row: height / rows, section });
      y += height + GAP;
    }
    return charts.layOut(y, SECTION) + 2;
  }

  const partOf = (mark) => PART[mark.kind.split(" ")[0]] || [0, 1];

  function place(track, mark) {
    const [top, bottom] = partOf(mark);
    const row = track.split ? data.main_groups.indexOf(mark.group) : mark.row || 0;
    const all = track.split && !mark.group;
    const y = track.y + (all ? 0 : row * track.row), height = all ? track.height : track.row;
    const air = track.split || all ? 0.5 : 1;
    return { y: y + top * height + air, height: (bottom - top) * height - 2 * air };
  }

  // Return the marks in view. Overlapping marks of one kind that are under 2 pixels wide are merged.
  function visible() {
    const result = [];
    for (const track of lanes) {
      const thin = new Map();
      track.marks.forEach((mark, index) => {
        const [from, sure] = mark.start, end = mark.end || mark.start;
        const until = end[1] === null ? whole[1] : end[1];
        if (until < view[0] || from > view[1]) return;
        const a = Math.max(left, x(from)), b = Math.min(width, x(until));
        const spot = `${mark.kind} ${mark.row || 0} ${mark.group || ""}`;
        const before = thin.get(spot);
        if (b - a < 2) {
          if (before && a - before.a < 2) {
            before.more += 1;
            return;
          }
        }
        const item = { track, mark, a, b, more: 0, key: `${track.lane.section}/${track.lane.name}/${index}` };
        item.solid = mark.end && end[0] > sure ? [x(sure), x(end[0])] : null;
        if (b - a < 2) thin.set(spot, item);
        result.push(item);
      });
    }
    return result;
  }

  // --- drawing ---------------------------------------------------------------------------------

  const strip = svg.append("g").attr("class", "strip");
  const names = svg.append("g").attr("class", "names");
  const axis = svg.append("g").attr("class", "axis");
  svg.append("g").attr("class", "axis").append("text").attr("y", STRIP + 30).text("UTC");
  const grid = svg.append("g").attr("class", "grid");
  const charts = writeCharts(svg, data, () => draw());
  const sections = svg.append("g").attr("class", "sections");
  const plot = svg.append("g").attr("class", "plot");
  const labels = svg.append("g").attr("class", "labels");
  const line = svg.append("line").attr("class", "pointer").attr("visibility", "hidden");
  const brush = d3.brushX().on("brush end", brushed);
  const brushing = svg.append("g").attr("class", "brush");

  function drawFrame() {
    const height = layOut();
    svg.attr("viewBox", `0 0 ${width} ${height}`).attr("width", width).attr("height", height);
    const heads = lanes.filter((track, place) => !place || lanes[place - 1].section !== track.section);
    sections.selectAll("text").data([...heads, ...charts.headings()]).join("text")
      .attr("class", "section").attr("x", 0).attr("y", (track) => track.y - 6)
      .text((track) => track.section);
    names.selectAll("text.name").data(lanes).join("text")
      .attr("class", "name").attr("x", 0).attr("y", (track) => track.y + Math.min(track.height, LANE) / 2 + 4)
      .text((track) => shorten(track.lane.name, left - 8))
      .append("title").text((track) => track.lane.name);
    names.selectAll("rect").data(lanes).join("rect")
      .attr("class", "lane").attr("x", left).attr("width", width - left)
      .attr("y", (track) => track.y).attr("height", (track) => track.height);
    drawStrip();
  }

  function drawStrip() {
    const over = d3.scaleLinear(whole, [left, width - 1]);
    const marks = data.lanes.flatMap((lane) => lane.marks)
      .filter((mark) => shown(mark) && /^(drill|leaderless)/.test(mark.kind));
    const drawn = [];
    for (const mark of marks) {
      const a = over(mark.start[0]), b = over(mark.end[1] ?? whole[1]);
      const before = drawn[drawn.length - 1];
      if (before && before.kind === mark.kind && b < before.b + 1) continue;
      drawn.push({ a, b, kind: mark.kind });
    }
    strip.selectAll("rect").data([{ a: left, b: width, kind: "ground" }, ...drawn]).join("rect")
      .attr("class", (bar) => bar.kind).attr("x", (bar) => bar.a).attr("y", 2)
      .attr("width", (bar) => Math.max(1, bar.b - bar.a)).attr("height", STRIP - 6);
    strip.selectAll("text").data(["whole run"]).join("text")
      .attr("class", "name").attr("x", 0).attr("y", STRIP / 2 + 3).text(String);
    brush.extent([[left, 1], [width - 1, STRIP - 3]]);
    brushing.call(brush);
  }

  // Return a mark's rectangle, plus overlays for its uncertain start and end if they are wide enough.
  function shapes(item) {
    const { mark, key, solid } = item, { y, height } = place(item.track, mark);
    const a = Math.min(item.a, width - 2), b = Math.max(item.b, a + (mark.end ? 2 : 3));
    const look = `mark ${mark.kind}${b - a < 6 ? " thin" : ""}${mark === current ? " current" : ""}`;
    const result = [{ key, item, a, b, y, height, look }];
    if (!solid) return result;
    const [from, to] = solid.map((at) => Math.max(a, Math.min(b, at)));
    if (from - a > 2) result.push({ key: `${key} from`, a, b: from, y, height, look: "unsure" });
    if (b - to > 2) result.push({ key: `${key} to`, a: to, b, y, height, look: "unsure" });
    return result;
  }

  // --- labels ----------------------------------------------------------------------------------

  // Return the parts of the range [from, to] that the ranges in `others` do not cover.
  function free([from, to], others) {
    const result = [];
    for (const [a, b] of d3.sort(others, ([start]) => start)) {
      if (a > from) result.push([from, Math.min(a, to)]);
      from = Math.max(from, b);
    }
    return [...result, [from, to]];
  }

  // Place each label on the visible part of its mark, or else in free space next to the mark. Use the
  // brief label if the full one does not fit. If neither fits, the mark has only its tooltip.
  function placeLabels(items) {
    const result = [];
    const rows = d3.group(items.filter(({ track }) => !track.split), ({ track }) => track, ({ mark }) => mark.row || 0);
    for (const row of [...rows.values()].flatMap((several) => [...several.values()])) {
      const taken = [];
      const under = (several) => several.filter(({ mark }) => partOf(mark)[0] < 0.75) // at the height of labels
        .map(({ a, b }) => [a, Math.max(b, a + 3)]);
      row.forEach((item, index) => {
        const { mark, a, b } = item;
        if (!mark.label) return;
        const onMark = free([a, b], [...under(row.slice(index + 1)), ...taken]);
        const others = under(row.filter((other) => other !== item));
        const beside = free([b, width], [...others, ...taken]).filter(([from]) => from === b);
        for (const [stretches, text] of [
          [onMark, mark.label], [onMark, mark.brief], [beside, mark.label], [beside, mark.brief],
        ]) {
          const needed = text ? widthOf(text, 600) + 8 : Infinity; // some kinds are bold
          const stretch = stretches.find(([from, to]) => to - from >= needed);
          if (!stretch) continue;
          result.push({ item, text, from: stretch[0] });
          taken.push([stretch[0], stretch[0] + needed]);
          return;
        }
      });
    }
    return result;
  }

  function draw() {
    x = d3.scaleLinear(view, [left, width - 1]);
    const at = ticks();
    const bottom = svg.attr("height") - GAP - 2;
    axis.selectAll("text").data([...at, ...at.map(({ t, time }) => ({ t, text: time, below: 14 }))]).join("text")
      .attr("x", ({ t }) => x(t)).attr("y", ({ below = 0 }) => STRIP + 16 + below).text(({ text }) => text)
      .attr("text-anchor", ({ t, text }) =>
        x(t) + widthOf(text) / 2 > width ? "end" : x(t) - widthOf(text) / 2 < left ? "start" : "middle");
    grid.selectAll("line").data(at).join("line")
      .attr("x1", ({ t }) => x(t)).attr("x2", ({ t }) => x(t)).attr("y1", STRIP + AXIS - 3).attr("y2", bottom);
    charts.draw(x);
    const items = visible();
    plot.selectAll("rect").data(items.flatMap(shapes), (shape) => shape.key).join("rect").order()
      .attr("class", (shape) => shape.look)
      .attr("x", (shape) => shape.a).attr("width", (shape) => shape.b - shape.a)
      .attr("y", (shape) => shape.y).attr("height", (shape) => shape.height);
    labels.selectAll("text").data(placeLabels(items), ({ item }) => item.key).join("text")
      .attr("class", ({ item }) => item.mark.kind)
      .attr("x", ({ from }) => from + 5)
      .attr("y", ({ item }) => item.track.y + (item.mark.row || 0) * item.track.row + LANE / 2 + 4)
      .text(({ text }) => text);
  }

  // --- pan and zoom ----------------------------------------------------------------------------

  const zoom = d3.zoom()
    .filter((event) => (event.type === "wheel" ? event.ctrlKey || event.metaKey : !event.button))
    .on("zoom", (event) => {
      if (!event.sourceEvent) return;
      show(event.transform.rescaleX(d3.scaleLinear(whole, [left, width - 1])).domain(), "zoom");
    });

  let moving = false;
  function show(wanted, from = "") {
    const longest = whole[1] - whole[0];
    const length = Math.min(longest, Math.max(SHORTEST, wanted[1] - wanted[0]));
    const begin = Math.min(whole[1] - length, Math.max(whole[0], wanted[0]));
    view = [begin, begin + length];
    const over = d3.scaleLinear(whole, [left, width - 1]);
    moving = true;
    if (from !== "zoom") {
      const scale = longest / length;
      const moved = d3.zoomIdentity.translate(left - scale * over(begin), 0).scale(scale);
      svg.property("__zoom", moved);
    }
    if (from !== "brush") brushing.call(brush.move, view.map(over));
    moving = false;
    hide();
    draw();
    remember();
  }

  function brushed(event) {
    if (moving || !event.sourceEvent) return;
    if (!event.selection) {
      if (event.type === "end") show(whole);
      return;
    }
    const over = d3.scaleLinear(whole, [left, width - 1]);
    show(event.selection.map(over.invert), "brush");
  }

  const move = (part) => show(view.map((t) => t + part * (view[1] - view[0])));
  function scaled(factor) {
    const middle = (view[0] + view[1]) / 2, half = ((view[1] - view[0]) / 2) * factor;
    show([middle - half, middle + half]);
  }

  // --- links: the URL fragment records the current view ----------------------------------------

  let waiting = 0;
  function remember() {
    clearTimeout(waiting);
    waiting = setTimeout(() => history.replaceState(null, "", address()), 150);
  }

  function address() {
    const place = `#t=${view.map((t) => +t.toFixed(4)).join("..")}`;
    return group ? `${place}&group=${encodeURIComponent(group)}` : place;
  }

  function follow() {
    const wanted = new URLSearchParams(location.hash.slice(1));
    const [from, to] = (wanted.get("t") || "").split("..").map(Number);
    if (!(to > from)) return false;
    const named = wanted.get("group") || "";
    group = data.groups.includes(named) ? named : "";
    filter.value = group;
    drawFrame();
    show([from, to]);
    return true;
  }

  // --- tooltips --------------------------------------------------------------------------------

  function showTooltip(mark, more, px, py) {
    const lines = [mark.text, ...times(mark)];
    if (more) lines.push(`and ${more} more here: zoom in`);
    showLines(lines, px, py);
  }

  function showLines(lines, px, py) {
    note.replaceChildren(...lines.map((text) => {
      const row = document.createElement("div");
      row.textContent = text;
      return row;
    }));
    note.hidden = false;
    const room = box.getBoundingClientRect();
    note.style.left = `${Math.max(0, Math.min(px + 14, room.width - note.offsetWidth - 4))}px`;
    note.style.top = `${py + 18}px`;
  }

  function hide() {
    note.hidden = true;
    current = null;
    line.attr("visibility", "hidden");
  }

  svg.on("pointermove click", (event) => { // touch screens have no hover
    const [px, py] = d3.pointer(event, svg.node());
    line.attr("visibility", px > left ? "visible" : "hidden")
      .attr("x1", px).attr("x2", px).attr("y1", STRIP + AXIS - 3).attr("y2", svg.attr("height"));
    const { item } = d3.select(event.target).datum() || {};
    const figures = px > left ? charts.describe(x.invert(px), py) : [];
    if (item) showTooltip(item.mark, item.more, px, py);
    else if (figures.length) showLines(figures, px, py);
    else if (!current) note.hidden = true;
  });
  svg.on("pointerleave", hide);

  function steps() {
    return lanes.filter((track) => track.lane.steps)
      .flatMap((track) => track.marks.map((mark) => ({ track, mark })))
      .filter(({ mark }) => !/^(expected|leader |term)/.test(mark.kind))
      .sort((a, b) => a.mark.start[0] - b.mark.start[0]);
  }

  function step(by) {
    const all = steps();
    if (!all.length) return;
    const now = all.findIndex(({ mark }) => mark === current);
    const next = now >= 0 ? now + by : by > 0 ? 0 : all.length - 1;
    const { track, mark } = all[(next + all.length) % all.length];
    const end = mark.end ? mark.end[1] ?? whole[1] : mark.start[1];
    const length = Math.max(end - mark.start[0], 0.05);
    const small = length < (view[1] - view[0]) / 50;
    if (small || mark.start[0] < view[0] || end > view[1]) {
      show([mark.start[0] - length, end + length]);
    }
    current = mark;
    draw();
    const { y, height } = place(track, mark);
    showTooltip(mark, 0, Math.max(left, x(mark.start[0])), y + height - 14);
  }

  const keys = {
    ArrowLeft: () => move(-0.2), ArrowRight: () => move(0.2),
    "+": () => scaled(0.5), "=": () => scaled(0.5), "-": () => scaled(2), 0: () => show(usual),
    n: () => step(1), p: () => step(-1), Escape: () => { hide(); draw(); },
  };
  box.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || !(event.key in keys)) return;
    event.preventDefault();
    keys[event.key]();
  });
  for (const button of document.querySelectorAll("[data-key]")) {
    button.addEventListener("click", () => keys[button.dataset.key]());
  }
  svg.node().addEventListener("wheel", (event) => {
    if (event.ctrlKey || event.metaKey) return;
    const sideways = event.shiftKey ? event.deltaY || event.deltaX : event.deltaX;
    if (!sideways || (!event.shiftKey && Math.abs(sideways) < Math.abs(event.deltaY))) return;
    event.preventDefault();
    move(sideways / 1000);
  }, { passive: false });

  // --- setup -----------------------------------------------------------------------------------

  for (const name of data.groups) filter.add(new Option(name, name));
  filter.parentElement.hidden = data.groups.length < 2;
  unfold.parentElement.hidden = !data.lanes.some((lane) => lane.folded);
  for (const control of [filter, unfold]) control.addEventListener("change", () => {
    group = filter.value;
    drawFrame();
    show(view);
  });
  function fit() {
    drawFrame();
    const reach = [[left, 0], [width - 1, 0]];
    zoom.extent(reach).translateExtent(reach).scaleExtent([1, (whole[1] - whole[0]) / SHORTEST]);
    show(view);
  }
  svg.call(zoom);
  fit();
  follow();
  window.addEventListener("hashchange", () => {
    if (follow()) box.scrollIntoView({ block: "nearest" });
  });
  new ResizeObserver(() => { if (box.clientWidth !== width) fit(); }).observe(box);
  document.documentElement.dataset.drawn = "yes";
})();
