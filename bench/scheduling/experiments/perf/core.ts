import { must } from '../../../../src/base/assert.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { UntimedInput } from '../../../../src/scheduler/core.ts';
import { createCore } from '../../../../src/scheduler/create-core.ts';
import type { Profile } from '../../../../src/scheduler/framework.ts';
import { throughputOf, type Throughput } from './throughput.ts';
import type { PerfWorkload } from './workloads.ts';

/** The number of bound pods per throughput sample. */
const samplePods = 250;

/** Measures the throughput of the scheduler core alone. `scale` multiplies all counts. */
export function measureCore(workload: PerfWorkload, profile: Profile, scale: number): Throughput {
  const core = createCore({ profiles: new Map([['default-scheduler', profile]]), seed: 1 });
  const count = (full: number): number => Math.ceil(full * scale);
  let nowMillis = 0;
  const send = (event: UntimedInput) => core.step({ ...event, atMillis: nowMillis });
  const pods = new Map<string, Pod>();
  /** Schedules until no more pods can be placed, and returns the number that were bound. */
  const settle = (): number => {
    for (let bound = 0; ;) {
      const actions = send({ type: 'decide' });
      if (actions.length === 0) return bound;
      for (const action of actions) {
        if (action.type === 'bind') {
          bound++;
          const pod = must(pods.get(action.pod.uid));
          send({ type: 'bound', uid: action.pod.uid });
          send({ type: 'pod', pod: { ...pod, spec: { ...pod.spec, nodeName: action.node } } });
        } else if (action.type === 'evict') {
          for (const { uid } of action.victims) send({ type: 'pod-gone', pod: must(pods.get(uid)) });
          // Advance past the preemptor's backoff, so that it is retried.
          nowMillis += 10_000;
        }
      }
    }
  };
  const submit = (pod: Pod): void => {
    pods.set(pod.metadata.uid, pod);
    send({ type: 'pod', pod });
  };
  const nodeCount = count(workload.nodeCount);
  for (let i = 0; i < nodeCount; i++) send({ type: 'node', node: workload.node(i) });
  for (let i = 0; i < count(workload.firstCount); i++) submit(workload.first(i));
  settle();
  const measuredPods = Array.from({ length: count(workload.podCount) }, (_, i) =>
    workload.pod(i % workload.podCount),
  );
  const rates: number[] = [];
  const startedMillis = performance.now();
  let bound = 0;
  let [sampleAt, sampleBound] = [startedMillis, 0];
  for (const [i, pod] of measuredPods.entries()) {
    submit(pod);
    if (workload.churnEvery !== undefined && i % workload.churnEvery === 0) {
      const node = workload.node(nodeCount + i);
      send({ type: 'node', node });
      send({ type: 'node-gone', name: node.metadata.name });
    }
    bound += settle();
    if (bound - sampleBound < samplePods) continue;
    const now = performance.now();
    rates.push(((bound - sampleBound) * 1000) / (now - sampleAt));
    [sampleAt, sampleBound] = [now, bound];
  }
  const average = (bound * 1000) / (performance.now() - startedMillis);
  return throughputOf(rates, average);
}
