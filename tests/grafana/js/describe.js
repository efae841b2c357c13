// Reads one {url, view, dashboard} per line, and prints the content of each panel as one line of JSON.
// A value is printed as "TEXT [COLOUR] <LINK>".

// @grafana/data expects a browser, but react-use fails if it finds an incomplete one.
require('react-use');
Object.assign(globalThis, { window: globalThis, addEventListener() {} });
globalThis.navigator ??= { languages: ['en'], userAgent: '' };
const readline = require('node:readline');
const { evaluate, grafana, theme } = require('./panels');

const COLOURS = { '#7b8087': 'grey' };
for (const name of ['green', 'red', 'orange', 'yellow', 'blue']) COLOURS[theme.visualization.getColorByName(name).toLowerCase()] = name;

function describeValue(display, isColoured, link) {
  const colour = isColoured && COLOURS[display.color?.toLowerCase()];
  return [grafana.formattedValueToString(display), colour && `[${colour}]`, link && `<${link.href}>`].filter(Boolean).join(' ');
}

function describeCell(field, row) {
  const { color, custom } = field.config;
  const isColoured = color?.mode === 'fixed' || custom?.cellOptions?.type.startsWith('color');
  return describeValue(field.display(field.values[row]), isColoured, field.getLinks({ valueRowIndex: row })[0]);
}

// A tile or an empty panel is a text, a table is a list of rows, and a graph maps each series to its [time, value] pairs.
function describePanel({ panel, frames, tiles }) {
  if (tiles) return tiles.map(({ display }) => describeValue(display, true)).join(', ');
  if (!frames.length) return panel.fieldConfig.defaults.noValue ?? 'No data';
  const nameOf = (field, frame) => grafana.getFieldDisplayName(field, frame, frames);
  if (['table', 'barchart'].includes(panel.type)) {
    return frames.flatMap((frame) => [
      frame.fields.map((field) => nameOf(field, frame)),
      ...Array.from({ length: frame.length }, (_, row) => frame.fields.map((field) => describeCell(field, row))),
    ]).map((cells) => cells.join(' | '));
  }
  return Object.fromEntries(frames.flatMap((frame) => {
    const times = frame.fields.find(({ type }) => type === 'time').values;
    if (frames.length > 1 && new Set(times).size < times.length) throw new Error(`${panel.title}: points at the same time hide each other`);
    return frame.fields.filter(({ type }) => type === 'number').map((field) => [
      nameOf(field, frame),
      times.flatMap((time, row) => (Number.isFinite(field.values[row]) ? [[time / 1000, describeCell(field, row)]] : [])),
    ]);
  }));
}

async function describe({ url, view, dashboard }) {
  async function api(path, form) {
    const response = await (await fetch(`${url}/api/v1/${path}`, { method: 'POST', body: new URLSearchParams(form) })).json();
    if (response.error) throw new Error(`${response.error}: ${form.query}`);
    return response.data;
  }
  const { panels, annotations } = await evaluate({ ...view, api }, dashboard);
  return {
    ...Object.fromEntries(panels.map((result) => [result.panel.title, describePanel(result)])),
    annotations: annotations.map(({ time, text }) => [Math.floor(time / 1000), text]),
  };
}

readline.createInterface({ input: process.stdin })
  .on('line', async (line) => console.log(JSON.stringify(await describe(JSON.parse(line)).catch((error) => ({ error: error.stack })))))
  .on('close', () => process.exit());
