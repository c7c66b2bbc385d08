import { dictionary } from '../base/dictionary.ts';
import { seriesMax } from '../base/metrics.ts';
import type { Counter, CounterFamily, Histogram, HistogramFamily, Metrics } from '../base/metrics.ts';
import type { Clock } from '../platform/clock.ts';
import type { HttpServerRequest } from '../platform/http.ts';
import { isLongRunning } from './requests/long-running.ts';
import type { RequestInfo } from './requests/request-info.ts';

/** Kubernetes' histogram buckets, in seconds. */
export const durationBounds = [
  0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60,
];
const sliBounds = durationBounds.filter((bound) => bound >= 0.05);
const hourSeconds = 3600;
const certificateBounds = [
  ...[0, 0.5, 1, 2, 6, 12].map((hours) => hours * hourSeconds),
  ...[1, 2, 4, 7, 30, 90, 180, 360].map((days) => days * 24 * hourSeconds),
];
const labelNames = ['component', 'group', 'resource', 'scope', 'subresource', 'verb', 'version'];
/** The non-resource paths that get a label value, which is `subresource` as in kube-apiserver. */
const labelledPaths: ReadonlySet<string> = new Set(['/healthz', '/livez', '/readyz', '/metrics', '/version']);

const verbLabels = dictionary<string>({
  create: 'POST',
  update: 'PUT',
  patch: 'PATCH',
  delete: 'DELETE',
  deletecollection: 'DELETE',
  get: 'GET',
  list: 'LIST',
  watch: 'WATCH',
  GET: 'GET',
  HEAD: 'HEAD',
  POST: 'POST',
});

/** The metrics for one combination of request labels. */
interface Series {
  readonly labels: readonly string[];
  readonly dryRun: string;
  /** Undefined for watches and streams, which last as long as the client wants. */
  readonly durations: { readonly whole: Histogram; readonly sli: Histogram } | undefined;
  readonly byCode: Map<number, Counter>;
}

/** The measurement of one request. */
export class RequestMeter {
  readonly request: HttpServerRequest;
  readonly info: RequestInfo;
  readonly startMillis: number;
  /** Set if the server gave up on the request, because of its timeout or flow control. */
  isTerminated = false;
  /** The time spent in flow control queues and admission webhooks. */
  excludedMillis = 0;
  #excludedUntilMillis = 0;

  constructor(request: HttpServerRequest, info: RequestInfo, startMillis: number) {
    this.request = request;
    this.info = info;
    this.startMillis = startMillis;
  }

  /** Excludes a webhook call from the SLI duration. Concurrent calls count once. */
  exclude(fromMillis: number, untilMillis: number): void {
    this.excludedMillis += untilMillis - Math.max(fromMillis, this.#excludedUntilMillis);
    this.#excludedUntilMillis = untilMillis;
  }
}

/**
 * Counts and times requests under kube-apiserver's metric names. Label values come only from served resources, so
 * a client cannot create unbounded series.
 */
export class RequestMetrics {
  readonly #clock: Clock;
  readonly #isServed: (info: RequestInfo) => boolean;
  readonly #requests: CounterFamily;
  readonly #terminations: CounterFamily;
  readonly #durations: HistogramFamily;
  readonly #sliDurations: HistogramFamily;
  readonly #certificates: Histogram;
  readonly #series = new Map<string, Series>();
  readonly #inflight = { mutating: 0, readOnly: 0 };

  constructor(metrics: Metrics, clock: Clock, isServed: (info: RequestInfo) => boolean) {
    this.#clock = clock;
    this.#isServed = isServed;
    const withDryRun = withDryRunAt('dry_run', labelNames);
    this.#requests = metrics.counters('apiserver_request_total', 'Number of completed requests.', [
      'code',
      ...withDryRun,
    ]);
    this.#terminations = metrics.counters(
      'apiserver_request_terminations_total',
      'Number of requests that timed out or that flow control rejected.',
      ['code', ...labelNames],
    );
    this.#durations = metrics.histograms(
      'apiserver_request_duration_seconds',
      'Response latency in seconds, excluding watches and streams.',
      withDryRun,
      durationBounds,
    );
    this.#sliDurations = metrics.histograms(
      'apiserver_request_sli_duration_seconds',
      'Response latency in seconds, without the time spent in flow control queues and admission webhooks.',
      labelNames,
      sliBounds,
    );
    this.#certificates = metrics.histogram(
      'apiserver_client_certificate_expiration_seconds',
      'The remaining lifetime of the client certificate of each request.',
      certificateBounds,
    );
    metrics.labelled(
      'apiserver_current_inflight_requests',
      'Number of requests in flight.',
      'gauge',
      ['request_kind'],
      () => Object.entries(this.#inflight).map(([kind, count]) => [[kind], count]),
    );
  }

  /** Records the start of a request. The caller must pass the result to `end`. */
  begin(request: HttpServerRequest, info: RequestInfo): RequestMeter {
    this.#inflight[kindOf(info)]++;
    const expiresAtMillis = request.identity?.expiresAtMillis;
    if (expiresAtMillis !== undefined)
      this.#certificates.observe((expiresAtMillis - this.#clock.wallMillis()) / 1000);
    return new RequestMeter(request, info, this.#clock.monotonicMillis());
  }

  end(meter: RequestMeter, code: number): void {
    this.#inflight[kindOf(meter.info)]--;
    const { durations, byCode, labels, dryRun } = this.#seriesOf(meter);
    const millis = this.#clock.monotonicMillis() - meter.startMillis;
    durations?.whole.observe(millis / 1000);
    durations?.sli.observe((millis - meter.excludedMillis) / 1000);
    let counter = byCode.get(code);
    if (counter === undefined)
      byCode.set(code, (counter = this.#requests.of(String(code), ...withDryRunAt(dryRun, labels))));
    counter.add();
    if (meter.isTerminated) this.#terminations.of(String(code), ...labels).add();
  }

  #seriesOf({ request, info }: RequestMeter): Series {
    const labels = this.#labelsOf(request, info);
    const dryRun = info.isResource && info.query.get('dryRun') === 'All' ? 'All' : '';
    const key = labels.join('\0') + dryRun;
    let series = this.#series.get(key);
    if (series === undefined) {
      const durations =
        labels.includes('WATCH') || (isLongRunning(info) && this.#isServed(info))
          ? undefined
          : {
              whole: this.#durations.of(...withDryRunAt(dryRun, labels)),
              sli: this.#sliDurations.of(...labels),
            };
      series = { labels, dryRun, durations, byCode: new Map() };
      if (this.#series.size < seriesMax) this.#series.set(key, series);
    }
    return series;
  }

  /** Returns the label values in the order of `labelNames`. */
  #labelsOf({ headers }: HttpServerRequest, info: RequestInfo): readonly string[] {
    let verb = verbLabels[info.isResource ? (info.verb ?? '') : info.method] ?? 'other';
    if (!info.isResource) return ['', '', '', '', labelledPaths.has(info.path) ? info.path : '', verb, ''];
    if (!this.#isServed(info)) return ['apiserver', '', '', '', '', verb, ''];
    const { group, resource, version, namespace, name, subresource = '' } = info;
    if (verb === 'PATCH' && headers['content-type']?.startsWith('application/apply-patch') === true)
      verb = 'APPLY';
    else if (isLongRunning(info)) verb = 'CONNECT';
    const isOne = name !== undefined || info.verb === 'create';
    const scope = isOne ? 'resource' : namespace !== undefined ? 'namespace' : 'cluster';
    return ['apiserver', group, resource, scope, subresource, verb, version];
  }
}

function kindOf({ method }: RequestInfo): 'readOnly' | 'mutating' {
  return method === 'GET' || method === 'HEAD' ? 'readOnly' : 'mutating';
}

/** Inserts the `dry_run` label at its alphabetical position. */
function withDryRunAt(dryRun: string, labels: readonly string[]): readonly string[] {
  return labels.toSpliced(1, 0, dryRun);
}
