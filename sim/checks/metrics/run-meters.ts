import type { MemberId } from '../../../src/raft/types.ts';
import type { LoadTally } from '../../cluster/load/load-tally.ts';
import type { Checker } from '../../cluster/observations.ts';
import type { ApplicationReport } from '../../cluster/service-report.ts';
import { apiLoadReadings, ListMeter } from './api-meters.ts';
import { ClientMeter } from './client-meter.ts';
import { ElectionMeter, type Election } from './election-meter.ts';
import { describeMetric, readingOf, type Measured, type Reading } from './metric.ts';
import { ReplicationMeter } from './replication-meter.ts';
import { applicationReadings } from './service-metrics.ts';

export const endedEarlyText = 'the run ended early';

interface MeasuredRun extends ApplicationReport {
  readonly nowMillis: number;
  /** Set if a violation or a step stopped the run before its expectations were decided. */
  readonly hasEndedEarly: boolean;
  /** When the `kv` clients were to stop, if the run has any. */
  readonly kvUntilMillis: number | undefined;
  /** A real run polls the leader, so it can count the changes, but not time them. A lean control plane has no Raft. */
  readonly raft: 'observed' | 'polled' | 'none';
  readonly apiLoads?: readonly LoadTally[];
  nameOf(member: MemberId): string;
}

export interface Measurement {
  readonly readings: ReadonlyMap<string, Reading>;
  /** The fields of the run's report. */
  readonly fields: Measured & { readonly elections?: readonly Election[] };
}

/** The meters of one run, in simulation or on real processes. No other code measures what a bound limits. */
export class RunMeters {
  readonly clients = new ClientMeter();
  readonly #elections = new ElectionMeter();
  readonly #replication = new ReplicationMeter();
  readonly #lists = new ListMeter();
  readonly observers: readonly Checker[] = [this.#elections, this.#replication, this.clients, this.#lists];

  measure(run: MeasuredRun): Measurement {
    const { nowMillis, kvUntilMillis, raft, apiLoads = [] } = run;
    const { readings: ofElections, elections } = this.#elections.report(nowMillis, run.nameOf);
    const all = {
      ...(raft === 'observed' && { ...ofElections, ...this.#replication.metrics }),
      ...(raft === 'polled' && {
        elections: ofElections['elections']!,
        'leader-changes': ofElections['leader-changes']!,
      }),
      ...this.clients.readings(kvUntilMillis === undefined ? undefined : Math.min(kvUntilMillis, nowMillis)),
      ...this.#lists.readings,
      ...applicationReadings(run),
      ...apiLoadReadings(apiLoads, nowMillis),
    };
    const readings = new Map(
      Object.entries(all).map(([name, reading]) => {
        // Counts grow with the length of a run, unlike rates and the times of single events.
        const isPartial = run.hasEndedEarly && ['', 'B'].includes(describeMetric(name).unit);
        return [name, { ...readingOf(reading), ...(isPartial && { cutShort: endedEarlyText }) }];
      }),
    );
    const cutShort = [...readings].flatMap(([name, one]) => (one.cutShort === undefined ? [] : name));
    const metrics = Object.fromEntries([...readings].map(([name, { value }]) => [name, value]));
    return {
      readings,
      fields: {
        metrics,
        ...(cutShort.length > 0 && { cutShort }),
        ...(raft === 'observed' && { elections }),
      },
    };
  }
}
