import { mustParseQuantity } from '../../../src/api/formats/quantity.ts';
import { ScenarioError } from './scenario-error.ts';
import { durationMillis, durationPattern, either, type Schema } from './schema.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { FaultTarget, TargetHost } from '../../engine/fault-target.ts';

/**
 * Returns the random stream from which a step samples its ranges (`100ms..2s`; a single value such as `2s` is
 * not sampled). The stream is named after the action and its value, so that removing one step from a timeline
 * does not change the others.
 */
export function stepRandom<H extends TargetHost>(
  action: string,
  value: unknown,
  context: { readonly world: Pick<FaultTarget<H>, 'random'> },
): RandomStream {
  return context.world.random.stream(`nemesis/${action} ${JSON.stringify(value)}`);
}

function rangeSchema(one: string, description: string) {
  return { type: 'string', pattern: `^${one}(\\.\\.${one})?$`, description } as const;
}

const number = '[0-9]+(\\.[0-9]+)?';

export const durationRangeSchema = rangeSchema(
  durationPattern,
  'a duration such as 250ms, 10s or 1.5m, or a range such as 100ms..2s',
);

/** A duration with an optional sign, for clock faults. */
export const signedDurationRangeSchema = rangeSchema(
  `[+-]?${durationPattern}`,
  'a signed duration such as -10s or +10m, or a range such as -5s..5s',
);

export const percentRangeSchema = rangeSchema(
  `${number}%`,
  'a percentage such as 10%, or a range such as 1%..20%',
);

export const bandwidthRangeSchema = rangeSchema(
  `${number}(k|M|G)?bit`,
  'bits per second such as 64kbit or 1Mbit, or a range such as 64kbit..10Mbit',
);

export const bytesRangeSchema = rangeSchema(
  `${number}(B|KiB|MiB|GiB)`,
  'bytes such as 500B or 64KiB, or a range such as 0B..1MiB',
);

export const countRangeSchema: Schema = either(
  { type: 'string' },
  {
    type: 'string',
    pattern: '^[0-9]+\\.\\.[0-9]+$',
    description: 'an integer such as 3, or a range such as 1..100',
  },
  { type: 'integer', minimum: 0, description: 'an integer such as 3, or a range such as 1..100' },
);

export function quantitySchema(examples: string) {
  return {
    type: ['string', 'number'],
    minimum: 0,
    maximum: 1e15,
    pattern: '^[0-9]{1,15}(\\.[0-9]{1,6})?(m|k|[MGT]|[KMGT]i)?$',
    description: `a quantity such as ${examples}`,
  } as const;
}

/** Converts a quantity of Kubernetes, such as `500m` or `1Gi`, to a number. */
export function amountOf(quantity: string | number): number {
  return Number(mustParseQuantity(String(quantity)).nanos) / 1e9;
}

export function sampleMillis(text: string, random: RandomStream): number {
  return sample(text, random, signedMillis);
}

/** Returns the bounds of a duration range. They are equal for a single duration. */
export function millisBounds(text: string): readonly [number, number] {
  return bounds(text, signedMillis);
}

/** Samples a percentage range and returns a fraction in [0, 1]. */
export function sampleFraction(text: string, random: RandomStream): number {
  return sample(text, random, (share) => Math.min(1, Number.parseFloat(share) / 100));
}

export function sampleBytesPerSecond(text: string, random: RandomStream): number {
  return sample(text, random, (rate) => parseQuantity(rate, { bit: 1, kbit: 1e3, Mbit: 1e6, Gbit: 1e9 }) / 8);
}

export function sampleBytes(text: string, random: RandomStream): number {
  return Math.round(sample(text, random, parseBytes));
}

export function byteBounds(text: string): readonly [number, number] {
  return bounds(text, parseBytes);
}

function parseBytes(size: string): number {
  return parseQuantity(size, { B: 1, KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3 });
}

/** Samples an integer range, including both bounds. */
export function sampleCount(value: number | string, random: RandomStream): number {
  const [low, high] = bounds(String(value), Number);
  return low === high ? low : low + random.integer(high - low + 1);
}

export function sampleNumber(value: number | string, random: RandomStream): number {
  return sample(String(value), random, Number);
}

/** Returns a validation error if the range is reversed, and undefined for a valid range or a single value. */
export function validateRange(
  value: unknown,
  read: (text: string) => readonly [number, number],
): string | undefined {
  if (typeof value !== 'string' || !value.includes('..')) return undefined;
  const [low, high] = read(value);
  return low <= high ? undefined : `is the reversed range ${value}; put the lower bound first`;
}

function sample(text: string, random: RandomStream, read: (text: string) => number): number {
  const [low, high] = bounds(text, read);
  return low === high ? low : random.between(low, high);
}

function bounds(text: string, read: (text: string) => number): readonly [number, number] {
  const [low, high = low] = text.split('..') as [string, string?];
  return [read(low), read(high)];
}

function signedMillis(text: string): number {
  const sign = text.startsWith('-') ? -1 : 1;
  return sign * durationMillis(text.replace(/^[+-]/, ''));
}

function parseQuantity(text: string, units: Readonly<Record<string, number>>): number {
  const [, count, unit] = /^([0-9.]+)([A-Za-z]+)$/.exec(text) ?? [];
  const per = units[unit ?? ''];
  if (per === undefined)
    throw new ScenarioError(
      `missing or unknown unit in "${text}": expected one of ${Object.keys(units).join(', ')}`,
    );
  return Number(count) * per;
}
