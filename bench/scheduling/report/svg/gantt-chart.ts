import { linearAxis } from './axis.ts';
import {
  figureWidth,
  plotRight,
  renderLegend,
  renderXAxis,
  svgDocument,
  topMargin,
  xOf,
  yTitleElement,
} from './frame.ts';
import { colorOf } from './series-style.ts';
import { lineHeight, round, textElement, textWidth, wrapText } from './text.ts';

interface GanttBar {
  readonly state: 'waiting' | 'running';
  readonly from: number;
  readonly to: number;
  /** Whether the run ended in a preemption or a node failure. */
  readonly isInterrupted: boolean;
}

interface GanttChart {
  readonly title: string;
  readonly xTitle: string;
  /** The axis reaches at least this far. Bars are cut off at its end. */
  readonly until: number;
  /** One row for each job. `number` is its position in the order of submission. */
  readonly rows: readonly { readonly number: number; readonly bars: readonly GanttBar[] }[];
}

const plotHeightMax = 240;
const rowHeightMax = 16;
const titleLinesMax = 3;
const barWidthMin = 0.8;
const fills = { waiting: '#c4c4c4', running: colorOf(0) };

export function renderGanttChart({ title, xTitle, until, rows }: GanttChart): string {
  const axis = linearAxis([0, until]);
  const axisEnd = axis.ticks.at(-1)!.value;
  const rowHeight = Math.min(rowHeightMax, plotHeightMax / rows.length);
  const titleLines = wrapText(title, figureWidth - 16, titleLinesMax);
  const top = topMargin + titleLines.length * lineHeight;
  const plot = {
    left: Math.ceil(lineHeight + 14 + textWidth(String(rows.at(-1)?.number ?? ''))),
    right: plotRight(axis),
    top,
    bottom: round(top + rows.length * rowHeight + 2),
  };
  const horizontal = renderXAxis(plot, axis, xTitle);
  const barHeight = rowHeight * 0.7;
  const bar = (state: GanttBar['state'], left: number, right: number, y: number, height: number): string =>
    `<rect class="${state}" x="${left}" y="${round(y - height / 2)}" width="${round(Math.max(barWidthMin, right - left))}" height="${round(height)}" fill="${fills[state]}"/>`;

  const stride = [1, 2].find((each) => each * rowHeight > lineHeight + 2) ?? 5;
  const [bars, marks] = [[] as string[], [] as string[]];
  let [hasInterruptions, hasCuts] = [false, false];
  for (const [i, row] of rows.entries()) {
    const y = round(plot.top + (i + 0.5) * rowHeight);
    if (row.number % stride === 0) bars.push(textElement(String(row.number), plot.left - 5, y, 'end'));
    for (const { state, from, to, isInterrupted } of row.bars.filter((each) => each.from <= axisEnd)) {
      const right = xOf(plot, axis, to);
      bars.push(bar(state, xOf(plot, axis, from), right, y, state === 'running' ? barHeight : barHeight / 2));
      if (to > axisEnd) {
        hasCuts = true;
        marks.push(arrowElement(right + 1, y));
      } else if (isInterrupted) {
        hasInterruptions = true;
        marks.push(crossElement(right, y));
      }
    }
  }

  const legend = renderLegend(
    [
      { label: 'waiting', swatch: (left, right, y) => bar('waiting', left, right, y, 3) },
      { label: 'running', swatch: (left, right, y) => bar('running', left, right, y, 6) },
      ...(hasInterruptions
        ? [
            {
              label: 'preempted',
              swatch: (_: number, right: number, y: number) => crossElement(right - 4, y),
            },
          ]
        : []),
      ...(hasCuts
        ? [
            {
              label: 'continues',
              swatch: (_: number, right: number, y: number) => arrowElement(right - 6, y),
            },
          ]
        : []),
    ],
    horizontal.bottom,
  );
  const heading = textElement(titleLines, figureWidth / 2, top / 2, 'middle');
  const elements = [
    heading,
    ...horizontal.elements,
    yTitleElement(plot, ['Job']),
    ...bars,
    ...marks,
    ...legend.elements,
  ];
  return svgDocument(title, { elements, bottom: legend.bottom });
}

function crossElement(x: number, y: number): string {
  return `<path class="preempted" d="M${x} ${y}m-2.2-2.2l4.4 4.4m0-4.4l-4.4 4.4" stroke="${colorOf(1)}" stroke-width="1.2"/>`;
}

function arrowElement(x: number, y: number): string {
  return `<path d="M${x} ${y}m0-2.2l4 2.2l-4 2.2z"/>`;
}
