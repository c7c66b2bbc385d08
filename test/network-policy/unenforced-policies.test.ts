import { expect, it } from 'vitest';

import { reportUnenforcedPolicies } from '../../src/network-policy/unenforced-policies.ts';
import { LastingErrors } from '../../src/platform/lasting-errors.ts';
import { FakeApiClient } from '../kubelet/fake-api-client.ts';
import { simWorld } from '../kubelet/worlds.ts';

it('reports NetworkPolicies as not enforced only while one exists', async () => {
  const world = await simWorld();
  await world.run(async () => {
    const { clock } = world.platform;
    const [client, lastingErrors, stop] = [
      new FakeApiClient(),
      new LastingErrors(clock),
      new AbortController(),
    ];
    const options = { client, nodeName: 'one', cause: 'nft is missing' };
    const running = reportUnenforcedPolicies({ ...world.platform, lastingErrors }, options, stop.signal);
    const causes = () => clock.sleep(1000).then(() => lastingErrors.list().map(({ cause }) => cause));
    expect(await causes()).toEqual([]);

    const metadata = { namespace: 'default', name: 'deny' };
    client.put('networkpolicies', { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata });
    expect(await causes()).toEqual(['nft is missing']);
    expect(client.list('events')).toMatchObject([{ type: 'Warning', reason: 'NotEnforced' }]);

    client.delete('networkpolicies', 'deny', 'default', 0);
    expect(await causes()).toEqual([]);
    stop.abort();
    await running;
  });
});
