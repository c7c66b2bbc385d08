import { expect, it } from 'vitest';

import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import { withSimulatedKubelet } from '../kubelet-fixture.ts';

it('is not Ready while its runtime has no pod network, or has been down for 30 seconds', async () => {
  let state: 'no network' | 'up' | 'down' = 'no network';
  const checkRuntime = async () => {
    if (state === 'down') throw new RuntimeError('Unavailable', 'connection refused');
    return { networkProblem: state === 'up' ? undefined : 'no plugin' };
  };
  await withSimulatedKubelet(
    async ({ api, world }) => {
      for (const [next, seconds, status, message] of [
        ['no network', 0.1, 'False', 'no plugin; run `drydock cni --pod-cidr 127.20.0.0/24`'],
        ['up', 2, 'True', 'posting ready'],
        ['down', 25, 'True', 'posting ready'],
        ['down', 20, 'False', 'container runtime is down: connection refused'],
        ['no network', 2, 'False', 'no plugin'],
        ['up', 2, 'True', 'posting ready'],
      ] as const) {
        state = next;
        await world.platform.clock.sleep(seconds * 1000);
        const ready = api.get('nodes', 'node-1').status.conditions.find(({ type }) => type === 'Ready');
        expect(ready).toMatchObject({ status, message: expect.stringContaining(message) });
      }
    },
    { checkRuntime },
  );
});
