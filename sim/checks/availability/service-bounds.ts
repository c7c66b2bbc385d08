import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { fullMillisOf } from './outage-tracker.ts';
import type { Measurement, Outage } from '../../cluster/service-report.ts';
import { outageText, percentText } from './service-text.ts';

/** Returns how a measurement violates a bound, and the outage that contributes most. */
type Rule = (measurement: Measurement) => { readonly problem: string; readonly outage: Outage } | undefined;

/** A name of its own keeps `sim shrink` from reducing an outage to an application that never starts. */
export const neverAnsweredName = 'service-answers';

/** Checks a bound for every Service of the `service` workload. A Service that never answered fails the run. */
class ServiceBound implements Checker {
  readonly name: string;
  readonly factTypes: readonly FactType[] = ['services-measured'];
  readonly #rule: Rule;
  exercised = false;

  constructor(name: string, rule: Rule) {
    this.name = name;
    this.#rule = rule;
  }

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'services-measured') return undefined;
    for (const report of observation.services) {
      if (report.status === 'not-tested') continue;
      this.exercised = true;
      if (report.status !== 'measured') {
        const message = `Service ${report.service} never answered: ${report.reason}`;
        this.exercised = false;
        return { checker: neverAnsweredName, atMillis: observation.atMillis, message };
      }
      const found = this.#rule(report);
      if (found === undefined) continue;
      const { startMillis, cause, objects } = found.outage;
      const message = `Service ${report.service} ${found.problem}: ${cause}`;
      return { checker: this.name, atMillis: startMillis, message, objects };
    }
    return undefined;
  }

  finish(): undefined {
    return undefined;
  }
}

/** `shareMin` is from 0 to 1. */
export function availabilityBound(shareMin: number): Checker {
  return new ServiceBound('availability', ({ availability, outages }) => {
    if (availability >= shareMin) return undefined;
    const problem = `answered ${percentText(availability)} of the requests, less than ${percentText(shareMin)}`;
    return { problem, outage: outages.reduce((a, b) => (b.failures > a.failures ? b : a)) };
  });
}

export function longestOutageBound(millisMax: number): Checker {
  return new ServiceBound('longest-outage', ({ outages }) => {
    const outage = outages.find((one) => fullMillisOf(one) > millisMax);
    return (
      outage && { problem: `was ${outageText(outage)}, longer than ${secondsText(millisMax, 1)}`, outage }
    );
  });
}
