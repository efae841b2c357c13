// Draws a dashboard with @grafana/ui. That library has no bar chart and no state timeline, so simple
// substitutes are drawn for them.
import '@fontsource/inter/latin-400.css';
import '@fontsource/inter/latin-500.css';
import React from 'react';
import { flushSync } from 'react-dom';
import { createRoot } from 'react-dom/client';

// esbuild cannot bundle the ES module build of @grafana/ui.
const { BigValue, GlobalStyles, PanelChrome, Table, ThemeContext, TimeSeries } = require('@grafana/ui');
const { evaluate, grafana, theme, timeRange } = require('./panels');

const [GAP, ROW_HEIGHT, MARGIN] = [8, 38, 16];

function Annotations({ config, annotations }) {
  React.useLayoutEffect(() => config.addHook('drawAxes', (plot) => {
    const { ctx, bbox } = plot;
    ctx.save();
    for (const { time, color } of annotations.filter(({ time }) => time >= plot.scales.x.min)) {
      ctx.fillStyle = theme.visualization.getColorByName(color);
      for (let y = 0; y < bbox.height; y += 10) ctx.fillRect(plot.valToPos(time, 'x', true), bbox.top + y, 1, 5);
    }
    ctx.restore();
  }), [config]);
}

function Timeline({ frames, view, width, height }) {
  const lane = height / frames.length;
  const x = (time) => 130 + ((width - 130) * (time / 1000 - view.from)) / (view.to - view.from);
  return (
    <svg {...{ width, height }}>
      {frames.map(({ fields: [time, field] }, index) => (
        <g transform={`translate(0 ${index * lane})`}>
          <text y={lane / 2} fill="currentColor" fontSize="12">{field.config.displayNameFromDS}</text>
          {field.values.map((value, row) => <rect x={x(time.values[row])} width="2" height={lane * 0.8} fill={field.display(value).color} />)}
        </g>
      ))}
    </svg>
  );
}

function Content({ panel, frames, tiles, view, annotations, ...size }) {
  const { fieldConfig, options, type } = panel;
  if (tiles) return <BigValue {...options} {...size} theme={theme} value={{ ...tiles[0].display, title: undefined }} />;
  if (!frames.length) {
    return <div style={{ ...size, display: 'grid', placeItems: 'center', opacity: 0.65 }}>{fieldConfig.defaults.noValue ?? 'No data'}</div>;
  }
  if (['table', 'barchart'].includes(type)) return <Table data={frames[0]} fieldConfig={fieldConfig} {...size} />;
  if (type === 'state-timeline') return <Timeline {...{ frames, view }} {...size} />;
  const graphs = frames.map((frame) =>
    grafana.applyNullInsertThreshold({ frame: { ...frame, fields: frame.fields.filter((field) => field.type !== 'string') } }));
  return (
    <TimeSeries {...size} frames={graphs} timeRange={timeRange(view)} timeZone="utc" legend={options.legend}>
      {(config) => <Annotations {...{ config, annotations }} />}
    </TimeSeries>
  );
}

window.draw = async ({ view, dashboard }) => {
  const { panels, annotations } = await evaluate({ ...view, api: window.queryPrometheus }, dashboard);
  await Promise.all([...document.fonts].map((font) => font.load()));
  const column = (view.width - 2 * MARGIN + GAP) / 24;
  const boxes = dashboard.panels.map((panel) => {
    const { x, y, w, h } = panel.gridPos;
    const result = panels.find((each) => each.panel === panel);
    const padding = ['stat', 'table'].includes(panel.type) ? 'none' : 'md';
    return (
      <div id={panel.title} style={{ position: 'absolute', left: MARGIN + x * column, top: MARGIN + y * ROW_HEIGHT }}>
        {result ? (
          <PanelChrome title={panel.title} width={w * column - GAP} height={h * ROW_HEIGHT - GAP} padding={padding}>
            {(width, height) => <Content {...result} {...{ view, annotations, width, height }} />}
          </PanelChrome>
        ) : <h5 style={{ padding: 6 }}>{panel.collapsed && '› '}{panel.title}</h5>}
      </div>
    );
  });
  const root = createRoot(document.body.appendChild(document.createElement('div')));
  flushSync(() => root.render(<ThemeContext.Provider value={theme}><GlobalStyles />{boxes}</ThemeContext.Provider>));
  return panels.filter(({ panel, frames }) => panel.type === 'timeseries' && frames.length).length;
};
