import type { PlanNode, PlanRow } from '../plan-types.ts';
import { harmCounts } from '../risk.ts';
import type { Figure } from '../../scheduling/report/figure.ts';
import { figureWidth, svgDocument, topMargin } from '../../scheduling/report/svg/frame.ts';
import { colorOf } from '../../scheduling/report/svg/series-style.ts';
import { lineHeight, round, textElement, wrapText } from '../../scheduling/report/svg/text.ts';
import { counted } from '../../scheduling/report/tables.ts';
import { rowTitle } from './plan-table.ts';

const margin = 4;
const nameWidth = 176;
const barWidth = 50;
const podsRight = figureWidth - margin;
const bars = [
  { resource: 'cpu', title: 'CPU', left: 194, color: colorOf(0) },
  { resource: 'memory', title: 'Memory', left: 248, color: colorOf(2) },
] as const;

/** Lists the nodes of a row by zone, each with bars that its requests fill. */
export function nodesFigure(row: PlanRow, index: number): Figure {
  const title = rowTitle(row, index);
  const harmful = new Set(
    row.nodeLoss.losses
      .filter((loss) => harmCounts.Replicated(loss) + loss.budgets.length + loss.unfit.length > 0)
      .map(({ domain }) => domain),
  );
  const elements: string[] = [];
  let bottom = topMargin;
  /** Appends text at the left, and returns its vertical centre. */
  const addLabel = (text: string, width: number, weight: 'bold' | 'normal'): number => {
    const lines = wrapText(text, width, 3);
    const y = bottom + (lines.length * lineHeight) / 2;
    elements.push(`<g font-weight="${weight}">${textElement(lines, margin, y, 'start')}</g>`);
    bottom += lines.length * lineHeight + 3;
    return y;
  };
  addLabel(title, 0.85 * figureWidth, 'bold');
  for (const [zone, nodes] of Map.groupBy(row.nodes, (node) => node.zone)) {
    const label = `${zone === null ? 'No zone' : `Zone ${zone}`}: ${counted(nodes.length, 'node')}`;
    const y = addLabel(label, nameWidth, 'bold');
    elements.push(...bars.map((bar) => textElement(bar.title, bar.left + barWidth / 2, y, 'middle')));
    elements.push(textElement('Pods', podsRight, y, 'end'));
    for (const node of nodes) {
      const name = `${node.name}${harmful.has(node.name) ? ' *' : ''}`;
      elements.push(...numberElements(node, addLabel(name, nameWidth, 'normal')));
    }
  }
  return {
    name: `nodes-${index + 1}`,
    caption: `The requests on each of ${counted(row.nodes.length, 'node')}. An asterisk marks a node whose loss does more than restart single replicas.`,
    svg: svgDocument(title, { elements, bottom }),
    rows: row.nodes.map((node) => ({ ...node })),
    scrolls: true,
  };
}

function numberElements(node: PlanNode, y: number): readonly string[] {
  const bar = (left: number, percent: number, color: string): string =>
    `<rect x="${left}" y="${round(y - lineHeight / 2)}" width="${round((barWidth * Math.min(100, percent)) / 100)}" height="${lineHeight}" fill="${color}" fill-opacity="0.4"/>`;
  return [
    ...bars.flatMap(({ resource, left, color }) => [
      bar(left, 100, '#ddd'),
      bar(left, node[resource], color),
      textElement(`${Math.round(node[resource])}%`, left + barWidth - 2, y, 'end'),
    ]),
    textElement(`${node.pods}`, podsRight, y, 'end'),
  ];
}
