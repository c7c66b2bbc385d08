import { parseDuration } from '../../api/cel/library/time.ts';
import { listOf, mapOf, textOf } from '../../api/formats/json.ts';
import { selectorText } from '../../api/meta/label-selector.ts';
import { parseQuantity, quantityMilliValue } from '../../api/formats/quantity.ts';
import { isApiError } from '../../api/meta/status.ts';
import { parseTime } from '../../api/formats/time.ts';
import type { MetricName } from '../../api/types/autoscaling.ts';
import { urlComponent } from '../../base/percent.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { podMetrics } from '../../client/resources.ts';
import type { Sample } from './replicas-decision.ts';

/**
 * A client for the resource, custom and external metrics APIs. They are aggregated, and return NotFound if
 * absent.
 */
export class MetricsApis {
  readonly #client: ApiClient;

  constructor(client: ApiClient) {
    this.#client = client;
  }

  /**
   * Returns the `cpu` or `memory` usage by pod name, for all containers or one. Pods with incomplete data are
   * omitted.
   */
  async resource(
    namespace: string,
    labelSelector: string,
    resource: string,
    container?: string,
  ): Promise<ReadonlyMap<string, Sample>> {
    const { items } = await this.#client.resource(podMetrics).list({ namespace, labelSelector });
    const samples = new Map<string, Sample>();
    for (const { metadata, containers, timestamp, window } of items) {
      const selected = containers.filter(({ name }) => container === undefined || name === container);
      const usages = selected.flatMap(({ usage }) =>
        Object.hasOwn(usage, resource) ? usage[resource]! : [],
      );
      if (usages.length === 0 || usages.length < selected.length) continue;
      let value = 0;
      for (const usage of usages) value += milli(usage);
      samples.set(metadata.name, { value, ...timeOf(timestamp, parseDuration(window)?.nanos) });
    }
    return samples;
  }

  /** Returns a custom metric by pod name. */
  async pods(
    namespace: string,
    labelSelector: string,
    metric: MetricName,
  ): Promise<ReadonlyMap<string, Sample>> {
    const items = await this.#custom(`namespaces/${namespace}/pods/*/${metric.name}`, metric, labelSelector);
    return new Map(
      items.map(({ describedObject, value, timestamp, windowSeconds }) => {
        const windowNanos =
          BigInt(Number.isSafeInteger(windowSeconds) ? Number(windowSeconds) : 60) * 1_000_000_000n;
        const sample = { value: milli(textOf(value)), ...timeOf(textOf(timestamp), windowNanos) };
        return [textOf(mapOf(describedObject)['name']), sample];
      }),
    );
  }

  /** Returns a custom metric of one object. `path` is `namespaces/NS/RESOURCE.GROUP/NAME`. */
  async object(path: string, metric: MetricName): Promise<number> {
    const [first] = await this.#custom(`${path}/${metric.name}`, metric);
    return milli(textOf(first?.['value']));
  }

  /** Returns an external metric, summed over all matching series. */
  async external(namespace: string, metric: MetricName): Promise<number> {
    const query = queryOf({ labelSelector: selectorOf(metric) });
    const path = `/apis/external.metrics.k8s.io/v1beta1/namespaces/${namespace}/${metric.name}${query}`;
    const items = listOf(mapOf(await this.#client.read(path))['items']).map(mapOf);
    if (items.length === 0) throw new NoMetricsError('external metrics', metric.name);
    return items.reduce((sum, { value }) => sum + milli(textOf(value)), 0);
  }

  /** Queries the custom metrics API at v1beta2 and falls back to v1beta1, because adapters serve either. */
  async #custom(
    path: string,
    metric: MetricName,
    labelSelector?: string,
  ): Promise<readonly Readonly<Record<string, unknown>>[]> {
    const query = queryOf({ labelSelector, metricLabelSelector: selectorOf(metric) });
    const fetch = (version: string): Promise<unknown> =>
      this.#client.read(`/apis/custom.metrics.k8s.io/${version}/${path}${query}`);
    let response: unknown;
    try {
      response = await fetch('v1beta2');
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      response = await fetch('v1beta1');
    }
    const items = listOf(mapOf(response)['items']).map(mapOf);
    if (items.length === 0) throw new NoMetricsError('custom metrics', metric.name);
    return items;
  }
}

/** A metrics API responded without usable data for the metric. */
export class NoMetricsError extends Error {
  override readonly name = 'NoMetricsError';

  constructor(api: string, metric: string) {
    super(`no metrics returned from ${api} API for ${metric}`);
  }
}

/**
 * Parses a quantity to thousandths. This is the only validation of an adapter's values.
 *
 * @throws NoMetricsError if it is invalid
 */
function milli(text: string): number {
  const quantity = parseQuantity(text);
  const value = quantity.ok ? quantityMilliValue(quantity.value) : Number.NaN;
  if (Math.abs(value) < 2 ** 63) return value;
  throw new NoMetricsError('metrics', `the amount ${JSON.stringify(text)}`);
}

function timeOf(timestamp: string, windowNanos = 0n): Pick<Sample, 'atMillis' | 'windowMillis'> {
  return { atMillis: parseTime(timestamp) ?? 0, windowMillis: Number(windowNanos / 1_000_000n) };
}

function selectorOf({ selector }: MetricName): string | undefined {
  return selector === undefined ? undefined : selectorText(selector);
}

function queryOf(parameters: Readonly<Record<string, string | undefined>>): string {
  const pairs = Object.entries(parameters).flatMap(([key, value]) =>
    value === undefined || value === '' ? [] : [`${key}=${urlComponent(value)}`],
  );
  return pairs.length === 0 ? '' : `?${pairs.join('&')}`;
}
