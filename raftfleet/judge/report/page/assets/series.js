"use strict";
// Draws the cumulative distribution of a repeated drill's failovers, outages and exits, one mark per run.
(() => {
  const series = JSON.parse(document.getElementById("series").textContent);
  const HEIGHT = 240, LEFT = 48, BELOW = 24, TOP = 14;

  function draw(svg) {
    const what = svg.node().dataset.what;
    const width = Math.max(svg.node().parentElement.clientWidth - 34, 3 * LEFT);
    const runs = series.runs.filter((run) => run[what])
      .sort((a, b) => (a[what][1] ?? Infinity) - (b[what][1] ?? Infinity) || a[what][0] - b[what][0]);
    const limits = series.limits.filter((limit) => limit.what === what);
    const longest = d3.max([...runs.map(({ [what]: [lo, hi] }) => hi ?? lo), ...limits.map((limit) => limit.seconds)]);
    const x = d3.scaleLinear([0, longest * 1.02 || 1], [LEFT, width - 20]).nice();
    const y = d3.scaleLinear([0, 100], [HEIGHT - BELOW, TOP]);
    const end = (seconds) => x(seconds ?? x.domain()[1]);
    svg.attr("viewBox", `0 0 ${width} ${HEIGHT}`).attr("width", width).attr("height", HEIGHT);
    svg.selectAll("*").remove();
    svg.append("g").attr("transform", `translate(0,${HEIGHT - BELOW})`)
      .call(d3.axisBottom(x).ticks(width / 110).tickFormat((value) => `${value} s`));
    svg.append("g").attr("transform", `translate(${LEFT},0)`)
      .call(d3.axisLeft(y).tickValues([0, 25, 50, 75, 100]).tickFormat((value) => `${value} %`).tickSize(LEFT - width));
    const bands = svg.append("g").selectAll("rect")
      .data(series.percentiles[what].filter((percentile) => percentile.known)).join("rect").attr("class", "between")
      .attr("x", (percentile) => x(percentile.between[0])).attr("width", (percentile) => end(percentile.between[1]) - x(percentile.between[0]))
      .attr("y", (percentile) => y(percentile.percent) - 5).attr("height", 10);
    bands.append("title").text((percentile) => `p${percentile.percent}`);
    const marks = svg.append("g").selectAll("a").data(runs).join("a")
      .attr("href", (run) => run.page.split("/").map(encodeURIComponent).join("/"))
      .attr("class", (run) => run.verdict);
    marks.append("rect")
      .attr("x", (run) => x(run[what][0]) - 2).attr("width", (run) => end(run[what][1]) - x(run[what][0]) + 4)
      .attr("y", (_, number) => y(100 * (number + 1) / runs.length) - 2).attr("height", 4).attr("rx", 2);
    marks.append("title").text((run) => run.name);
    svg.append("g").selectAll("line").data(limits).join("line").attr("class", "limit")
      .attr("x1", (limit) => x(limit.seconds)).attr("x2", (limit) => x(limit.seconds))
      .attr("y1", HEIGHT - BELOW).attr("y2", TOP).append("title").text((limit) => limit.source);
  }

  for (const chart of document.querySelectorAll("svg.spread")) {
    new ResizeObserver(() => draw(d3.select(chart))).observe(chart.parentElement);
  }
})();
