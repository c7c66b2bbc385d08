import { expect, it } from 'vitest';

import { actorOf } from '../../../../sim/cluster/api-request.ts';
import type { Checker } from '../../../../sim/cluster/observations.ts';
import { parseScenario } from '../../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../../sim/scenario/simulation.ts';
import { engine } from '../../engine/engine.ts';

const text = `
name: attribution
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
timeline:
  - {when: {pods-running: {count: 1}}, lose-response: {component: replicaset, resource: pods}}
  - {at: +10ms, evict: {pods: {app: web}}}
expect: {always: [replica-counts]}
duration: 3s
`;

it('attributes each change of a pod to its request, even if the response is lost', async () => {
  const writes = new Map<string, number>();
  const recorder: Checker = {
    name: 'recorder',
    observe(observation) {
      if (observation.type !== 'object-changed' || observation.object.kind !== 'Pod') return undefined;
      const { change, request } = observation;
      const action = request?.subresource ?? request?.verb;
      const write = `${change} ${request && actorOf(request)}: ${action} ${JSON.stringify(request?.deletion?.gracePeriodSeconds) ?? ''}`;
      if (action !== 'status') writes.set(write.trim(), (writes.get(write.trim()) ?? 0) + 1);
      return undefined;
    },
    finish: () => undefined,
  };
  const parsed = parseScenario(text, 'attribution.yaml', () => '');
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  const report = await simulate(parsed.value, { seed: 1, engine, recorders: [recorder] });
  expect(report).toMatchObject({ violations: [], faults: { 'response-lost': 1 } });
  expect(Object.fromEntries(writes)).toEqual({
    'ADDED replicaset-controller on server-1: create': 2,
    'MODIFIED kube-scheduler on server-1: binding': 2,
    // An eviction adds a condition, and then starts the deletion.
    'MODIFIED kubernetes-admin on operator: eviction': 2,
    'MODIFIED the kubelet on agent-1: delete 0': 1,
    'DELETED the kubelet on agent-1: delete 0': 1,
  });
});
