// Evaluates a dashboard with the transformations, overrides, units and thresholds of @grafana/data.
// Variables, query steps, data frames, annotations and panel defaults belong to Grafana's server and
// plugins, which are not libraries. This file models them.
//
// A view is {from, to, width, variables, api}. Times are Unix times, and api(path, form) queries Prometheus.
const grafana = require('@grafana/data');
const { lastValueFrom } = require('rxjs');

const theme = grafana.createTheme({ colors: { mode: 'dark' } });
const SCRAPE_INTERVAL = 15;
const STANDARD_OPTIONS = ['displayName', 'noValue', 'unit', 'min', 'max', 'decimals', 'mappings', 'links', 'color', 'thresholds'];
const CUSTOM_OPTIONS = ['align', 'cellOptions', 'drawStyle', 'hideFrom', 'inspect', 'lineInterpolation', 'lineStyle', 'lineWidth',
  'pointSize', 'scaleDistribution', 'showPoints', 'width'];

const option = (id) => ({
  id, path: id, name: id, process: grafana.identityOverrideProcessor, shouldApply: (field) => field.type !== 'time',
});
grafana.standardEditorsRegistry.setInit(() => []);
grafana.standardFieldConfigEditorRegistry.setInit(() => STANDARD_OPTIONS.map(option));
grafana.standardTransformersRegistry.setInit(() =>
  [...new Set(Object.values(grafana.standardTransformers))].map((transformation) => ({ ...transformation, transformation })));

function pluginOf({ type }) {
  const steps = [{ value: -Infinity, color: 'green' }, { value: 80, color: 'red' }];
  return new grafana.PanelPlugin(null).useFieldConfig({
    standardOptions: {
      color: { defaultValue: { mode: ['timeseries', 'barchart'].includes(type) ? 'palette-classic' : 'thresholds' } },
      thresholds: { defaultValue: { mode: 'absolute', steps } },
    },
    useCustomConfig: (builder) => CUSTOM_OPTIONS.forEach((id) => builder.addCustomEditor(option(id))),
  });
}

function timeRange({ from, to }) {
  const raw = { from: grafana.dateTime(from * 1000), to: grafana.dateTime(to * 1000) };
  return { ...raw, raw };
}

const legend = (format, labels) => format.replace(/\{\{(\w+)\}\}/g, (_, name) => labels[name] ?? '');
const interpolate = (text, variables) => text.replace(/\$(\w+)/g, (_, name) => {
  if (!(name in variables)) throw new Error(`unknown variable $${name}`);
  return variables[name];
});

async function runQuery(view, { expr, instant }, pixels, minInterval) {
  const step = grafana.rangeUtil.calculateInterval(timeRange(view), pixels, minInterval).intervalMs / 1000;
  const query = interpolate(expr, {
    ...view.variables,
    __interval: `${step}s`,
    __range: `${view.to - view.from}s`,
    __rate_interval: `${Math.max(step + SCRAPE_INTERVAL, 4 * SCRAPE_INTERVAL)}s`,
  });
  const [start, end] = [view.from, view.to].map((time) => time - (time % step));
  const { result } = await (instant ? view.api('query', { query, time: view.to }) : view.api('query_range', { query, start, end, step }));
  return result.map(({ metric, value, values = [value] }) => ({
    labels: metric,
    interval: step * 1000,
    times: values.map((sample) => sample[0] * 1000),
    values: values.map((sample) => Number(sample[1])),
  }));
}

function toFrames({ refId, format, legendFormat }, series, isOnlyQuery) {
  const frame = (...fields) => grafana.createDataFrame({ refId, fields });
  if (format !== 'table') {
    return series.map(({ labels, interval, times, values }) => frame(
      { name: 'Time', type: 'time', values: times, config: { interval } },
      { name: 'Value', type: 'number', labels, values, config: { displayNameFromDS: legend(legendFormat, labels) } },
    ));
  }
  const names = [...new Set(series.flatMap(({ labels }) => Object.keys(labels)))].sort();
  return [frame(
    { name: 'Time', type: 'time', values: series.map(({ times }) => times[0]) },
    ...names.map((name) => ({ name, type: 'string', values: series.map(({ labels }) => labels[name] ?? '') })),
    { name: isOnlyQuery ? 'Value' : `Value #${refId}`, type: 'number', values: series.map(({ values }) => values[0]) },
  )];
}

// Replaces the variables of a data link that depend on the row.
function replaceVariables(text, scope) {
  const { frame, field, rowIndex } = scope?.__dataContext?.value ?? {};
  return text
    .replace('${__value.raw}', () => field.values[rowIndex])
    .replace('${__value.raw:percentencode}', () => encodeURIComponent(field.values[rowIndex]))
    .replace(/\$\{__data\.fields\.(\w+)\}/, (_, name) => frame.fields.find((other) => other.name === name).values[rowIndex]);
}

async function evaluatePanel(view, panel) {
  const pixels = (view.width * panel.gridPos.w) / 24;
  const responses = await Promise.all(panel.targets.map(async (target) =>
    toFrames(target, await runQuery(view, target, pixels, panel.interval), panel.targets.length === 1)));
  const data = await lastValueFrom(grafana.transformDataFrame(panel.transformations ?? [], responses.flat()));
  const plugin = pluginOf(panel);
  const { fieldConfig } = grafana.getPanelOptionsWithDefaults({ plugin, currentOptions: {}, currentFieldConfig: panel.fieldConfig });
  const context = { fieldConfig, fieldConfigRegistry: plugin.fieldConfigRegistry, replaceVariables, theme, timeZone: 'utc' };
  const frames = grafana.applyFieldOverrides({ ...context, data }).filter((frame) => frame.length);
  const tiles = panel.type === 'stat' && grafana.getFieldDisplayValues({ ...context, data: frames, reduceOptions: panel.options.reduceOptions });
  return { panel, frames, tiles };
}

// Selects the values of a first visit for the variables that the view does not set.
async function selectVariables(view, dashboard) {
  for (const { name, query, allValue } of dashboard.templating.list.filter(({ type }) => type === 'query')) {
    const [, selector, label] = query.query.match(/^label_values\((.+), (\w+)\)$/);
    const series = await view.api('series', { 'match[]': interpolate(selector, view.variables), start: view.from, end: view.to });
    view.variables[name] ??= allValue ?? series.map((labels) => labels[label]).sort()[0] ?? '';
  }
}

async function evaluateAnnotation(view, annotation) {
  return (await runQuery(view, annotation, view.width, annotation.step)).flatMap(({ labels, times, values }) =>
    [...new Set(annotation.useValueForTime ? values : times)].map((time) =>
      ({ time, text: legend(annotation.textFormat, labels), color: annotation.iconColor })));
}

async function evaluate(view, dashboard) {
  await selectVariables(view, dashboard);
  const panels = await Promise.all(dashboard.panels.filter(({ targets }) => targets).map((panel) => evaluatePanel(view, panel)));
  const annotations = await Promise.all(dashboard.annotations.list.filter(({ expr }) => expr).map((each) => evaluateAnnotation(view, each)));
  return { panels, annotations: annotations.flat() };
}

module.exports = { evaluate, grafana, theme, timeRange };
