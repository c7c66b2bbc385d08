import { appended } from '../../../src/base/lists.ts';
import type { RunResult } from './task.ts';

const summarizedMax = 200;

interface Occurrence {
  readonly seed: number;
  readonly line: string;
}

/**
 * Returns the warnings of runs that differ only in policy and seed. A policy's warnings that differ only in details
 * become one line, which states for how many seeds it holds. So do the equal warnings of several policies.
 */
export function summarizeWarnings(runs: readonly RunResult[]): readonly string[] {
  const byPolicy = Map.groupBy(runs, ({ report }) => report.policy);
  const policiesByText = new Map<string, Set<string>>();
  for (const [policy, group] of byPolicy) {
    // With several environments, a run has a label such as `easy@sim`, but its warnings have the policy's name.
    const prefix = `policy ${policy.replace(/@(replay|sim|live)$/, '')}: `;
    for (const kind of groupByKind(group)) {
      const line = describeKind(kind, group.length);
      const rest = line.replace(/^(sim|live): /, '');
      const text = rest.startsWith(prefix) ? rest.slice(prefix.length) : line;
      const policies = policiesByText.get(text) ?? new Set();
      policiesByText.set(text, text === line ? policies : policies.add(policy));
    }
  }
  const lines = Array.from(policiesByText, ([text, names]) =>
    names.size === 0 ? text : `${names.size === 1 ? 'policy' : 'policies'} ${[...names].join(', ')}: ${text}`,
  );
  const omitted = lines.length - summarizedMax;
  if (omitted <= 0) return lines;
  return [...lines.slice(0, summarizedMax), `${omitted} further warnings are only in the JSON of each run`];
}

/** Returns each warning once, after the labels of the groups that have it, unless all do. */
export function mergeWarnings(groups: ReadonlyMap<string, readonly string[]>): readonly string[] {
  const labelsByLine = new Map<string, string[]>();
  for (const [label, lines] of groups)
    for (const line of new Set(lines)) labelsByLine.set(line, appended(labelsByLine.get(line), label));
  return Array.from(labelsByLine, ([line, labels]) =>
    labels.length === groups.size ? line : `${labels.join('; ')}: ${line}`,
  );
}

/** Each group has at most one warning of each run. */
function groupByKind(runs: readonly RunResult[]): Iterable<readonly Occurrence[]> {
  const kinds = new Map<string, Occurrence[]>();
  for (const {
    report: { seed },
    warnings,
  } of runs) {
    for (const line of warnings) {
      // A quoted name identifies a warning. Numbers and remarks in parentheses are details.
      let kind = line.replaceAll(/(".*?")|\d[\d.]*|\(.*?\)/g, '$1');
      while (kinds.get(kind)?.at(-1)?.seed === seed) kind += '+';
      kinds.set(kind, appended(kinds.get(kind), { seed, line }));
    }
  }
  return kinds.values();
}

function describeKind(occurrences: readonly Occurrence[], seedCount: number): string {
  const { seed, line } = occurrences[0]!;
  const share = `in ${occurrences.length} of ${seedCount} seeds`;
  if (occurrences.some((each) => each.line !== line))
    return `${line} (${share}; the details are those of seed ${seed})`;
  return occurrences.length === seedCount ? line : `${line} (${share})`;
}
