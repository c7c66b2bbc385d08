/** The parts that all charts share: axes, the legend and the SVG document. */

import { escapeHtml } from '../escape-html.ts';
import type { Axis } from './axis.ts';
import { fontSize, lineHeight, round, textElement, textWidth, wrapText } from './text.ts';

/** At 96 units to the inch, a figure fills a column of 3.5 inches, and its text is 8.25 points high. */
export const figureWidth = 336;
export const topMargin = 8;
const margin = 4;
const tickLength = 3;
const swatchWidth = 22;
const labelLinesMax = 4;

/** The area in which data is drawn. */
interface Plot {
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly bottom: number;
}

/** SVG elements, and the y coordinate below them. */
interface Block {
  readonly elements: readonly string[];
  readonly bottom: number;
}

interface LegendEntry {
  readonly label: string;
  /** Renders a sample of the series from `left` to `right`. */
  swatch(left: number, right: number, y: number): string;
}

/** Returns the right edge of a plot, which leaves room for half of the last tick label. */
export function plotRight(xAxis: Axis): number {
  return figureWidth - margin - Math.min(24, Math.max(6, textWidth(xAxis.ticks.at(-1)?.label ?? '') / 2));
}

export function xOf({ left, right }: Plot, axis: Axis, value: number): number {
  return round(left + axis.fraction(value) * (right - left));
}

/** Renders the grid, the frame and the x axis. Tick labels that would overlap are thinned out. */
export function renderXAxis(plot: Plot, axis: Axis, title: string): Block {
  const { left, right, top, bottom } = plot;
  const xs = axis.ticks.map(({ value }) => xOf(plot, axis, value));
  const widest = axis.ticks.reduce((most, { label }) => Math.max(most, textWidth(label)), 0);
  const stride = xs.length < 2 ? 1 : Math.ceil((widest + 5) / (xs[1]! - xs[0]!));
  const labelY = bottom + tickLength + 10;
  const titleLines = wrapText(title, right - left, labelLinesMax);
  const titleHeight = titleLines.length * lineHeight;
  return {
    elements: [
      gridElement(xs.map((x) => `M${x} ${top}V${bottom}`)),
      strokeElement([
        `M${left} ${top}V${bottom}H${right}`,
        ...xs.map((x) => `M${x} ${bottom}v${tickLength}`),
        ...(axis.minorTicks ?? []).map((value) => `M${xOf(plot, axis, value)} ${bottom}v${tickLength / 2}`),
      ]),
      ...axis.ticks.flatMap(({ label }, i) =>
        i % stride === 0 ? textElement(label, xs[i]!, labelY, 'middle') : [],
      ),
      textElement(titleLines, (left + right) / 2, labelY + 9 + titleHeight / 2, 'middle'),
    ],
    bottom: labelY + 11 + titleHeight,
  };
}

/** Renders a y axis at the left edge of the figure, and returns the left edge of the plot. */
export function renderYAxis(
  { right, top, bottom }: Omit<Plot, 'left'>,
  axis: Axis,
  title: string,
): { readonly elements: readonly string[]; readonly left: number; yOf(value: number): number } {
  const yOf = (value: number): number => round(bottom - axis.fraction(value) * (bottom - top));
  const titleLines = wrapText(title, bottom - top, labelLinesMax);
  const titleWidth = titleLines.length * lineHeight;
  const widest = Math.max(...axis.ticks.map(({ label }) => textWidth(label)));
  const left = Math.ceil(margin + titleWidth + 4 + widest + 2 + tickLength);
  const ys = axis.ticks.map(({ value }) => yOf(value));
  const stride = Math.ceil((lineHeight * (ys.length - 1)) / (bottom - top));
  const elements = [
    gridElement(ys.map((y) => `M${left} ${y}H${right}`)),
    strokeElement([
      ...ys.map((y) => `M${left} ${y}h-${tickLength}`),
      ...(axis.minorTicks ?? []).map((value) => `M${left} ${yOf(value)}h-${tickLength / 2}`),
    ]),
    ...axis.ticks.flatMap(({ label }, i) =>
      i % stride === 0 ? textElement(label, left - tickLength - 2, ys[i]!, 'end') : [],
    ),
    yTitleElement({ top, bottom }, titleLines),
  ];
  return { elements, left, yOf };
}

/** Renders a title that runs upwards along the left edge of the figure. */
export function yTitleElement(
  { top, bottom }: Pick<Plot, 'top' | 'bottom'>,
  lines: readonly string[],
): string {
  const text = textElement(lines, -(top + bottom) / 2, margin + (lines.length * lineHeight) / 2, 'middle');
  return `<g transform="rotate(-90)">${text}</g>`;
}

/** Renders a legend below `top`, in as many columns as fit. A long label gets a row of its own, and wraps. */
export function renderLegend(entries: readonly LegendEntry[], top: number): Block {
  const width = figureWidth - 2 * margin;
  const labelOffset = swatchWidth + 5;
  const widths = entries.map(({ label }) => labelOffset + textWidth(label) + 8);
  const widest = Math.min(width, Math.max(0, ...widths));
  const columnWidth = widest <= width / 2 ? widest : width / 2;
  const columns = Math.min(entries.length, Math.floor(width / columnWidth));
  const rows: number[][] = [];
  for (const i of entries.keys()) {
    const row = rows.at(-1);
    const fits =
      row !== undefined && row.length < columns && [...row, i].every((each) => widths[each]! <= columnWidth);
    if (fits) row.push(i);
    else rows.push([i]);
  }
  const left = (figureWidth - Math.max(widest, ...rows.map(({ length }) => length * columnWidth))) / 2;
  const elements: string[] = [];
  let bottom = top + 2;
  for (const row of rows) {
    const labels = row.map((i) => wrapText(entries[i]!.label, width - labelOffset, labelLinesMax));
    const height = Math.max(...labels.map(({ length }) => length)) * lineHeight + 2;
    for (const [column, i] of row.entries()) {
      const [x, y] = [round(left + column * columnWidth), bottom + height / 2];
      elements.push(
        entries[i]!.swatch(x, x + swatchWidth, y),
        textElement(labels[column]!, x + labelOffset, y, 'start'),
      );
    }
    bottom += height;
  }
  return { elements, bottom };
}

/** Returns a standalone SVG document with a white background. */
export function svgDocument(title: string, { elements, bottom }: Block): string {
  const height = Math.ceil(bottom + margin);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${figureWidth}" height="${height}" viewBox="0 0 ${figureWidth} ${height}" role="img" font-family="Helvetica, Arial, sans-serif" font-size="${fontSize}">`,
    `<title>${escapeHtml(title)}</title>`,
    `<rect width="${figureWidth}" height="${height}" fill="#fff"/>`,
    ...elements,
    '</svg>\n',
  ].join('\n');
}

export function gridElement(paths: readonly string[]): string {
  return `<path d="${paths.join('')}" fill="none" stroke="#e2e2e2" stroke-width="0.6"/>`;
}

function strokeElement(paths: readonly string[]): string {
  return `<path d="${paths.join('')}" fill="none" stroke="#000" stroke-width="0.7"/>`;
}
