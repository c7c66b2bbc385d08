import { setTimeout as sleep } from 'node:timers/promises';

import { must } from '../../../src/base/assert.ts';
import type { EtcdOptions, Flavour } from '../../e2e/etcd-process.ts';
import { EarlierHashes } from './earlier-hashes.ts';
import { knownDifferences } from './known-differences.ts';
import {
  firstDifference,
  replaceBoundIds,
  normalizeResponse,
  normalizeStream,
  show,
  watchViolation,
} from './normalize.ts';
import { Side, type Response } from './side.ts';
import type { Step } from './step.ts';

/** Reports that the two servers responded differently to a step. */
export class DifferenceError extends Error {
  override readonly name = 'DifferenceError';
}

/** A normalized response on which both sides agree. */
export type Agreed = unknown;

/** Makes elections ten times faster, which also lowers the minimum lease TTL from two seconds to one. */
const flags = ['--heartbeat-interval', '10', '--election-timeout', '100'];
/** How long the streams of the two servers may differ without a further message. */
const agreeMillisMax = 8_000;
const agreeRoundsMin = 15;
const quietMillisDefault = 30;

/** A real etcd and the server under test, which receive the same requests. */
export class Pair {
  readonly #sides: readonly [Side, Side];
  readonly #label: string;
  readonly #earlierHashes = new EarlierHashes();
  /** The number of comparisons made, so that a test can tell finding no difference from comparing nothing. */
  comparisons = 0;

  private constructor(sides: readonly [Side, Side], label: string) {
    this.#sides = sides;
    this.#label = label;
  }

  /**
   * Starts both servers. `label` is printed with any difference, and should include the seed that reproduces
   * it.
   */
  static async start(
    label: string,
    { options = {} }: { options?: Partial<EtcdOptions> } = {},
  ): Promise<Pair> {
    const all = { ...options, flags: [...flags, ...(options.flags ?? [])] };
    const started = await Promise.allSettled(
      flavoursUnderTest().map((flavour) => Side.start({ ...all, flavour })),
    );
    const sides = started.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    const failed = started.find((one) => one.status === 'rejected');
    if (failed !== undefined) {
      await Promise.all(sides.map((side) => side.close()));
      throw failed.reason;
    }
    await Promise.all(sides.map((side) => side.clusterVersionDecided()));
    return new Pair([must(sides[0]), must(sides[1])], label);
  }

  /**
   * Runs all steps and compares every response.
   *
   * @throws DifferenceError at the first difference. With `continueOnDifference`, which suits independent
   * steps, it throws at the end with all differences.
   */
  async run(steps: readonly Step[], { continueOnDifference = false } = {}): Promise<void> {
    const found: DifferenceError[] = [];
    for (const [index, step] of steps.entries()) {
      try {
        await this.step(step, index);
      } catch (error) {
        if (!continueOnDifference || !(error instanceof DifferenceError)) throw error;
        found.push(error);
        for (const side of this.#sides) side.clearMessages();
      }
    }
    if (found.length > 0) throw new DifferenceError(found.map(({ message }) => message).join('\n'));
    for (const side of this.#sides) {
      if (!side.process.running)
        throw new Error(`${this.#label}: a server has exited:\n${side.process.output}`);
    }
  }

  /**
   * Runs one step on both servers. Resolves with their normalized common response.
   *
   * @throws DifferenceError
   */
  async step(step: Step, index = this.comparisons): Promise<Agreed> {
    if ('settle' in step) return this.#settle(step, index);
    await this.#earlierHashes.recordBefore(step, this.#sides);
    const [left, right] = await Promise.all(
      this.#sides.map(async (side) => {
        const response = await perform(side, step);
        return response === undefined
          ? undefined
          : replaceBoundIds(normalizeResponse(step, response), side.bindings);
      }),
    );
    if (left !== undefined) this.#compare(step, index, left, right);
    return left;
  }

  /** Ends a sequence by comparing the hashes of all revisions. */
  async compareHashes(): Promise<void> {
    await this.step({ settle: true, quietMillis: 150 });
    // Uses an explicit revision, because after a compaction at 0, revision 0 returns that compaction's hash.
    await this.step({ call: 'Maintenance.HashKV', request: { revision: { ref: 'revision' } } });
  }

  async close(): Promise<void> {
    await Promise.all(this.#sides.map((side) => side.close()));
  }

  async #settle(step: Extract<Step, { settle: true }>, index: number): Promise<Agreed> {
    let quiet = { since: performance.now(), rounds: 0 };
    for (;;) {
      const before = this.#messageCount();
      await sleep(step.quietMillis ?? quietMillisDefault);
      if (this.#messageCount() !== before) {
        quiet = { since: performance.now(), rounds: 0 };
        continue;
      }
      // On a busy machine, elapsed time alone does not show that the servers have run.
      const late = ++quiet.rounds >= agreeRoundsMin && performance.now() - quiet.since >= agreeMillisMax;
      if (!late && this.#sides.some((side) => !side.responded)) continue;
      const [left, right] = this.#sides.map((side) =>
        Object.fromEntries(
          [...side.streams].map(([name, log]) => [
            name,
            replaceBoundIds(normalizeStream(log), side.bindings),
          ]),
        ),
      );
      const agreed = firstDifference(this.#aligned(step, left, right), right) === undefined;
      if (!agreed && !late) continue;
      this.#compare(step, index, left, right);
      for (const side of this.#sides) {
        for (const [name, log] of side.streams) {
          const violation = log.type === 'WatchResponse' ? watchViolation(log) : undefined;
          if (violation !== undefined)
            throw this.#difference(step, index, `${side.process.name}: ${name}: ${violation}`);
        }
      }
      return left;
    }
  }

  #messageCount(): number {
    let count = 0;
    for (const side of this.#sides) {
      for (const { messages, ended } of side.streams.values())
        count += messages.length + (ended === undefined ? 0 : 1);
    }
    return count;
  }

  #compare(step: Step, index: number, left: unknown, right: unknown): void {
    this.comparisons += 1;
    const expected = this.#aligned(step, left, right);
    const found = firstDifference(expected, right);
    if (found === undefined) return;
    throw this.#difference(
      step,
      index,
      `${found}\n  etcd:    ${show(expected).slice(0, 3000)}\n  drydock: ${show(right).slice(0, 3000)}`,
    );
  }

  #aligned(step: Step, etcd: unknown, drydock: unknown): unknown {
    const aligned = knownDifferences.reduce((response, { align }) => align(step, response, drydock), etcd);
    return this.#earlierHashes.align(step, aligned);
  }

  #difference(step: Step, index: number, what: string): DifferenceError {
    return new DifferenceError(`${this.#label}, step ${index}: ${show(step).slice(0, 3000)}\n  ${what}`);
  }
}

async function perform(side: Side, step: Exclude<Step, { settle: true }>): Promise<Response | undefined> {
  if ('call' in step) return side.unary(step);
  if ('join' in step) return side.join(step.join);
  if ('http' in step) return side.http(step);
  if ('open' in step) side.open(step.open, step.method, step.as, step.metadata);
  else if ('send' in step) side.send(step.send, step.request, step.raw);
  else if ('halfClose' in step) side.halfClose(step.halfClose);
  else if ('cancel' in step) side.cancel(step.cancel);
  else if ('sleepMillis' in step) await sleep(step.sleepMillis);
  else await side.restart(step.restart);
  return undefined;
}

/**
 * DRYDOCK_DIFFERENTIAL_SIDES=etcd,etcd runs a real etcd on both sides. The suite must then find no
 * difference.
 */
function flavoursUnderTest(): [Flavour, Flavour] {
  const [left = 'etcd', right = 'drydock'] = (process.env['DRYDOCK_DIFFERENTIAL_SIDES'] ?? '')
    .split(',')
    .filter(Boolean);
  return [left as Flavour, right as Flavour];
}
