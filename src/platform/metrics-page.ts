import { encodeUtf8 } from '../base/bytes.ts';
import { metricsContentType, renderMetrics, type MetricFamily } from '../base/metrics-text.ts';
import type { Metrics } from '../base/metrics.ts';
import type { HttpResponse } from './http.ts';

/** Reads a component's metrics. Resolves with undefined if the component does not respond. */
export type Collector = () => Promise<readonly MetricFamily[] | undefined>;

export interface MetricsPage {
  /** The component that serves the page. It also reports the metrics of `host`. */
  readonly name: string;
  readonly collect: Collector;
  /** The Platform's registry. */
  readonly host: Metrics | undefined;
  /** The other components in this process, by name. */
  readonly others: ReadonlyMap<string, Collector> | undefined;
}

export function metricsResponse(families: readonly MetricFamily[]): HttpResponse {
  return respond(200, renderMetrics(families), metricsContentType);
}

/**
 * Serves /metrics: the metrics of the whole process, or with `?component=NAME` those that the component would
 * serve in a process of its own.
 */
export async function serveMetricsPage(page: MetricsPage, query: URLSearchParams): Promise<HttpResponse> {
  const component = query.get('component');
  const collectors = new Map([[page.name, page.collect], ...(page.others ?? [])]);
  if (component === null) {
    const collected = await Promise.all([...collectors.values()].map((collect) => collect()));
    return metricsResponse([...collected.flatMap((each) => each ?? []), ...(page.host?.collect() ?? [])]);
  }
  const collect = collectors.get(component);
  if (collect === undefined) {
    const names = [...collectors.keys()].join(', ');
    return respond(400, `invalid component ${JSON.stringify(component)}: expected one of ${names}\n`);
  }
  const families = await collect();
  if (families === undefined) return respond(503, `${component} did not report its metrics in time\n`);
  const prefix = component === page.name ? '' : 'process_';
  return metricsResponse([...families, ...(page.host?.collect(prefix) ?? [])]);
}

function respond(status: number, text: string, type = 'text/plain; charset=utf-8'): HttpResponse {
  return { status, headers: { 'content-type': type }, body: encodeUtf8(text) };
}
