/** Computes the metrics of a replay for a run of the experiment, in which one pod arrives each second. */

import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { RunRecorder } from '../../replay/run-recorder.ts';
import type { NodeShare } from '../../replay/utilization.ts';
import { isMetricFile, loadMetrics, measure } from '../../runs/custom-metrics.ts';

export interface Arrival {
  readonly pod: Pod;
  /** Undefined if the pod was dropped. */
  readonly share: NodeShare | undefined;
}

/** The experiment has only an order of arrivals, but the metrics need times. */
const arrivalMillis = 1000;

/** Returns the built-in metrics among `selected`, and those of its files. @throws UserError */
export function measureArrivals(
  nodes: readonly Node[],
  arrivals: readonly Arrival[],
  selected: readonly string[],
): Record<string, number | null> {
  const jobs = arrivals.map(({ pod }, i) => ({
    name: `${pod.metadata.name}-${i}`,
    tenant: 'default',
    submitMillis: i * arrivalMillis,
    podCount: 1,
    pod,
    runMillis: Infinity,
  }));
  const recorder = new RunRecorder({ name: 'openb', nodes, jobs }, {});
  for (const [i, { share }] of arrivals.entries()) {
    recorder.submitted(i, i * arrivalMillis);
    if (share === undefined) recorder.ended(i, 'left', i * arrivalMillis);
    else recorder.started(i, [share], i * arrivalMillis);
  }
  for (const [i, { share }] of arrivals.entries())
    if (share !== undefined) recorder.ended(i, 'left', arrivals.length * arrivalMillis);
  const custom = loadMetrics(selected.filter(isMetricFile));
  const values = measure(custom, recorder.report({ policy: '', seed: 0, clairvoyant: false }), jobs);
  const names = [...selected.filter((name) => !isMetricFile(name)), ...custom.map(({ name }) => name)];
  return Object.fromEntries(names.map((name) => [name, values[name] ?? null]));
}
