import type { Type } from './types.ts';
import { List, Mapping, sizeOf } from './values.ts';
import type { Value } from './values.ts';

/** The minimum and maximum of a cost or size. The maximum can be Infinity. */
export interface Range {
  readonly min: number;
  readonly max: number;
}

export const unknownRange: Range = { min: 0, max: Number.POSITIVE_INFINITY };

export function exactly(value: number): Range {
  return { min: value, max: value };
}

export function plus(a: Range, b: Range): Range {
  return { min: a.min + b.min, max: a.max + b.max };
}

export function times(a: Range, b: Range): Range {
  return { min: product(a.min, b.min), max: product(a.max, b.max) };
}

/** Multiplies a range by a factor, rounding up. */
export function scaled({ min, max }: Range, factor: number): Range {
  return { min: Math.ceil(product(min, factor)), max: Math.ceil(product(max, factor)) };
}

export function union(a: Range, b: Range): Range {
  return { min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) };
}

/** Multiplies, treating zero times Infinity as zero. */
function product(a: number, b: number): number {
  return a === 0 || b === 0 ? 0 : a * b;
}

/**
 * Traversing a string costs 0.1 per character. A regular expression costs 0.25 per character of its pattern.
 */
export const traversalFactor = 0.1;
export const regexFactor = 0.25;
export const listBaseCost = 10;
export const mapBaseCost = 30;
export const structBaseCost = 40;

/** The size information that the estimator has for an argument of a call. */
export interface Sized {
  readonly type: Type;
  readonly size: Range;
  /** Returns the size of the elements, for a list. */
  elementSize(): Range;
  /** The value, if the argument is a literal. */
  readonly literal?: Value;
}

export interface Estimate {
  readonly cost: Range;
  /** The size of the result. */
  readonly size?: Range;
}

/** The cost of a call, excluding its arguments: the actual cost at run time, and a static estimate. */
export interface Cost {
  actual(parameters: readonly Value[], result: Value): number;
  estimate(parameters: readonly Sized[]): Estimate;
}

export function fixedCost(cost: number): Cost {
  return { actual: () => cost, estimate: () => ({ cost: exactly(cost) }) };
}

export const unitCost: Cost = fixedCost(1);

/**
 * The cost of traversing argument `index` `factor` times. With `keepsSize`, the result has the size of that
 * argument.
 */
export function traversal(index: number, factor = 1, keepsSize = false): Cost {
  return {
    actual: (parameters) => Math.ceil(sizeOf(parameters[index]!) * factor * traversalFactor),
    estimate(parameters) {
      const { size } = parameters[index]!;
      const cost = scaled(size, factor * traversalFactor);
      return keepsSize ? { cost, size } : { cost };
    },
  };
}

/** Keeps the actual cost, but estimates the call as 1. */
export function estimatedAsOne({ actual }: Cost): Cost {
  return { actual, estimate: unitCost.estimate };
}

/** The cost of matching the pattern in argument 1 against argument 0. */
export const regexCost: Cost = {
  actual: ([text, pattern]) =>
    Math.ceil((1 + sizeOf(text!)) * traversalFactor) * Math.ceil(sizeOf(pattern!) * regexFactor),
  estimate: ([text, pattern]) => ({
    cost: times(scaled(plus(text!.size, exactly(1)), traversalFactor), scaled(pattern!.size, regexFactor)),
  }),
};

/** The cost of visiting every element or character of argument 0. */
export const elementsCost: Cost = {
  actual: ([list]) => treeCost(list!),
  estimate([list]) {
    const { type, size } = list!;
    if (type.kind !== 'list') return { cost: scaled(size, traversalFactor) };
    const hasText = type.element.kind === 'string' || type.element.kind === 'bytes';
    const each = hasText ? scaled(list!.elementSize(), traversalFactor) : exactly(0);
    return { cost: times(size, plus(exactly(1), each)) };
  },
};

function treeCost(value: Value): number {
  if (typeof value === 'string' || value instanceof Uint8Array) {
    return Math.floor(value.length * traversalFactor);
  }
  let cost = 0;
  if (value instanceof List) {
    for (const element of value) cost += treeCost(element);
    return cost;
  }
  if (!(value instanceof Mapping)) return 1;
  for (const key of value.keys()) cost += treeCost(key) + treeCost(value.get(key)!);
  return cost;
}

/** The cost of a comparison, which traverses the smaller value. */
export const comparisonCost: Cost = {
  actual: ([a, b]) => Math.ceil(Math.min(sizeOf(a!), sizeOf(b!)) * traversalFactor),
  estimate([a, b]) {
    const max = Math.min(a!.size.max, b!.size.max);
    return { cost: scaled({ min: max > 0 ? 1 : 0, max }, traversalFactor) };
  },
};

/** The cost of `==`. Opaque types have no size, but Kubernetes defines fixed costs for its own. */
export const equalityCost: Cost = {
  actual: comparisonCost.actual,
  estimate(parameters) {
    const [a, b] = parameters.map(({ type }) => (type.kind === 'opaque' ? type.name : ''));
    const cost = a === b ? opaqueEqualityCosts.get(a!) : undefined;
    return cost === undefined ? comparisonCost.estimate(parameters) : { cost: { min: 1, max: cost } };
  },
};

const opaqueEqualityCosts: ReadonlyMap<string, number> = new Map([
  ['net.IP', 1],
  ['net.CIDR', 1],
  ['kubernetes.Quantity', 1],
  ['kubernetes.Semver', 1],
  ['kubernetes.NamedFormat', 7],
]);
