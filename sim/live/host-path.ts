import type { GroundPath } from '../actions/fault-target.ts';
import type { PathFaults, Spell } from '../network/path.ts';

/**
 * The way from one test host to another. The switch between them drops packets and does nothing else: to TCP a way that is clogged
 * for a while is the same as one that is cut, for all that was lost is sent again.
 */
export class HostPath implements GroundPath {
  readonly faults: PathFaults;
  readonly #lose: (percent: number) => void;
  readonly #spells = new Set<Spell>();
  #loss: number | undefined;
  #cut = false;
  #clogged = false;

  /** `lose`: from now on so many of a hundred packets are lost on the way. */
  constructor(lose: (percent: number) => void) {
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
      // Scenarios that ask for these were refused.
      latencyMillis: undefined,
      slowness: 1,
      bytesPerSecond: undefined,
    };
  }

  get isCut(): boolean {
    return this.#cut;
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

  addSpell(spell: Spell): void {
    this.#spells.add(spell);
  }

  mend(): void {
    for (const spell of this.#spells) spell.cancel();
    this.#spells.clear();
    this.#change(() => {
      this.#loss = undefined;
      this.#cut = false;
      this.#clogged = false;
    });
  }

  /** The scenario was refused. */
  resetConnections(): void {}

  get #percent(): number {
    return this.#cut || this.#clogged ? 100 : Math.round((this.#loss ?? 0) * 100);
  }

  #change(change: () => void): void {
    const before = this.#percent;
    change();
    if (this.#percent !== before) this.#lose(this.#percent);
  }
}
