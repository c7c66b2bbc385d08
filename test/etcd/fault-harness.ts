/** The checkers, operations and seeds of the gRPC client's randomized fault test. */

import { expect } from 'vitest';

import type { ObservationBus } from '../../sim/cluster/observations.ts';
import type { RandomStream } from '../../sim/engine/core/random-streams.ts';
import type { KvOperation } from '../../sim/cluster/kv-history.ts';
import type { MemberObserver } from '../../src/etcd/member/observer.ts';
import { decodeProposal } from '../../src/etcd/member/proposal-codec.ts';
import type { LeaseId } from '../../src/mvcc/types.ts';
import { shareOf } from '../thorough.ts';

export const keyPrefix = 'k/';
const keyCount = 4;
/** Allows for the hosts' clocks running at slightly different rates. */
const clockDriftMillis = 20;

/** Collects the violations that a run finds itself and those that the checkers report. */
export class Violations {
  readonly #found: string[] = [];

  add(message: string): void {
    this.#found.push(message);
  }

  /** Throws if there has been a violation so far. */
  check(bus: ObservationBus): void {
    const [violation] = bus.violations;
    if (violation !== undefined) throw new Error(`${violation.checker}: ${violation.message}`);
    if (this.#found.length > 0) throw new Error(this.#found.join('\n'));
  }

  /** Runs the checkers' final checks, and throws with all violations if there are any. */
  finish(bus: ObservationBus): void {
    const all = [...this.#found, ...bus.finish().map(({ checker, message }) => `${checker}: ${message}`)];
    if (all.length > 0) throw new Error(all.join('\n'));
  }
}

interface LeaseCheckerOptions {
  readonly ttlSeconds: number;
  readonly now: () => number;
  readonly violations: Violations;
  readonly coverage: { renewals: number; leasesEnded: number };
}

/** Checks that no lease is revoked before the TTL that its holder was granted has passed. */
export class LeaseChecker {
  readonly #options: LeaseCheckerOptions;
  readonly #validUntil = new Map<LeaseId, number>();
  readonly #revokedAt = new Map<LeaseId, number>();

  constructor(options: LeaseCheckerOptions) {
    this.#options = options;
  }

  /** Records a successful grant or renewal that the client requested at time `from`. */
  renewed(id: LeaseId, from: number): void {
    const { ttlSeconds, violations, coverage } = this.#options;
    coverage.renewals++;
    const until = from + ttlSeconds * 1000 - clockDriftMillis;
    const revokedAt = this.#revokedAt.get(id);
    if (revokedAt !== undefined && revokedAt < until) {
      violations.add(`lease ${id} was revoked at ${revokedAt}, but renewed at ${from} until ${until}`);
    }
    this.#validUntil.set(id, until);
  }

  /** Returns an observer that forwards to `inner` and also checks each revocation. */
  observe(inner: MemberObserver): MemberObserver {
    return {
      ...inner,
      applied: (member, entry, ...rest) => {
        inner.applied(member, entry, ...rest);
        if (entry.type === 'conf-change' || entry.data.length === 0) return;
        const { request } = decodeProposal(entry.data);
        if (request.type === 'lease-revoke' && !this.#revokedAt.has(request.id)) this.#revoked(request.id);
      },
    };
  }

  #revoked(id: LeaseId): void {
    const { violations, coverage } = this.#options;
    const now = this.#options.now();
    this.#revokedAt.set(id, now);
    coverage.leasesEnded++;
    const until = this.#validUntil.get(id) ?? 0;
    if (now < until) violations.add(`lease ${id} was revoked at ${now}, but was valid until ${until}`);
  }
}

/**
 * Generates a client's next operation. `value` is what it would write, and `seen` has the values that it last
 * read, which a compare-and-swap expects.
 */
export function randomOperation(
  random: RandomStream,
  value: string,
  seen: ReadonlyMap<string, string | undefined>,
): (KvOperation & { readonly key: string }) | 'compact' {
  const key = `${keyPrefix}${random.integer(keyCount)}`;
  const choice = random.integer(20);
  if (choice === 0) return 'compact';
  if (choice < 7) return { type: 'get', key };
  if (choice < 14) return { type: 'put', key, value };
  if (choice < 18) return { type: 'cas', key, from: seen.get(key), to: value };
  return { type: 'delete', key };
}

interface SeededRun {
  /** The injected faults, printed when the run fails. */
  readonly faultLog: readonly string[];
  /** How often the run reached each situation of interest. */
  readonly coverage: Readonly<Record<string, number>>;
  run(faultMillis: number): Promise<void>;
}

/** Returns the regression seeds, and a sample of `count` seeds from $FIRST_SEED or 1. With $SEEDS, it returns all. */
export function seedsOf(count: number, regressionSeeds: readonly number[]): readonly number[] {
  const first = Number(process.env['FIRST_SEED'] ?? 1);
  const range = Array.from({ length: count }, (_, i) => first + i);
  return [
    ...new Set([...(process.env['SEEDS'] === undefined ? shareOf(range, 4) : range), ...regressionSeeds]),
  ];
}

/**
 * Runs every seed with 20 s of faults and expects no violation. A run that never reaches a situation proves
 * nothing about it, so each must occur more than once per seed on average, and `rare` at least once in total.
 *
 * @returns the total coverage
 */
export async function expectSeedsToPass(
  seeds: readonly number[],
  createRun: (seed: number) => SeededRun,
  rare: string,
): Promise<Record<string, number>> {
  const failures: string[] = [];
  const coverage: Record<string, number> = {};
  for (const seed of seeds) {
    const run = createRun(seed);
    try {
      await run.run(20_000);
    } catch (error) {
      const reason = error instanceof Error ? error.stack : String(error);
      failures.push(`seed ${seed}: ${reason}\n${run.faultLog.join('\n')}`);
    }
    for (const [name, count] of Object.entries(run.coverage)) coverage[name] = (coverage[name] ?? 0) + count;
  }
  expect(failures.join('\n\n')).toBe('');
  for (const [name, count] of Object.entries(coverage)) {
    expect(count / seeds.length, `${name} per seed`).toBeGreaterThan(name === rare ? 0 : 1);
  }
  return coverage;
}
