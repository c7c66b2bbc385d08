/** Renders step-line charts as SVG. The same chart always gives the same bytes. */

import { escapeHtml } from './escape-html.ts';

export interface LineChart {
  readonly title: string;
  readonly xLabel: string;
  /** Makes the x axis logarithmic, which requires positive x values. */
  readonly isLogX?: boolean;
  readonly lines: readonly Line[];
}

interface Line {
  /** Lines of one group share a colour and a legend entry. */
  readonly group: string;
  /** In ascending order of x. Each y holds until the next point. */
  readonly points: readonly (readonly [x: number, y: number])[];
}

interface Axis {
  readonly ticks: readonly number[];
  /** Maps a value to its position along the axis, from 0 to 1. */
  fraction(value: number): number;
}

const plot = { left: 60, top: 12, width: 640, height: 260 };
const bottomMargin = 44;
const legend = { left: plot.left + plot.width + 16, rowHeight: 18, characterWidth: 7 };
/** The Tableau 10 palette. */
const colors = '#4c78a8 #f58518 #e45756 #72b7b2 #54a24b #eeca3b #b279a2 #ff9da6 #9d755d #bab0ac'.split(' ');
const intervalsMax = 8;

export function renderLineChart({ title, xLabel, isLogX = false, lines }: LineChart): string {
  const points = lines.flatMap((line) => line.points);
  const xAxis = (isLogX ? logAxis : linearAxis)(points.map(([x]) => x));
  const yAxis = linearAxis(points.map(([, y]) => y));
  const xOf = (x: number): string => (plot.left + xAxis.fraction(x) * plot.width).toFixed(1);
  const yOf = (y: number): string => (plot.top + (1 - yAxis.fraction(y)) * plot.height).toFixed(1);
  const bottom = plot.top + plot.height;
  const groups = [...new Set(lines.map(({ group }) => group))];
  const colorOf = (group: string): string => colors[groups.indexOf(group) % colors.length]!;

  const grid = [
    ...xAxis.ticks.map((x) => `M${xOf(x)} ${plot.top}V${bottom}`),
    ...yAxis.ticks.map((y) => `M${plot.left} ${yOf(y)}h${plot.width}`),
  ];
  const labels = [
    ...xAxis.ticks.map((x) => `<text x="${xOf(x)}" y="${bottom + 16}" text-anchor="middle">${x}</text>`),
    ...yAxis.ticks.map(
      (y) => `<text x="${plot.left - 6}" y="${yOf(y)}" dy="4" text-anchor="end">${y}</text>`,
    ),
    `<text x="${plot.left + plot.width / 2}" y="${bottom + 36}" text-anchor="middle">${escapeHtml(xLabel)}</text>`,
  ];
  const paths = lines
    .filter((line) => line.points.length > 0)
    .map(({ group, points: steps }) => {
      const path = steps.map(([x, y], i) => (i === 0 ? `M${xOf(x)} ${yOf(y)}` : `H${xOf(x)}V${yOf(y)}`));
      return `<path class="line" d="${path.join('')}" fill="none" stroke="${colorOf(group)}" stroke-width="1.5"/>`;
    });
  const legendRows = groups.map((group, i) => {
    const y = plot.top + 6 + i * legend.rowHeight;
    const swatch = `<path d="M${legend.left} ${y}h14" stroke="${colorOf(group)}" stroke-width="3"/>`;
    return `${swatch}<text x="${legend.left + 20}" y="${y + 4}">${escapeHtml(group)}</text>`;
  });

  const width = legend.left + 24 + legend.characterWidth * Math.max(0, ...groups.map(({ length }) => length));
  const height = plot.top + Math.max(plot.height + bottomMargin, groups.length * legend.rowHeight);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img" font-family="sans-serif" font-size="11">`,
    `<title>${escapeHtml(title)}</title>`,
    `<path d="${grid.join('')}" fill="none" stroke="#ddd"/>`,
    ...labels,
    ...paths,
    ...legendRows,
    '</svg>',
  ].join('\n');
}

/** Returns an axis that includes zero and all values, with ticks 1, 2 or 5 times a power of ten apart. */
function linearAxis(values: readonly number[]): Axis {
  const min = values.reduce((a, b) => Math.min(a, b), 0);
  const span = values.reduce((a, b) => Math.max(a, b), 0) - min || 1;
  const power = 10 ** Math.floor(Math.log10(span / intervalsMax));
  const step = power * ([1, 2, 5].find((factor) => span / (factor * power) <= intervalsMax) ?? 10);
  const first = Math.floor(min / step);
  const intervals = Math.ceil((min + span) / step) - first;
  return {
    // Rounding removes floating-point noise, as in 0.30000000000000004.
    ticks: Array.from({ length: intervals + 1 }, (_, i) => Number(((first + i) * step).toPrecision(12))),
    fraction: (value) => (value / step - first) / intervals,
  };
}

/** Returns an axis that includes 1 and all values, with a tick at each power of ten. */
function logAxis(values: readonly number[]): Axis {
  const first = Math.floor(Math.log10(values.reduce((a, b) => Math.min(a, b), 1)));
  const intervals = Math.ceil(Math.log10(values.reduce((a, b) => Math.max(a, b), 1))) - first || 1;
  return {
    ticks: Array.from({ length: intervals + 1 }, (_, i) => Number(`1e${first + i}`)),
    fraction: (value) => (Math.log10(value) - first) / intervals,
  };
}
