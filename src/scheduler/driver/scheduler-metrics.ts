import { exponentialBounds } from '../../base/metrics.ts';
import type { CounterFamily, Histogram, HistogramFamily, Metrics } from '../../base/metrics.ts';
import type { QueueCounts } from '../queue.ts';
import type { PodView } from '../state/pod-view.ts';

export type AttemptResult = 'scheduled' | 'unschedulable' | 'error';

const attemptLabels = ['profile', 'result'];
const cycleBounds = exponentialBounds(0.001, 2, 15);
/** Pods with at least this many attempts share one value of the `attempts` label. */
const attemptsLabelMax = 15;

/**
 * The scheduler's metrics, with the names of kube-scheduler (pkg/scheduler/metrics). They span leadership
 * terms.
 */
export class SchedulerMetrics {
  readonly #attempts: CounterFamily;
  readonly #attemptSeconds: HistogramFamily;
  readonly #algorithmSeconds: Histogram;
  readonly #podSeconds: HistogramFamily;
  readonly #podAttempts: Histogram;
  readonly #victims: Histogram;
  /** The attempts so far for each pod that is still pending, by UID. */
  readonly #pods = new Map<string, { readonly firstAtMillis: number; count: number }>();
  #pending: (() => QueueCounts) | undefined;

  constructor(metrics: Metrics) {
    this.#attempts = metrics.counters(
      'scheduler_schedule_attempts_total',
      'Attempts to schedule a pod, by result.',
      attemptLabels,
    );
    this.#attemptSeconds = metrics.histograms(
      'scheduler_scheduling_attempt_duration_seconds',
      'Duration of a scheduling attempt, including binding.',
      attemptLabels,
      cycleBounds,
    );
    this.#algorithmSeconds = metrics.histogram(
      'scheduler_scheduling_algorithm_duration_seconds',
      'Duration of a scheduling decision, excluding binding.',
      cycleBounds,
    );
    this.#podSeconds = metrics.histograms(
      'scheduler_pod_scheduling_sli_duration_seconds',
      'Time from the first attempt to schedule a pod until it is bound.',
      ['attempts'],
      exponentialBounds(0.01, 2, 20),
    );
    this.#podAttempts = metrics.histogram(
      'scheduler_pod_scheduling_attempts',
      'Number of attempts until a pod is bound.',
      exponentialBounds(1, 2, 5),
    );
    this.#victims = metrics.histogram(
      'scheduler_preemption_victims',
      'Number of pods selected for eviction by one preemption.',
      exponentialBounds(1, 2, 7),
    );
    metrics.labelled('scheduler_pending_pods', 'Number of pending pods, by queue.', 'gauge', ['queue'], () =>
      Object.entries(this.#pending?.() ?? {}).map(([queue, podCount]) => [[queue], podCount] as const),
    );
  }

  /** Reports the queue sizes of a leadership term until `signal` aborts. */
  beginTerm(pending: () => QueueCounts, signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#pending = pending;
    this.#pods.clear();
    signal.addEventListener('abort', () => (this.#pending = undefined), { once: true });
  }

  observeDecision(millis: number): void {
    this.#algorithmSeconds.observe(millis / 1000);
  }

  observeAttempt(
    { uid, shape }: PodView,
    result: AttemptResult,
    startMillis: number,
    endMillis: number,
  ): void {
    this.#attempts.of(shape.schedulerName, result).add();
    this.#attemptSeconds.of(shape.schedulerName, result).observe((endMillis - startMillis) / 1000);
    const attempts = this.#pods.get(uid) ?? { firstAtMillis: startMillis, count: 0 };
    attempts.count++;
    if (result !== 'scheduled') return void this.#pods.set(uid, attempts);
    this.forget(uid);
    const label = attempts.count < attemptsLabelMax ? String(attempts.count) : `${attemptsLabelMax}+`;
    this.#podSeconds.of(label).observe((endMillis - attempts.firstAtMillis) / 1000);
    this.#podAttempts.observe(attempts.count);
  }

  observePreemption(victimCount: number): void {
    this.#victims.observe(victimCount);
  }

  /** Must be called for a deleted pod. */
  forget(uid: string): void {
    this.#pods.delete(uid);
  }
}
