import type { ObjectTracker } from './object-tracker.ts';
import type { Fault } from './plan.ts';
import type { ObjectEvent, RunRequest } from './run-record.ts';
import { compareSchedule, learnSchedules, tickMillis, ticksOf } from './schedules.ts';
import type { Schedule } from './state/checkpoint.ts';
import { expectedAt } from './state/reference.ts';
import type { Symptom } from './state/symptom.ts';

/** A fault is derived from one of up to four ticks of the first run. */
const faultWaitPeriods = 4.25;

/** Decides how long one change lasts for the sake of scheduled work. Only a change with a fault waits for ticks. */
export class ScheduleWatch {
  /** The times at which a fault lasted or the controller was not working. */
  readonly disturbances: number[] = [];
  readonly #request: RunRequest;
  readonly #objects: ObjectTracker;
  readonly #startMillis: number;

  constructor(request: RunRequest, objects: ObjectTracker, startMillis: number) {
    this.#request = request;
    this.#objects = objects;
    this.#startMillis = startMillis;
  }

  /** Returns the schedules, or undefined while more ticks are needed. */
  learn(nowMillis: number): readonly Schedule[] | undefined {
    const { waitMillis, settleMillis } = this.#request;
    const events = this.#events;
    const schedules = learnSchedules(events);
    const isKnown = [...ticksOf(events)].every(([series, ticks]) => {
      const waitedMillis = nowMillis - ticks.at(-1)![0]!.atMillis;
      return waitedMillis > (schedules.some((one) => one.series === series) ? tickMillis : 2 * settleMillis);
    });
    return isKnown || nowMillis - this.#startMillis > 2 * waitMillis ? schedules : undefined;
  }

  /** Returns what the faults have done to the schedules, or undefined while more ticks are needed. */
  compare(injected: ReadonlyMap<Fault, number>, nowMillis: number): readonly Symptom[] | undefined {
    const { change } = this.#objects;
    const { plan, reference } = this.#request;
    const { schedules = [] } = expectedAt(reference, change) ?? {};
    const faults = plan.faults.filter((one) => (one.fault === 'stale' ? one.restart : one.change) === change);
    // A correct controller follows a wrong clock, and the schedule of an earlier change in a stale cache.
    const isMisled = faults.some(
      (one) => injected.has(one) && (one.fault === 'clock-jump' || one.change !== change),
    );
    if (schedules.length === 0 || isMisled) return [];
    const events = this.#events;
    const isPending = (fault: Fault): boolean =>
      fault.fault === 'stale'
        ? fault.change === change &&
          schedules.some(({ series }) => (ticksOf(events).get(series)?.length ?? 0) < 2)
        : !injected.has(fault);
    const waitMillis = faultWaitPeriods * Math.max(...schedules.map(({ periodMillis }) => periodMillis));
    if (nowMillis - this.#startMillis < waitMillis && faults.some(isPending)) return undefined;
    const times = faults.flatMap((fault) => injected.get(fault) ?? []);
    if (times.length === 0) return [];
    const disturbances = [...times, ...this.disturbances].toSorted((a, b) => a - b);
    const results = schedules.map((one) => compareSchedule(one, { events, disturbances, nowMillis }));
    return results.every((one) => one !== undefined) ? results.flat() : undefined;
  }

  get #events(): readonly ObjectEvent[] {
    return this.#objects.events.filter(({ change }) => change === this.#objects.change);
  }
}
