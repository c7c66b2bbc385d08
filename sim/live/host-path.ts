import { assert } from '../../src/base/assert.ts';
import type { TargetPath } from '../engine/fault-target.ts';
import type { PathFaults, RecurringFault } from '../engine/network/path.ts';
import type { TestHost } from '../test-hosts/test-host.ts';

/**
 * The network path from one test host to another. The switch between them drops its packets. For TCP, a
 * temporary clog is the same as a cut, because lost packets are retransmitted.
 */
export class HostPath implements TargetPath {
  readonly from: TestHost;
  readonly to: TestHost;
  readonly faults: PathFaults;
  readonly #lose: (percent: number) => void;
  readonly #spells = new Set<RecurringFault>();
  #loss: number | undefined;
  #cut = false;
  #clogged = false;

  /** `lose` sets the percentage of packets that the path drops. */
  constructor([from, to]: readonly [TestHost, TestHost], lose: (percent: number) => void) {
    this.from = from;
    this.to = to;
    this.#lose = lose;
    const changed = (loss: number | undefined): void => this.#change(() => (this.#loss = loss));
    const lossNow = (): number | undefined => this.#loss;
    this.faults = {
      get lossProbability() {
        return lossNow();
      },
      set lossProbability(loss) {
        changed(loss);
      },
      // faults/injected-faults.ts reads these.
      latencyMillis: undefined,
      slowness: 1,
      bytesPerSecond: undefined,
      filters: [],
    };
  }

  get isBlocked(): boolean {
    return this.#cut || this.#clogged;
  }

  get isCut(): boolean {
    return this.#cut;
  }

  /** The number of faults with timers that the path has had since it was last healed. */
  get recurringFaultCount(): number {
    return this.#spells.size;
  }

  cut(): void {
    this.#change(() => (this.#cut = true));
  }

  heal(): void {
    this.#change(() => (this.#cut = false));
  }

  clog(): void {
    this.#change(() => (this.#clogged = true));
  }

  unclog(): void {
    this.#change(() => (this.#clogged = false));
  }

  addRecurringFault(spell: RecurringFault): void {
    this.#spells.add(spell);
  }

  clearFaults(): void {
    for (const spell of this.#spells) spell.cancel();
    this.#spells.clear();
    this.#change(() => {
      this.#loss = undefined;
      this.#cut = false;
      this.#clogged = false;
    });
    Object.assign(this.faults, { latencyMillis: undefined, slowness: 1, bytesPerSecond: undefined });
  }

  resetConnections(): void {
    assert(false, 'the connections of real hosts are reset through RealFaults');
  }

  get #percent(): number {
    return this.#cut || this.#clogged ? 100 : Math.round((this.#loss ?? 0) * 100);
  }

  #change(change: () => void): void {
    const before = this.#percent;
    change();
    if (this.#percent !== before) this.#lose(this.#percent);
  }
}
