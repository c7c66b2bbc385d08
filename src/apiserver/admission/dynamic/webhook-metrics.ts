import { mapOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import type { CounterFamily, HistogramFamily, Metrics } from '../../../base/metrics.ts';
import type { Result } from '../../../base/result.ts';

interface WebhookCall {
  readonly name: string;
  readonly operation: string;
  readonly type: 'admit' | 'validating';
  readonly failsOpen: boolean;
  readonly millis: number;
}

/** Limits the values of the `rejection_code` label, which a webhook chooses. */
const rejectionCodeMax = 600;

/** The metrics of admission webhooks, under kube-apiserver's names. */
export class WebhookMetrics {
  readonly #durations: HistogramFamily;
  readonly #rejections: CounterFamily;
  readonly #failedOpen: CounterFamily;

  constructor(metrics: Metrics) {
    this.#durations = metrics.histograms(
      'apiserver_admission_webhook_admission_duration_seconds',
      'Latency of admission webhook calls.',
      ['name', 'operation', 'rejected', 'type'],
      [0.005, 0.025, 0.1, 0.5, 1, 2.5, 10, 25],
    );
    this.#rejections = metrics.counters(
      'apiserver_admission_webhook_rejection_count',
      'Number of requests that were rejected because a webhook denied them or failed.',
      ['error_type', 'name', 'operation', 'rejection_code', 'type'],
    );
    this.#failedOpen = metrics.counters(
      'apiserver_admission_webhook_fail_open_count',
      'Number of failed webhook calls that the failure policy ignored.',
      ['name', 'type'],
    );
  }

  observe(
    { name, operation, type, failsOpen, millis }: WebhookCall,
    response: Result<JsonMap, string>,
  ): void {
    const isRejected = response.ok ? response.value['allowed'] !== true : !failsOpen;
    this.#durations.of(name, operation, String(isRejected), type).observe(millis / 1000);
    if (!isRejected) {
      if (!response.ok) this.#failedOpen.of(name, type).add();
      return;
    }
    const given = response.ok ? Number(mapOf(response.value['status'])['code'] ?? 0) : 500;
    const code = Math.min(Math.max(given, 400), rejectionCodeMax);
    const errorType = response.ok ? 'no_error' : 'calling_webhook_error';
    this.#rejections.of(errorType, name, operation, String(code), type).add();
  }
}
