import type { Profiler } from 'node:inspector';

import { parseSync, Visitor } from 'rolldown/utils';

type Span = Readonly<Record<'start' | 'end', number>>;

/** A function, or one arm of an `if`, `?:`, `switch` or `try`. */
export interface Site {
  readonly kind: 'function' | 'branch' | 'catch';
  readonly offset: number;
  /** Set for a function that has a name, such as `Prober.#send`, with the offsets of its whole text. */
  readonly declaration?: { readonly name: string; readonly start: number; readonly end: number };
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
  const declarations = new Map<number, NonNullable<Site['declaration']>>();
  const add = (kind: Site['kind'], ...offsets: readonly (number | undefined)[]): void => {
    for (const offset of offsets) {
      if (offset === undefined) continue;
      const hasRunInSeed = coveredInSeeds[offset] === 1;
      const declaration = kind === 'function' ? declarations.get(offset) : undefined;
      const hasRun = hasRunInSeed || coveredAtLoad[offset] === 1;
      sites.push({ kind, offset, hasRun, hasRunInSeed, ...(declaration && { declaration }) });
    }
  };
  const classes: string[] = [];
  const declare = (
    key: Span | null,
    value: { type: string; body?: unknown } | null,
    { start, end }: Span,
  ): void => {
    if (key === null || !value?.type.includes('Function') || !value.body) return;
    const offset = (value.body as Span).start - Number(value.type === 'ArrowFunctionExpression');
    declarations.set(offset, { name: [...classes, source.slice(key.start, key.end)].join('.'), start, end });
  };
  new Visitor({
    ClassDeclaration: ({ id }) => void classes.push(id?.name ?? 'default'),
    'ClassDeclaration:exit': () => void classes.pop(),
    MethodDefinition: (node) => declare(node.key, node.value, node),
    PropertyDefinition: (node) => declare(node.key, node.value, node),
    Property: (node) => declare(node.key, node.value, node),
    VariableDeclarator(node) {
      if (node.id.type !== 'Identifier') return;
      // The identifier's text includes its type.
      declare({ start: node.id.start, end: node.id.start + node.id.name.length }, node.init, node);
    },
    FunctionDeclaration(node) {
      declare(node.id, node, node);
      add('function', node.body?.start);
    },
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
