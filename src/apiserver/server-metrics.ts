import type { Resource } from '../api/meta/resource.ts';
import { dictionary } from '../base/dictionary.ts';
import { Histogram, HistogramFamily, Metrics } from '../base/metrics.ts';
import type { Counter, CounterFamily } from '../base/metrics.ts';
import { addProcessMetrics, type ProcessStats } from '../base/process-metrics.ts';
import { withOverrides, type EtcdClient, type TxnRequest } from '../etcd/client/client.ts';
import { addContainmentMetrics, type Containment } from '../platform/containment.ts';
import type { Clock } from '../platform/clock.ts';
import type { AuditCounters } from './audit/audit.ts';
import type { RequestInfo } from './requests/request-info.ts';

/** Kubernetes' histogram buckets, in seconds. */
const durationBounds = [
  0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60,
];
const requestLabels = [
  'component',
  'dry_run',
  'group',
  'resource',
  'scope',
  'subresource',
  'verb',
  'version',
];
const storeLabels = ['group', 'operation', 'resource'];

/** The metrics for one combination of request labels. */
interface Series {
  readonly duration: Histogram;
  readonly byCode: Map<number, Counter>;
  readonly labels: readonly string[];
}

/**
 * Serves /metrics, with Kubernetes' metric names. Label values come only from served resources, so a client
 * cannot create unbounded series.
 */
export class ServerMetrics {
  readonly audit: AuditCounters;
  readonly #metrics = new Metrics();
  readonly #clock: Clock;
  readonly #served: (info: RequestInfo) => boolean;
  readonly #requests: CounterFamily;
  readonly #durations = new HistogramFamily(requestLabels, durationBounds);
  readonly #storeDurations = new HistogramFamily(storeLabels, durationBounds);
  readonly #series = new Map<string, Series>();
  readonly #inflight = { mutating: 0, readOnly: 0 };

  constructor(
    clock: Clock,
    options: {
      readonly version: string;
      readonly isServed: (info: RequestInfo) => boolean;
      readonly counts: () => Iterable<readonly [Resource, number]>;
      readonly containment: Containment;
      readonly processFacts?: (() => ProcessStats) | undefined;
    },
  ) {
    const { version, isServed, counts, processFacts } = options;
    this.#clock = clock;
    this.#served = isServed;
    const metrics = this.#metrics;
    this.#requests = metrics.counters('apiserver_request_total', 'Number of completed requests.', [
      'code',
      ...requestLabels,
    ]);
    metrics.registerHistogram(
      'apiserver_request_duration_seconds',
      'Response latency in seconds, excluding watches.',
      this.#durations,
    );
    metrics.labelled(
      'apiserver_current_inflight_requests',
      'Number of requests in flight.',
      'gauge',
      ['request_kind'],
      () => Object.entries(this.#inflight).map(([kind, count]) => [[kind], count]),
    );
    this.audit = {
      events: metrics.counter('apiserver_audit_event_total', 'Number of audit events generated.'),
      errors: metrics.counters(
        'apiserver_audit_error_total',
        'Number of audit events that a backend failed to deliver.',
        ['plugin'],
      ),
    };
    metrics.registerHistogram(
      'etcd_request_duration_seconds',
      'Latency of etcd requests in seconds.',
      this.#storeDurations,
    );
    metrics.labelled(
      'apiserver_resource_objects',
      'Number of stored objects.',
      'gauge',
      ['group', 'resource'],
      () => Array.from(counts(), ([{ group, resource }, count]) => [[group, resource], count]),
    );
    metrics.labelled(
      'kubernetes_build_info',
      'The Kubernetes version whose API is served.',
      'gauge',
      ['git_version'],
      () => [[[version], 1]],
    );
    addContainmentMetrics(metrics, options.containment);
    if (processFacts !== undefined) addProcessMetrics(metrics, processFacts);
  }

  text(): string {
    return this.#metrics.text();
  }

  /** Records the start of a request. Call the returned function with the response's status code. */
  begin(info: RequestInfo): (code: number) => void {
    const kind = info.method === 'GET' || info.method === 'HEAD' ? 'readOnly' : 'mutating';
    const startedAt = this.#clock.monotonicMillis();
    this.#inflight[kind]++;
    return (code) => {
      this.#inflight[kind]--;
      const { duration, byCode, labels } = this.#seriesOf(info);
      if (!info.isResource || info.verb !== 'watch') {
        duration.observe((this.#clock.monotonicMillis() - startedAt) / 1000);
      }
      let counter = byCode.get(code);
      if (counter === undefined) byCode.set(code, (counter = this.#requests.of(String(code), ...labels)));
      counter.add();
    };
  }

  /** Wraps an etcd client to record the latency of one resource's requests. */
  measured(etcd: EtcdClient, { group, resource }: Resource): EtcdClient {
    const timed = async <T>(operation: string, pending: Promise<T>): Promise<T> => {
      const startedAt = this.#clock.monotonicMillis();
      try {
        return await pending;
      } finally {
        const seconds = (this.#clock.monotonicMillis() - startedAt) / 1000;
        this.#storeDurations.of(group, operation, resource).observe(seconds);
      }
    };
    return withOverrides(etcd, {
      range: (request) => timed(request.rangeEnd === undefined ? 'get' : 'list', etcd.range(request)),
      txn: (request) => timed(operationOf(request), etcd.txn(request)),
    });
  }

  #seriesOf(info: RequestInfo): Series {
    const labels = this.#labelsOf(info);
    const key = labels.join('\0');
    let series = this.#series.get(key);
    if (series === undefined) {
      series = { duration: this.#durations.of(...labels), byCode: new Map(), labels };
      this.#series.set(key, series);
    }
    return series;
  }

  /** Returns the label values in the order of `requestLabels`. */
  #labelsOf(info: RequestInfo): readonly string[] {
    const verb = verbLabels[info.isResource ? (info.verb ?? '') : info.method] ?? 'other';
    if (!info.isResource || !this.#served(info)) return ['apiserver', '', '', '', '', '', verb, ''];
    const { group, resource, version, namespace, name, subresource = '' } = info;
    const scope = name !== undefined ? 'resource' : namespace !== undefined ? 'namespace' : 'cluster';
    const dryRun = info.query.get('dryRun') === 'All' ? 'All' : '';
    return ['apiserver', dryRun, group, resource, scope, subresource, verb, version];
  }
}

const verbLabels = dictionary<string>({
  create: 'POST',
  update: 'PUT',
  patch: 'PATCH',
  delete: 'DELETE',
  deletecollection: 'DELETECOLLECTION',
  get: 'GET',
  list: 'LIST',
  watch: 'WATCH',
  GET: 'GET',
  HEAD: 'HEAD',
  POST: 'POST',
});

function operationOf({ compare, success }: TxnRequest): string {
  const [first] = success;
  if (first?.type === 'put') return compare[0]?.target === 'create' ? 'create' : 'update';
  return first?.type === 'delete-range' ? 'delete' : 'get';
}
