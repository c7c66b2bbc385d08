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

/** The three APIs that tell how busy pods and other things are. Other servers serve them; who is absent refuses with NotFound. */
export class MetricsApis {
  readonly #client: ApiClient;

  constructor(client: ApiClient) {
    this.#client = client;
  }

  /** What the pods use of `cpu` or `memory`, by name: all of each, or one container. Who does not say it of every container is left out. */
  async resource(
    namespace: string,
    labelSelector: string,
    resource: string,
    container?: string,
  ): Promise<ReadonlyMap<string, Sample>> {
    const { items } = await this.#client.resource(podMetrics).list({ namespace, labelSelector });
    const samples = new Map<string, Sample>();
    for (const { metadata, containers, timestamp, window } of items) {
      const meant = containers.filter(({ name }) => container === undefined || name === container);
      const usages = meant.flatMap(({ usage }) => (Object.hasOwn(usage, resource) ? usage[resource]! : []));
      if (usages.length === 0 || usages.length < meant.length) continue;
      let value = 0;
      for (const usage of usages) value += milli(usage);
      samples.set(metadata.name, { value, ...timeOf(timestamp, parseDuration(window)?.nanos) });
    }
    return samples;
  }

  /** A metric that pods have themselves, by pod. */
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

  /** A metric of one object; `path` is `namespaces/NS/RESOURCE.GROUP/NAME`. */
  async object(path: string, metric: MetricName): Promise<number> {
    const [first] = await this.#custom(`${path}/${metric.name}`, metric);
    return milli(textOf(first?.['value']));
  }

  /** A metric of something outside of the cluster: the sum, where there are several. */
  async external(namespace: string, metric: MetricName): Promise<number> {
    const query = queryOf({ labelSelector: selectorOf(metric) });
    const path = `/apis/external.metrics.k8s.io/v1beta1/namespaces/${namespace}/${metric.name}${query}`;
    const items = listOf(mapOf(await this.#client.read(path))['items']).map(mapOf);
    if (items.length === 0) throw new NoMetricsError('external metrics', metric.name);
    return items.reduce((sum, { value }) => sum + milli(textOf(value)), 0);
  }

  /** The newer version of the API, or the older one: adapters serve either. */
  async #custom(
    path: string,
    metric: MetricName,
    labelSelector?: string,
  ): Promise<readonly Readonly<Record<string, unknown>>[]> {
    const query = queryOf({ labelSelector, metricLabelSelector: selectorOf(metric) });
    const ask = (version: string): Promise<unknown> =>
      this.#client.read(`/apis/custom.metrics.k8s.io/${version}/${path}${query}`);
    let answer: unknown;
    try {
      answer = await ask('v1beta2');
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      answer = await ask('v1beta1');
    }
    const items = listOf(mapOf(answer)['items']).map(mapOf);
    if (items.length === 0) throw new NoMetricsError('custom metrics', metric.name);
    return items;
  }
}

/** The API answered, and knows nothing of it. */
export class NoMetricsError extends Error {
  override readonly name = 'NoMetricsError';

  constructor(api: string, metric: string) {
    super(`no metrics returned from ${api} API for ${metric}`);
  }
}

/** An adapter's answers are not validated by anybody. @throws NoMetricsError */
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
  const given = Object.entries(parameters).flatMap(([key, value]) =>
    value === undefined || value === '' ? [] : [`${key}=${urlComponent(value)}`],
  );
  return given.length === 0 ? '' : `?${given.join('&')}`;
}
