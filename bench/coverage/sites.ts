import type { Profiler } from 'node:inspector';

import { parseSync, Visitor } from 'rolldown/utils';

/** A function, or one arm of an `if`, `?:`, `switch` or `try`. */
export interface Site {
  readonly kind: 'function' | 'branch' | 'catch';
  readonly offset: number;
  readonly hasRun: boolean;
  /** False if the site ran only while modules were loading. */
  readonly hasRunInSeed: boolean;
}

/**
 * Returns the sites of a TypeScript file in source order. They come from the syntax tree, because V8 reports
 * nothing inside a function that never ran.
 */
export function findSites(
  source: string,
  inSeeds: readonly Profiler.FunctionCoverage[],
  atLoad: readonly Profiler.FunctionCoverage[] = [],
): readonly Site[] {
  const coveredInSeeds = markCovered(source, inSeeds);
  const coveredAtLoad = markCovered(source, atLoad);
  const sites: Site[] = [];
  const add = (kind: Site['kind'], ...offsets: readonly (number | undefined)[]): void => {
    for (const offset of offsets) {
      if (offset === undefined) continue;
      const hasRunInSeed = coveredInSeeds[offset] === 1;
      const hasRun = hasRunInSeed || coveredAtLoad[offset] === 1;
      sites.push({ kind, offset, hasRun, hasRunInSeed });
    }
  };
  new Visitor({
    FunctionDeclaration: ({ body }) => add('function', body?.start),
    FunctionExpression: ({ body }) => add('function', body?.start),
    // The body may itself be a function.
    ArrowFunctionExpression: ({ body }) => add('function', body.start - 1),
    IfStatement: ({ consequent, alternate }) => add('branch', consequent.start, alternate?.start),
    ConditionalExpression: ({ consequent, alternate }) => add('branch', consequent.start, alternate.start),
    SwitchCase: ({ consequent }) => add('branch', consequent[0]?.start),
    CatchClause: ({ body }) => add('catch', body.start),
  }).visit(parseSync('source.ts', source).program);
  return sites.toSorted((a, b) => a.offset - b.offset);
}

/** Returns 1 for each offset that ran. */
function markCovered(source: string, coverage: readonly Profiler.FunctionCoverage[]): Uint8Array {
  const covered = new Uint8Array(source.length);
  // V8 lists a range before the ranges that it contains.
  for (const { count, startOffset, endOffset } of coverage.flatMap(({ ranges }) => ranges))
    covered.fill(Number(count > 0), startOffset, endOffset);
  return covered;
}
