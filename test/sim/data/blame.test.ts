import { expect, it } from 'vitest';

import { PodHistory } from '../../../sim/checks/availability/pod-history.ts';
import { ServiceDiagnosis } from '../../../sim/checks/availability/service-diagnosis.ts';
import { ObservationBus } from '../../../sim/cluster/observations.ts';
import { object, service } from '../scenario/application-objects.ts';

/** Explains an outage of two pods, of which the second is on a node that is cut off. */
function causeOf(probeErrors) {
  const history = new PodHistory();
  const bus = new ObservationBus(() => 0, [{ name: 'history', observe: (one) => void history.observe(one) }]);
  const store = (one) => {
    Object.assign(one.metadata, { namespace: 'default', uid: one.metadata.name });
    bus.emit({ type: 'object-changed', change: 'ADDED', revision: 1, object: one });
    return one;
  };
  const web = store(service('web'));
  for (const i of [1, 2]) {
    const [pod, node] = [`web-${i}`, `agent-${i}`];
    const status = {
      phase: 'Running',
      podIP: `10.0.0.${i}`,
      conditions: [{ type: 'Ready', status: 'True' }],
    };
    store(
      object(
        'v1',
        'Pod',
        pod,
        { spec: { nodeName: node, containers: [{ name: 'c' }] }, status },
        { labels: { app: 'web' } },
      ),
    );
    const process = { node, pid: 1, podUid: pod, namespace: 'default', pod, container: 'c', ready: true };
    bus.emit({ type: 'container-changed', change: 'started', process });
  }
  const evidence = {
    state: bus.state,
    history,
    faults: { since: (node) => (node === 'agent-2' ? 'agent' : undefined) },
    network: { world: { now: 10_000 }, containers: () => [], containersAt: () => [] },
    calls: { check: () => undefined },
  };
  const all = ['10.0.0.1', '10.0.0.2'];
  const request = {
    sentMillis: 10_000,
    error: 'timeout',
    tried: all,
    inRotation: all,
    probeErrors: new Map(all.map((ip, i) => [ip, probeErrors[i]])),
  };
  return new ServiceDiagnosis(() => web, evidence, { via: 'proxy', delayMillis: 0 }).full(request).cause;
}

it('blames a pod that is cut off only if the others respond', () => {
  expect(causeOf([undefined, 'timeout'])).toMatch(/^pod web-2 stayed in the endpoints/);
  expect(causeOf(['status 500', 'timeout'])).toMatch(/^pod web-1 had no fault but failed too \(status 500\)/);
});
