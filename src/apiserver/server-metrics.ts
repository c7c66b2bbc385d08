import type { Resource } from '../api/meta/resource.ts';
import type { MetricFamily } from '../base/metrics-text.ts';
import { Metrics } from '../base/metrics.ts';
import type { Counter, CounterFamily, Histogram, HistogramFamily } from '../base/metrics.ts';
import { withOverrides, type EtcdClient, type TxnRequest } from '../etcd/client/client.ts';
import type { Clock } from '../platform/clock.ts';
import { addContainmentMetrics } from '../platform/containment.ts';
import type { Platform } from '../platform/platform.ts';
import type { AuditCounters } from './audit/audit.ts';
import { durationBounds, RequestMetrics } from './request-metrics.ts';
import type { RequestInfo } from './requests/request-info.ts';

const storeLabels = ['group', 'operation', 'resource'];

interface Sources {
  readonly version: string;
  readonly isServed: (info: RequestInfo) => boolean;
  /** Returns the number of objects of each resource whose cache is filled. */
  readonly counts: () => Iterable<readonly [Resource, number]>;
  /** Returns the name of each APIService that has an extension server, and whether that is available. */
  readonly apiServices: () => Iterable<readonly [name: string, isAvailable: boolean]>;
  readonly unreadBytes: () => number;
  /** Undefined on a server without a quota for objects. */
  readonly quotaShare?: (() => number) | undefined;
}

/** The API server's own metrics, under kube-apiserver's names. */
export class ServerMetrics {
  readonly requests: RequestMetrics;
  readonly audit: AuditCounters;
  readonly registry = new Metrics();
  readonly #clock: Clock;
  readonly #storeRequests: CounterFamily;
  readonly #storeErrors: CounterFamily;
  readonly #storeDurations: HistogramFamily;

  constructor(
    { clock, containment }: Platform,
    { version, isServed, counts: all, apiServices, unreadBytes, quotaShare }: Sources,
  ) {
    // Every version of a resource reports the same objects.
    const counts = () =>
      new Map(Array.from(all(), (each) => [`${each[0].group}/${each[0].resource}`, each])).values();
    const metrics = this.registry;
    this.#clock = clock;
    this.requests = new RequestMetrics(metrics, clock, isServed);
    this.audit = {
      events: metrics.counter('apiserver_audit_event_total', 'Number of audit events generated.'),
      errors: metrics.counters(
        'apiserver_audit_error_total',
        'Number of audit events that a backend failed to deliver.',
        ['plugin'],
      ),
    };
    this.#storeRequests = metrics.counters('etcd_requests_total', 'Number of etcd requests.', storeLabels);
    this.#storeErrors = metrics.counters(
      'etcd_request_errors_total',
      'Number of etcd requests that failed.',
      storeLabels,
    );
    this.#storeDurations = metrics.histograms(
      'etcd_request_duration_seconds',
      'Latency of etcd requests in seconds.',
      storeLabels,
      durationBounds,
    );
    metrics.gauge(
      'drydock_apiserver_unread_response_bytes',
      'Memory held for responses and watch events that clients have not read.',
      unreadBytes,
    );
    if (quotaShare !== undefined)
      metrics.gauge('drydock_store_quota_used_ratio', 'Part of the quota that the objects use.', quotaShare);
    metrics.labelled(
      'apiserver_resource_objects',
      'Number of stored objects.',
      'gauge',
      ['group', 'resource'],
      () => Array.from(counts(), ([{ group, resource }, count]) => [[group, resource], count]),
    );
    metrics.labelled(
      'apiserver_storage_objects',
      'Number of stored objects, under the name that older dashboards use.',
      'gauge',
      ['resource'],
      () =>
        Array.from(counts(), ([{ group, resource }, count]) => [
          [group === '' ? resource : `${resource}.${group}`],
          count,
        ]),
    );
    metrics.labelled(
      'aggregator_unavailable_apiservice',
      '1 if the extension server of an APIService is unavailable, and 0 otherwise.',
      'gauge',
      ['name'],
      () => Array.from(apiServices(), ([name, isAvailable]) => [[name], isAvailable ? 0 : 1]),
    );
    const [, major = '', minor = ''] = /^v(\d+)\.(\d+)/.exec(version) ?? [];
    metrics.gauge(
      'kubernetes_build_info',
      'The Kubernetes version whose API is served.',
      () => 1,
      () => ({ git_version: version, major, minor }),
    );
    addContainmentMetrics(metrics, containment);
  }

  collect(): readonly MetricFamily[] {
    return this.registry.collect();
  }

  /** Wraps an etcd client to count and time one resource's requests. */
  measured(etcd: EtcdClient, { group, resource }: Resource): EtcdClient {
    const byOperation = new Map<string, readonly [Counter, Histogram]>();
    const observe = (operation: string, millis: number): void => {
      const series = byOperation.getOrInsertComputed(operation, () => {
        const labels = [group, operation, resource];
        return [this.#storeRequests.of(...labels), this.#storeDurations.of(...labels)];
      });
      series[0].add();
      series[1].observe(millis / 1000);
    };
    const timed = async <T>(operation: string, pending: Promise<T>): Promise<T> => {
      const startedAt = this.#clock.monotonicMillis();
      try {
        return await pending;
      } catch (error) {
        this.#storeErrors.of(group, operation, resource).add();
        throw error;
      } finally {
        observe(operation, this.#clock.monotonicMillis() - startedAt);
      }
    };
    return withOverrides(etcd, {
      range: (request) => timed(request.rangeEnd === undefined ? 'get' : 'list', etcd.range(request)),
      txn: (request) => timed(operationOf(request), etcd.txn(request)),
    });
  }
}

function operationOf({ compare, success }: TxnRequest): string {
  const [first] = success;
  if (first?.type === 'put') return compare[0]?.target === 'create' ? 'create' : 'update';
  return first?.type === 'delete-range' ? 'delete' : 'get';
}
