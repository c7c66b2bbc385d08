import { randomInt } from 'node:crypto';

import { UserError } from '../../src/base/user-error.ts';
import { integerOption, timeOption, usageError } from '../../src/host/options.ts';

/** The value of `--seed` and `--seeds` if neither is given. A command that needs several seeds starts at this one. */
export const defaultSeed = '1';
/** This many seeds take months on one machine, so a larger range is probably a typo. */
const seedsMax = 100_000_000;
/** Far below `firstComponentSeed`, which the stores and clusters of a search must not reach. */
const firstSeedMax = 10_000_000_000;

/** The seeds of a sweep: shard `index` of `of` within the inclusive range `from` to `to`. */
export interface Seeds {
  readonly from: number;
  /** Infinity if only a time limit ends the sweep. */
  readonly to: number;
  readonly index: number;
  readonly of: number;
}

/** Parses the values of `--seeds` and `--shard`. @throws UserError (exit code 2) */
export function parseSeeds(range: string | undefined, shard: string | undefined, firstSeed = 1): Seeds {
  const { from, to } = range === undefined ? { from: firstSeed, to: Infinity } : parseRange(range);
  const match = /^(\d+)\/(\d+)$/.exec(shard ?? '0/1');
  const [index, of] = [Number(match?.[1]), Number(match?.[2])];
  if (!(index < of)) {
    throw new UserError(
      `invalid --shard ${JSON.stringify(shard)}: expected INDEX/COUNT, such as 0/8 to 7/8 for eight shards`,
      { exitCode: 2 },
    );
  }
  return { from, to, index, of };
}

/** Returns the first seed of a search that only time ends, and otherwise undefined. @throws UserError (exit code 2) */
export function chooseFirstSeed(
  flags: Partial<Record<'firstSeed' | 'minutes' | 'seeds', string>>,
): number | undefined {
  const isTimed = flags.minutes !== undefined && flags.seeds === undefined;
  if (flags.firstSeed === undefined) return isTimed ? randomInt(firstSeedMax) : undefined;
  if (isTimed) return integerOption('--first-seed', flags.firstSeed, 0, firstSeedMax);
  throw new UserError('--first-seed requires --minutes, and cannot be combined with --seeds', {
    exitCode: 2,
  });
}

/** Prints how to repeat a search before it starts, because it may be killed. Returns the fields for its JSON report. */
export function announceSearch(firstSeed: number, command: string) {
  const repeat = `${command} --first-seed ${firstSeed}`;
  process.stderr.write(`searching from seed ${firstSeed}; repeat: ${repeat}\n`);
  return { firstSeed, repeat };
}

export function* seedsIn(seeds: Seeds | readonly number[]): Generator<number> {
  if ('length' in seeds) return yield* seeds;
  const { from, to, index, of } = seeds;
  for (let seed = from + index; seed <= to; seed += of) yield seed;
}

/** Returns the number of seeds, which is Infinity if only a time limit ends the sweep. */
export function seedCount(seeds: Seeds | readonly number[]): number {
  if ('length' in seeds) return seeds.length;
  const { from, to, index, of } = seeds;
  return Math.max(0, Math.ceil((to - from - index + 1) / of));
}

/** Parses the value of `--seed`. @throws UserError (exit code 2) */
export function parseSeed(text = defaultSeed): number {
  const { from, to } = matchSeeds(text);
  if (from === to) return from;
  throw usageError(
    `invalid --seed ${JSON.stringify(text)}: expected an integer from 0 to ${Number.MAX_SAFE_INTEGER}`,
  );
}

function parseRange(range: string): { readonly from: number; readonly to: number } {
  const { from, to } = matchSeeds(range);
  if (from <= to && to - from < seedsMax) return { from, to };
  throw usageError(
    `invalid --seeds ${JSON.stringify(range)}: expected a range of at most ${seedsMax} seeds from low to high, such as 1..100, or one seed`,
  );
}

/** Parses `FROM..TO`, or one seed. `to` is NaN if the text is invalid. */
function matchSeeds(text: string): { readonly from: number; readonly to: number } {
  const [, from, to = from] = /^(\d+)(?:\.\.(\d+))?$/.exec(text) ?? [];
  return { from: Number(from), to: Number.isSafeInteger(Number(to)) ? Number(to) : Number.NaN };
}

export function parseMinutes(text: string): number {
  return timeOption('--minutes', text, 'minutes', 0.000_01, 1_000_000);
}
