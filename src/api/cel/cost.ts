import type { Type } from './types.ts';
import { List, Mapping, sizeOf } from './values.ts';
import type { Value } from './values.ts';

/** From the least to the most that something may cost or how large it may be; the most may be Infinity. */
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

/** Rounded up. */
export function scaled({ min, max }: Range, factor: number): Range {
  return { min: Math.ceil(product(min, factor)), max: Math.ceil(product(max, factor)) };
}

export function union(a: Range, b: Range): Range {
  return { min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) };
}

/** Nothing times no matter how much is nothing. */
function product(a: number, b: number): number {
  return a === 0 || b === 0 ? 0 : a * b;
}

/** Reading a string costs a tenth per character; a regular expression a quarter per character of it. */
export const traversalFactor = 0.1;
export const regexFactor = 0.25;
export const listBaseCost = 10;
export const mapBaseCost = 30;
export const structBaseCost = 40;

/** A parameter of a call as an estimate sees it. */
export interface Sized {
  readonly type: Type;
  readonly size: Range;
  /** Of a list: how large an element is. */
  elementSize(): Range;
  /** Its value, when the source spells it out. */
  readonly literal?: Value;
}

export interface Estimate {
  readonly cost: Range;
  /** How large the result is. */
  readonly size?: Range;
}

/** What a call costs beyond its parameters: when it has been made, and at worst. */
export interface Cost {
  actual(parameters: readonly Value[], result: Value): number;
  estimate(parameters: readonly Sized[]): Estimate;
}

export function fixedCost(cost: number): Cost {
  return { actual: () => cost, estimate: () => ({ cost: exactly(cost) }) };
}

export const unitCost: Cost = fixedCost(1);

/** Reads parameter `index` `factor` times over; with `keepsSize` the result is as large as it. */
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

/** Costs what `actual` says, and counts as 1 before the program runs. */
export function estimatedAsOne({ actual }: Cost): Cost {
  return { actual, estimate: unitCost.estimate };
}

/** Parameter 1 as a regular expression over parameter 0. */
export const regexCost: Cost = {
  actual: ([text, pattern]) =>
    Math.ceil((1 + sizeOf(text!)) * traversalFactor) * Math.ceil(sizeOf(pattern!) * regexFactor),
  estimate: ([text, pattern]) => ({
    cost: times(scaled(plus(text!.size, exactly(1)), traversalFactor), scaled(pattern!.size, regexFactor)),
  }),
};

/** Looks at every element of the list (or character of the string) that is parameter 0. */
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

/** Compares two values: the smaller one is read. */
export const comparisonCost: Cost = {
  actual: ([a, b]) => Math.ceil(Math.min(sizeOf(a!), sizeOf(b!)) * traversalFactor),
  estimate([a, b]) {
    const max = Math.min(a!.size.max, b!.size.max);
    return { cost: scaled({ min: max > 0 ? 1 : 0, max }, traversalFactor) };
  },
};

/** Of `==`: what only functions look into has no size, but Kubernetes knows what comparing its own types costs. */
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
