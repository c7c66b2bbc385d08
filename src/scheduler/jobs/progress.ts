import type { PreemptionCost } from './queue-policy.ts';

export const restartFromZero: PreemptionCost = { progress: 'restart', overheadMillis: 0 };

/** The work of one job across its runs. Work is measured as run time at speed 1. */
export class JobProgress {
  /** The true run time. Infinity if it is unknown or the job never ends. */
  readonly runMillis: number;
  /** The time at which the current run completes the job. Infinity while the job is not running. */
  endMillis = Infinity;
  /** The run time of earlier runs that was repeated or spent on overhead. */
  wastedMillis = 0;
  /** The work that was left at `#sinceMillis`. */
  #workMillis: number;
  #attainedMillis: number;
  /** The run time whose work a restart would discard. */
  #keptMillis = 0;
  #sinceMillis: number | undefined;
  #speed = 1;

  /** `attainedMillis` is the service that the job received before this scheduler knew it. */
  constructor(runMillis: number, attainedMillis = 0) {
    this.runMillis = runMillis;
    this.#workMillis = Math.max(0, runMillis - attainedMillis);
    this.#attainedMillis = attainedMillis;
  }

  attainedMillis(nowMillis: number): number {
    return this.#attainedMillis + this.#elapsedMillis(nowMillis);
  }

  remainingMillis(nowMillis: number): number {
    return Math.max(0, this.#workMillis - this.#elapsedMillis(nowMillis) * this.#speed);
  }

  /** Starts a run. At speed 2, the job takes half its run time. */
  start(nowMillis: number, speed = 1): void {
    this.#sinceMillis = nowMillis;
    this.#speed = speed;
    this.endMillis = nowMillis + this.#workMillis / speed;
  }

  /** Ends the current run. `cost` is absent if the job completed or was cancelled. */
  stop(nowMillis: number, cost?: PreemptionCost): void {
    this.#settle(nowMillis);
    this.#sinceMillis = undefined;
    this.endMillis = Infinity;
    if (cost === undefined) return;
    if (cost.progress === 'restart') {
      this.#workMillis = this.runMillis;
      this.wastedMillis += this.#keptMillis;
      this.#keptMillis = 0;
    }
    this.#addOverhead(cost.overheadMillis);
  }

  /** Adds work to the job. */
  charge(nowMillis: number, millis: number): void {
    this.#settle(nowMillis);
    this.#addOverhead(millis);
    if (this.#sinceMillis !== undefined) this.start(nowMillis, this.#speed);
  }

  #addOverhead(millis: number): void {
    this.#workMillis += millis;
    this.wastedMillis += millis;
  }

  #settle(nowMillis: number): void {
    const elapsedMillis = this.#elapsedMillis(nowMillis);
    this.#workMillis = this.remainingMillis(nowMillis);
    this.#attainedMillis += elapsedMillis;
    this.#keptMillis += elapsedMillis;
  }

  #elapsedMillis(nowMillis: number): number {
    return this.#sinceMillis === undefined ? 0 : nowMillis - this.#sinceMillis;
  }
}
