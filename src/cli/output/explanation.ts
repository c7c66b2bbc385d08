import type { DecisionRecord, RejectedNodes, ScoredNode } from '../../scheduler/cycle/decision-record.ts';
import type { LoggedDecision } from '../../host/files/decision-log.ts';
import { textTable } from './tables.ts';

/** Maximum number of node names listed per rejection reason. */
const namesMax = 4;

/** Formats a scheduling decision as a summary followed by score and rejection tables. */
export function formatExplanation(
  record: DecisionRecord | LoggedDecision,
  when = 'time' in record ? `decided at ${record.time}` : 'decided now',
): string {
  const { pod, node, scheduler, nodeCount, feasibleCount, tieCount, scored, rejected } = record;
  const rejectedCount = rejected.reduce((sum, each) => sum + each.nodeCount, 0);
  const unevaluated = nodeCount - rejectedCount - feasibleCount;
  const sentences =
    node === null
      ? [`${pod}: none of ${nodeCount} nodes is feasible, ${when} by ${scheduler}.`]
      : [
          `${pod}: ${node}, ${when} by ${scheduler}.`,
          `${feasibleCount} of ${nodeCount} ${feasibleCount === 1 ? 'nodes is' : 'nodes are'} feasible${describeTie(tieCount, feasibleCount)}.`,
        ];
  if (unevaluated > 0)
    sentences.push(`${unevaluated} were not evaluated, because enough feasible nodes had been found.`);
  if (record.unmodelledFields !== undefined)
    sentences.push(
      `These fields were not evaluated, and may rule out further nodes: ${record.unmodelledFields.join(', ')}.`,
    );
  return [
    sentences.join(' '),
    ...(scored.length > 0 ? ['', scoreTable(scored, feasibleCount)] : []),
    ...(rejected.length > 0 ? ['', rejectionTable(rejected)] : []),
  ].join('\n');
}

function describeTie(tieCount: number, feasibleCount: number): string {
  if (feasibleCount === 1) return '';
  return tieCount === 1
    ? ', and this one has the best score'
    : `, and ${tieCount} of them share the best score`;
}

/**
 * Formats one column per plugin whose score differs between the nodes. The other plugins are summed in one
 * column, and listed below the table.
 */
function scoreTable(scored: readonly ScoredNode[], feasibleCount: number): string {
  const names = Object.keys(scored[0]!.plugins);
  const differs = (name: string): boolean =>
    scored.some(({ plugins }) => plugins[name] !== scored[0]!.plugins[name]);
  const differing = names.some(differs) ? names.filter(differs) : names;
  const same = names.filter((name) => !differing.includes(name));
  const rows = scored.map(({ node, score, plugins }) => [
    node,
    rounded(score),
    ...differing.map((name) => rounded(plugins[name]!)),
    ...(same.length > 0 ? [rounded(same.reduce((sum, name) => sum + plugins[name]!, 0))] : []),
  ]);
  const table = textTable(['NODE', 'SCORE', ...differing, ...(same.length > 0 ? ['ALL OTHERS'] : [])], rows);
  const more = feasibleCount - scored.length;
  const others = same.map((name) => `${name} ${rounded(scored[0]!.plugins[name]!)}`);
  return [
    table,
    ...(more > 0 ? [`… and ${more} more feasible nodes`] : []),
    ...(same.length > 0 ? [`All others: ${others.join(', ')}`] : []),
  ].join('\n');
}

/** Weights may be fractions. */
function rounded(score: number): number {
  return Number(score.toFixed(3));
}

function rejectionTable(rejected: readonly RejectedNodes[]): string {
  return textTable(
    ['NODES', 'REASON', 'PLUGIN', 'NAMES'],
    rejected.map(({ plugin, reasons, nodeCount, nodes }) => {
      const named = nodes.slice(0, namesMax).join(', ');
      const more = nodeCount > namesMax ? `, … (${nodeCount - namesMax} more)` : '';
      return [nodeCount, reasons.join(', '), plugin, `${named}${more}`];
    }),
  );
}
