"use strict";
// Draws each timing of the history against the date, and fills the table of all runs on demand.
(() => {
  const data = JSON.parse(document.getElementById("data").textContent);
  const runs = data.runs.map(([started, cluster, drill, verdict, link]) =>
    ({ at: started * 1000, cluster, drill, verdict, link, points: [] }));
  // A duration is drawn at its upper bound, with a bar to its lower bound.
  const plots = data.plots.map(({ name, points, changes }) => ({
    points: points.map(([run, lo, hi, limit, node]) => ({ run: runs[run], name, lo, hi, seconds: hi, limit, node })),
    changes: changes.map(([at, status, size]) => ({ at: at * 1000, status, size })),
  }));
  for (const point of plots.flatMap((plot) => plot.points)) point.run.points.push(point);
  const periods = d3.rollup(runs, (ofCluster) => d3.extent(ofCluster, (run) => run.at), (run) => run.cluster);

  const HEIGHT = 160, LEFT = 52, RIGHT = 6, TOP = 18, BOTTOM = HEIGHT - 22, REACH = 20;
  const about = d3.select("#about"), utc = d3.utcFormat("%Y-%m-%d %H:%M");
  const dateTick = (date) => d3.utcFormat(d3.utcDay(date) < date ? "%H:%M" : "%-d %b")(date);

  // The bounds are rounded outwards, so that the range still contains the true value.
  function describe({ name, lo, hi, node }) {
    const [scale, unit, format] = hi < 1 ? [1000, "ms", String] : [100, "s", (value) => (value / 100).toFixed(2)];
    const bounds = new Set([Math.floor(lo * scale + 1e-6), Math.ceil(hi * scale - 1e-6)].map(format));
    return `${name} ${[...bounds].join("–")} ${unit}${node ? `, node ${node}` : ""}`;
  }

  function draw(svg) {
    const { points, changes } = plots[svg.node().dataset.plot], width = Math.max(svg.node().clientWidth, 3 * LEFT);
    const [first, last] = periods.get(points[0].run.cluster), margin = Math.max(120e3, (last - first) * 0.025);
    const x = d3.scaleUtc([first - margin, last + margin], [LEFT, width - RIGHT]);
    // A limit far above all measurements would flatten them. The caption still states it.
    const longest = d3.max(points, (point) => point.hi) || 0.001;
    const top = d3.max(points, ({ limit }) => Math.max(longest, limit <= 5 * longest ? limit : 0));
    const y = d3.scaleLinear([0, top * 1.05], [BOTTOM, TOP]);
    svg.attr("viewBox", `0 0 ${width} ${HEIGHT}`).selectAll("*").remove();
    svg.append("g").attr("transform", `translate(0,${BOTTOM})`)
      .call(d3.axisBottom(x).ticks(width / 110).tickFormat(dateTick));
    svg.append("g").attr("transform", `translate(${LEFT},0)`).call(d3.axisLeft(y).ticks(3).tickSize(LEFT + RIGHT - width)
      .tickFormat((value) => top < 1 ? `${+(value * 1000).toFixed(1)} ms` : `${value} s`));

    // One path for all marks of a kind keeps a page with 10,000 runs responsive.
    const path = (name, items, shape) => svg.append("path").attr("class", name).attr("d", items.map(shape).join("") || null);
    drawChanges(svg, changes.filter((change) => change.at >= first), x);
    const steps = points.filter((point, index) => point.limit !== points[index - 1]?.limit);
    path("limit", steps, ({ run, limit }, index) => !limit || limit > top ? "" :
      `M${index ? x(run.at) : LEFT},${y(limit)}H${steps[index + 1] ? x(steps[index + 1].run.at) : width - RIGHT}`);
    path("range", points, ({ run, lo, hi }) => `M${x(run.at)},${y(lo)}V${y(hi)}`);
    for (const verdict of ["pass", "fail"]) {
      path(`dots ${verdict}`, points.filter(({ run }) => run.verdict === verdict), ({ run, seconds }) => `M${x(run.at)},${y(seconds)}h0`);
    }
    const levels = d3.groups(points, ({ run }) => changes.findLastIndex((change) => change.at <= run.at));
    path("median", levels, ([, level]) =>
      `M${x(level[0].run.at)},${y(d3.median(level, (point) => point.seconds))}H${x(level.at(-1).run.at)}`);
    followPointer(svg, points, ({ run, seconds }) => [x(run.at), y(seconds)]);
  }

  function drawChanges(svg, changes, x) {
    let free = Infinity; // the left edge of the previous label; later changes take precedence
    for (const { at, status, size } of [...changes].reverse()) {
      const mark = svg.append("g").attr("class", `change ${status}`), middle = Math.min(x(at), x.range()[1] - 34);
      mark.append("path").attr("d", `M${x(at)},${TOP - 3}V${BOTTOM}`);
      if (status === "open") {
        mark.append("rect").attr("x", x(at)).attr("width", x.range()[1] - x(at)).attr("y", TOP - 3).attr("height", BOTTOM - TOP + 3);
      }
      if (middle + 40 > free) continue;
      mark.append("text").attr("x", middle).attr("y", TOP - 7).text(size);
      free = middle - 40;
    }
  }

  // Moves a link to the nearest dot, so that the dot opens its report like any other link.
  function followPointer(svg, points, position) {
    const link = svg.append("a").attr("display", "none");
    link.append("circle").attr("class", "reach").attr("r", REACH);
    link.append("circle").attr("class", "ring").attr("r", 5);
    const show = (visible) => { link.attr("display", visible ? null : "none"); about.property("hidden", !visible); };
    svg.on("mouseleave", () => show(false)).on("mousemove", (event) => {
      const pointer = d3.pointer(event), distance = (point) => Math.hypot(...position(point).map((value, axis) => value - pointer[axis]));
      const point = d3.least(points, distance), { run, limit } = point;
      show(distance(point) <= REACH);
      link.attr("href", run.link).attr("transform", `translate(${position(point)})`);
      const lines = [`${utc(run.at)} UTC: ${run.verdict}`, describe(point), limit && `limit ${limit} s`, !run.link && "no report available"];
      about.style("left", "0").selectAll("div").data(lines.filter(Boolean)).join("div").text(String);
      const room = document.documentElement.clientWidth - about.node().offsetWidth - 8;
      about.style("left", `${Math.min(event.pageX + 12, room)}px`).style("top", `${event.pageY + 16}px`);
    });
  }

  d3.select("#runs").on("toggle", () => {
    const rows = d3.select("#runs tbody").selectAll("tr").data([...runs].reverse()).enter().append("tr");
    rows.append("td").append("a").attr("href", (run) => run.link).text((run) => utc(run.at));
    rows.append("td").text((run) => `${run.cluster} / ${run.drill}`);
    rows.append("td").attr("class", (run) => run.verdict).text((run) => run.verdict);
    rows.append("td").attr("class", "text").text((run) => run.points.map(describe).join("; "));
  });

  const observer = new ResizeObserver((entries) => entries.forEach(({ target }) => draw(d3.select(target).select("svg"))));
  document.querySelectorAll(".plots figure").forEach((figure) => observer.observe(figure));
})();
