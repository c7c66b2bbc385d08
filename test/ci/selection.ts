/** Chooses the system and slow files of one run. */
import { distribute, rotationCpuSecondsMax, sumCpuSeconds, turnCount, type Cost } from './costs.ts';

export interface Priorities {
  readonly rotation: number;
  /** The files that failed when they last ran. */
  readonly failed: readonly string[];
  /** The files that concern recent changes, the closest first. */
  readonly related: readonly string[];
}

/**
 * The core, the failed files and those whose turn it is always run, so that no change can displace them. Related
 * files get the rest of the budget, and then the files that have waited longest.
 */
export function selectRotation(costs: readonly Cost[], { rotation, failed, related }: Priorities): string[] {
  const inTurn = (ahead: number): Cost[] =>
    costs.filter(({ turn }) => turn === (rotation + ahead) % turnCount);
  const selected = new Set([
    ...costs.filter(({ file, turn }) => turn === 'core' || failed.includes(file)),
    ...inTurn(0),
  ]);
  const candidates = related.flatMap((name) => costs.filter(({ file }) => file === name));
  for (let ahead = 1; ahead < turnCount; ahead++) candidates.push(...inTurn(ahead));
  for (const candidate of candidates) {
    if (sumCpuSeconds([...selected, candidate]) <= rotationCpuSecondsMax) selected.add(candidate);
  }
  return [...selected].map(({ file }) => file);
}

/** Returns the files of a shard such as `2/4`. */
export function selectShard(costs: readonly Cost[], shard: string): string[] {
  const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(shard)?.map(Number) ?? [];
  if (index < 1 || index > count || count > costs.length)
    throw new Error(`invalid --shard "${shard}": expected I/N with 1 <= I <= N <= ${costs.length}`);
  const shards = distribute(
    costs,
    Array.from({ length: count }, (): Cost[] => []),
  );
  return shards[index - 1]!.map(({ file }) => file);
}
