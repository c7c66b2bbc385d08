import type { Pod } from '../../api/types/pod.ts';
import type { MetricFamily } from '../../base/metrics-text.ts';
import type { ProbeCount } from '../container/prober.ts';
import { familiesOf, type Sample } from './metric-families.ts';

export interface ProbedPod {
  readonly pod: Pod;
  readonly probeCounts: readonly ProbeCount[];
}

const results = { success: 'successful', failure: 'failed', unknown: 'unknown' } as const;

/** Returns the metrics of `/metrics/probes`. A container's counts start from zero when it restarts. */
export function probeMetrics(pods: readonly ProbedPod[]): readonly MetricFamily[] {
  const samples = pods.flatMap(({ pod: { metadata }, probeCounts }) =>
    probeCounts.map(({ container, kind, outcome, count }): Sample => {
      const { name: pod, namespace = '', uid } = metadata;
      return [{ container, namespace, pod, pod_uid: uid, probe_type: kind, result: results[outcome] }, count];
    }),
  );
  return familiesOf([['prober_probe_total', 'counter', 'Probes of a container, by their result.', samples]]);
}
