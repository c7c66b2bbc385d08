import { describe, expect, it } from 'vitest';

import { isPlannedStop } from '../../../src/api/nodes/planned-stop.ts';
import { timingOf } from '../../../src/cluster/timing.ts';
import { NodeLease } from '../../../src/kubelet/node/lease.ts';
import { createFakePlatform } from '../../client/fake-platform.ts';
import { FakeApiClient } from '../fake-api-client.ts';

const namespace = 'kube-node-lease';
const timing = timingOf.default.kubelet;

async function setup() {
  const platform = createFakePlatform();
  const client = new FakeApiClient();
  client.put('nodes', { apiVersion: 'v1', kind: 'Node', metadata: { name: 'a' } });
  const lease = new NodeLease(platform, { client, nodeName: 'a', timing });
  const controller = new AbortController();
  const running = lease.run(controller.signal);
  await platform.clock.advance(1);
  return {
    client,
    stored: () => client.get('leases', 'a', namespace),
    async failRenewal() {
      client.down = true;
      await platform.clock.advance(timing.leaseRenewMillis);
      client.up();
    },
    async stop() {
      lease.isStopPlanned = true;
      controller.abort();
      await running;
    },
  };
}

describe.each([false, true])('a planned stop (the last renewal failed: %s)', (hasFailed) => {
  it('is announced in the Lease', async () => {
    const { stored, failRenewal, stop } = await setup();
    if (hasFailed) await failRenewal();
    await stop();
    expect(isPlannedStop(stored())).toBe(true);
  });

  it('does not change a Lease that was created while the request was delayed', async () => {
    const { client, stored, failRenewal, stop } = await setup();
    if (hasFailed) await failRenewal();
    let successor;
    client.beforePatch = (name) => {
      client.delete('leases', name, namespace, 0);
      const metadata = { name, namespace };
      successor = client.put('leases', { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata });
    };
    await stop();
    expect(successor).toBeDefined();
    expect(stored()).toEqual(successor);
  });
});
