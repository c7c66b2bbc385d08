import { Fifo } from '../base/fifo.ts';
import type { Clock, Timer } from './clock.ts';
import type { Sliced } from '../base/sliced.ts';

/** Runs one synchronous step of a request, such as decoding or validation, at once or when its turn comes. */
export type StepRunner = <T>(step: () => T | Promise<T>) => T | Promise<T>;

/** The runner for work that is not paced, such as the server's own writes. */
export const runAtOnce: StepRunner = (step) => step();

/** Runs each slice of an operation as a step. */
export async function runSliced<T>(runStep: StepRunner, operation: Sliced<T>): Promise<T> {
  const resume = (): IteratorResult<void, T> => operation.next();
  for (;;) {
    const pending = runStep(resume);
    const slice = pending instanceof Promise ? await pending : pending;
    if (slice.done === true) return slice.value;
  }
}

/** Runs an operation on its own. Whenever it has computed for a slice, timers and other work run. */
export function runInSlices<T>(clock: Clock, name: string, operation: Sliced<T>): Promise<T> {
  return runSliced(new StepPacer(clock).runnerOf(name), joinShortSlices(clock, operation));
}

/** A slow flow gets one step in each iteration of the event loop, so a step must not be as short as one object. */
function* joinShortSlices<T>(clock: Clock, operation: Sliced<T>): Sliced<T> {
  for (;;) {
    const endMillis = clock.monotonicMillis() + sliceMillis / 2;
    do {
      const slice = operation.next();
      if (slice.done === true) return slice.value;
    } while (clock.monotonicMillis() < endMillis);
    yield;
  }
}

/** After steps have run for this long, further ones wait for the next event loop iteration. */
export const sliceMillis = 25;
/** The longest pause after a slow step. It is long enough for a TLS handshake and a write to the store. */
const pauseMillisMax = 100;
/** Reading the CPU time is a system call, so steps that start within this time share one reading. */
const cpuReadingAgeMillisMax = 100;

/** The time for which a process has not computed: the monotonic time minus its CPU time. */
interface CpuReading {
  readonly atMillis: number;
  readonly idleMillis: number;
}

/** The last reading of each clock, which all pacers share. */
const cpuReadings = new WeakMap<Clock, CpuReading>();

function readCpu(clock: Clock): CpuReading {
  const atMillis = clock.monotonicMillis();
  const reading = { atMillis, idleMillis: atMillis - (clock.cpuMillis?.() ?? atMillis) };
  cpuReadings.set(clock, reading);
  return reading;
}

/**
 * Shares the event loop among requests or reconciles. A step that computes for longer than a slice makes its
 * flow slow. Slow flows take turns, and all of them pause after each slow step. Other work therefore waits for
 * one slow step, even if it needs many iterations. A flow is no longer slow once it has no step for its turn.
 *
 * A caller has one step at a time, so the number of seats or workers bounds the queues. Steps take no
 * simulated time, so in simulation they always run at once.
 */
export class StepPacer {
  readonly #clock: Clock;
  /** The queued steps of each slow flow, in the order of their turns. */
  readonly #slowFlows = new Map<string, Fifo<() => void>>();
  /** The steps of other flows that did not fit into the current slice. */
  readonly #deferred = new Fifo<{ readonly flow: string; readonly run: () => void }>();
  #spentMillis = 0;
  #isScheduled = false;
  #pause: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `describe` names the work for the log. It is called only after a long step. */
  runnerOf(flow: string, describe = (): string => flow): StepRunner {
    return (step) => {
      const queue = this.#slowFlows.get(flow);
      if (queue === undefined && this.#spentMillis < sliceMillis) return this.#measure(flow, describe, step);
      return new Promise((resolve) => {
        // The inner promise turns an exception into a rejection.
        const run = (): void => resolve(new Promise((done) => done(this.#measure(flow, describe, step))));
        if (queue === undefined) this.#deferred.push({ flow, run });
        else queue.push(run);
      });
    };
  }

  #measure<T>(flow: string, describe: () => string, step: () => T): T {
    const startMillis = this.#clock.monotonicMillis();
    let reading = cpuReadings.get(this.#clock);
    if (reading === undefined || startMillis - reading.atMillis > cpuReadingAgeMillisMax)
      reading = readCpu(this.#clock);
    try {
      return step();
    } finally {
      const millis = this.#clock.monotonicMillis() - startMillis;
      this.#spentMillis += millis;
      if (this.#spentMillis >= sliceMillis) this.#schedule();
      if (millis >= sliceMillis) {
        this.#clock.reportLongStep?.(describe(), millis);
        if (!this.#wasPreempted(reading, millis)) this.#pauseAfter(flow, millis);
      }
    }
  }

  /**
   * Reports whether a long step may have used less than a slice of CPU time. On a busy host that happens to steps of every
   * flow, including lease renewals, and pausing all those flows would nearly stop the server. All idle time since
   * `reading` counts against the step, which errs only if the process had time to spare.
   */
  #wasPreempted(reading: CpuReading, stepMillis: number): boolean {
    return stepMillis - (readCpu(this.#clock).idleMillis - reading.idleMillis) < sliceMillis;
  }

  #pauseAfter(flow: string, stepMillis: number): void {
    if (!this.#slowFlows.has(flow)) this.#slowFlows.set(flow, new Fifo());
    this.#pause?.cancel();
    this.#pause = this.#clock.setTimer(Math.min(stepMillis, pauseMillisMax), () => {
      this.#pause = undefined;
      this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.setTimer(0, () => {
      this.#isScheduled = false;
      this.#spentMillis = 0;
      if (this.#pause === undefined) this.#runSlowFlow();
      // The other flows get a slice of their own, so that neither group can starve the other.
      this.#spentMillis = 0;
      this.#runDeferred();
    });
  }

  #runSlowFlow(): void {
    for (const [flow, queue] of this.#slowFlows) {
      this.#slowFlows.delete(flow);
      if (queue.size === 0) continue;
      this.#slowFlows.set(flow, queue);
      while (queue.size > 0 && this.#spentMillis < sliceMillis) queue.shift()!();
      this.#schedule();
      return;
    }
  }

  #runDeferred(): void {
    while (this.#deferred.size > 0 && this.#spentMillis < sliceMillis) {
      const { flow, run } = this.#deferred.shift()!;
      const queue = this.#slowFlows.get(flow);
      if (queue === undefined) run();
      else queue.push(run);
    }
  }
}
