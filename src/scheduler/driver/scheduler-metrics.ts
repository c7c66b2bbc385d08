import { exponentialBounds, HistogramFamily, Metrics } from '../../base/metrics.ts';
import type { CounterFamily } from '../../base/metrics.ts';
import { addProcessMetrics, type ProcessStats } from '../../base/process-metrics.ts';
import { addContainmentMetrics, type Containment } from '../../platform/containment.ts';
import type { QueueCounts } from '../queue.ts';

export type AttemptResult = 'scheduled' | 'unschedulable' | 'error';

const attemptLabels = ['profile', 'result'];

/**
 * The scheduler's metrics, with the names of kube-scheduler (pkg/scheduler/metrics). They span leadership
 * terms.
 */
export class SchedulerMetrics {
  readonly #metrics = new Metrics();
  readonly #attempts: CounterFamily;
  readonly #durations = new HistogramFamily(attemptLabels, exponentialBounds(0.001, 2, 15));
  /** Returns the queue sizes of the current term. Empty while another scheduler leads. */
  pending: () => Partial<QueueCounts> = () => ({});

  constructor(processStats: () => ProcessStats, containment: Containment) {
    addContainmentMetrics(this.#metrics, containment);
    addProcessMetrics(this.#metrics, processStats);
    this.#attempts = this.#metrics.counters(
      'scheduler_schedule_attempts_total',
      'Attempts to schedule a pod, by result.',
      attemptLabels,
    );
    this.#metrics.registerHistogram(
      'scheduler_scheduling_attempt_duration_seconds',
      'Duration of a scheduling attempt, including binding.',
      this.#durations,
    );
    this.#metrics.labelled(
      'scheduler_pending_pods',
      'Number of pending pods, by queue.',
      'gauge',
      ['queue'],
      () => Object.entries(this.pending()).map(([queue, podCount]) => [[queue], podCount] as const),
    );
  }

  observeAttempt(profile: string, result: AttemptResult, millis: number): void {
    this.#attempts.of(profile, result).add();
    this.#durations.of(profile, result).observe(millis / 1000);
  }

  text(): string {
    return this.#metrics.text();
  }
}
