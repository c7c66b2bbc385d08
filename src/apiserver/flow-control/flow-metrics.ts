import type { Counter, CounterFamily, Histogram, HistogramFamily, Metrics } from '../../base/metrics.ts';
import type { FlowSchema } from './flow-schema.ts';
import type { PriorityLevels } from './priority-levels.ts';

const labelNames = ['flow_schema', 'priority_level'];

/** The metrics of API Priority and Fairness, under kube-apiserver's names. */
export class FlowMetrics {
  readonly #dispatched: CounterFamily;
  readonly #rejected: CounterFamily;
  readonly #waits: HistogramFamily;
  readonly #bySchema = new WeakMap<FlowSchema, readonly [Counter, Histogram]>();

  constructor(metrics: Metrics, levels: PriorityLevels) {
    this.#dispatched = metrics.counters(
      'apiserver_flowcontrol_dispatched_requests_total',
      'Number of requests that flow control admitted.',
      labelNames,
    );
    this.#rejected = metrics.counters(
      'apiserver_flowcontrol_rejected_requests_total',
      'Number of requests that flow control rejected.',
      [...labelNames, 'reason'],
    );
    this.#waits = metrics.histograms(
      'apiserver_flowcontrol_request_wait_duration_seconds',
      'How long requests waited for a seat.',
      ['execute', ...labelNames],
      [0, 0.005, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30],
    );
    for (const [limit, help] of [
      ['nominal', 'Seats of each priority level, before lending and borrowing.'],
      ['current', 'Seats of each priority level, after lending and borrowing.'],
    ] as const) {
      metrics.labelled(`apiserver_flowcontrol_${limit}_limit_seats`, help, 'gauge', ['priority_level'], () =>
        levels.all().map((level) => [[level.object.metadata.name], level[`${limit}Seats`]]),
      );
    }
  }

  dispatched(schema: FlowSchema, waitMillis: number): void {
    const series = this.#bySchema.getOrInsertComputed(schema, () => [
      this.#dispatched.of(...labelsOf(schema)),
      this.#waits.of('true', ...labelsOf(schema)),
    ]);
    series[0].add();
    series[1].observe(waitMillis / 1000);
  }

  rejected(
    schema: FlowSchema,
    waitMillis: number,
    reason: 'concurrency-limit' | 'queue-full' | 'time-out',
  ): void {
    this.#rejected.of(...labelsOf(schema), reason).add();
    this.#waits.of('false', ...labelsOf(schema)).observe(waitMillis / 1000);
  }
}

function labelsOf({ metadata, spec }: FlowSchema): readonly string[] {
  return [metadata.name, spec.priorityLevelConfiguration.name];
}
