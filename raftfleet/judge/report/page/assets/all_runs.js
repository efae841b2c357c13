"use strict";
// Draws the slowest failover of each run against the date of the run.
(() => {
  const all = JSON.parse(document.getElementById("runs").textContent);
  const svg = d3.select("#history");
  const filters = ["cluster", "what"].map((id) => document.getElementById(id));
  const selected = (run) => filters.every(({ id, value }) => !value || run[id] === value);
  const HEIGHT = 260, LEFT = 48, BELOW = 24, TOP = 10;
  const dateTick = (date) => d3.utcFormat(d3.utcDay(date) < date ? "%H:%M" : "%-d %b")(date);

  function draw() {
    const width = svg.node().parentElement.clientWidth - 34;
    const runs = all.filter((run) => run.failover && selected(run));
    const dates = runs.map((run) => new Date(run.began * 1000));
    const [first, last] = dates.length ? d3.extent(dates) : [new Date(), new Date()];
    const around = Math.max(300e3, (last - first) * 0.03);
    const x = d3.scaleUtc([new Date(+first - around), new Date(+last + around)], [LEFT, width]);
    const longest = d3.max(runs, ({ failover: [lo, hi] }) => hi ?? lo) || 1;
    const y = d3.scaleLinear([0, longest * 1.05], [HEIGHT - BELOW, TOP]).nice();
    svg.attr("viewBox", `0 0 ${width} ${HEIGHT}`).attr("width", width).attr("height", HEIGHT);
    svg.selectAll("g").remove();
    svg.append("g").attr("transform", `translate(0,${HEIGHT - BELOW})`)
      .call(d3.axisBottom(x).ticks(width / 110).tickFormat(dateTick));
    svg.append("g").attr("transform", `translate(${LEFT},0)`)
      .call(d3.axisLeft(y).ticks(5).tickFormat((value) => `${value} s`).tickSize(LEFT - width));
    const marks = svg.append("g").selectAll("a").data(runs).join("a")
      .attr("href", (run) => run.page ? run.page.split("/").map(encodeURIComponent).join("/") : null)
      .attr("class", (run) => run.verdict).attr("opacity", (run) => run.simulated ? 0.35 : null);
    marks.append("rect")
      .attr("x", (run) => x(run.began * 1000) - 4).attr("width", 8).attr("rx", 2)
      .attr("y", ({ failover: [lo, hi] }) => y(hi ?? longest) - 3)
      .attr("height", ({ failover: [lo, hi] }) => y(lo) - y(hi ?? longest) + 6);
    marks.append("title").text(({ name, failover: [lo, hi], group, simulated }) =>
      `${name}${simulated ? " (simulated)" : ""}: ${hi === null ? `more than ${lo.toFixed(2)}` : `${lo.toFixed(2)}–${hi.toFixed(2)}`} s, ${group}`);
    for (const row of document.querySelectorAll("tr[data-what]")) {
      row.hidden = !selected(row.dataset);
    }
  }

  for (const filter of filters) {
    const values = new Set(all.map((run) => run[filter.id]).filter(Boolean));
    for (const value of values) filter.add(new Option(value, value));
    filter.addEventListener("change", draw);
  }
  new ResizeObserver(draw).observe(svg.node().parentElement);
})();
