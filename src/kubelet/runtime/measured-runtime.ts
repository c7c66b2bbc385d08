import { exponentialBounds } from '../../base/metrics.ts';
import type { CounterFamily, HistogramFamily, Metrics } from '../../base/metrics.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Runtime } from './runtime.ts';

/**
 * The upstream kubelet's `operation_type` of each measured method. The methods that list pods and containers are
 * not measured, because they mostly read a cache.
 */
const operationTypes: ReadonlyMap<PropertyKey, string> = new Map<keyof Runtime, string>([
  ['runPodSandbox', 'run_podsandbox'],
  ['stopPodSandbox', 'stop_podsandbox'],
  ['removePodSandbox', 'remove_podsandbox'],
  ['pullImage', 'pull_image'],
  ['listImages', 'list_images'],
  ['removeImage', 'remove_image'],
  ['createContainer', 'create_container'],
  ['updateContainerResources', 'update_container'],
  ['startContainer', 'start_container'],
  ['stopContainer', 'stop_container'],
  ['removeContainer', 'remove_container'],
  ['containerStats', 'list_container_stats'],
  ['exec', 'exec'],
  ['attach', 'attach'],
]);

class RuntimeMetrics {
  readonly operations: CounterFamily;
  readonly errors: CounterFamily;
  readonly seconds: HistogramFamily;

  constructor(metrics: Metrics) {
    const labels = ['operation_type'];
    this.operations = metrics.counters(
      'kubelet_runtime_operations_total',
      'Number of container runtime operations.',
      labels,
    );
    this.errors = metrics.counters(
      'kubelet_runtime_operations_errors_total',
      'Number of container runtime operations that failed.',
      labels,
    );
    this.seconds = metrics.histograms(
      'kubelet_runtime_operations_duration_seconds',
      'Duration of container runtime operations.',
      labels,
      exponentialBounds(0.005, 2.5, 14),
    );
  }
}

type Method = (...args: readonly unknown[]) => Promise<unknown>;

/** Returns `runtime` with its operations counted and timed, if the platform has a metrics registry. */
export function measureRuntime({ clock, metrics: registry }: Platform, runtime: Runtime): Runtime {
  if (registry === undefined) return runtime;
  const metrics = registry.group(RuntimeMetrics);
  const measure =
    (type: string, method: Method): Method =>
    async (...args) => {
      const startMillis = clock.monotonicMillis();
      try {
        return await method(...args);
      } catch (error) {
        metrics.errors.of(type).add();
        throw error;
      } finally {
        metrics.operations.of(type).add();
        metrics.seconds.of(type).observe((clock.monotonicMillis() - startMillis) / 1000);
      }
    };
  return new Proxy(runtime, {
    get(target, key) {
      const value: unknown = Reflect.get(target, key);
      if (typeof value !== 'function') return value;
      const method = (value as Method).bind(target);
      const type = operationTypes.get(key);
      return type === undefined ? method : measure(type, method);
    },
  });
}
