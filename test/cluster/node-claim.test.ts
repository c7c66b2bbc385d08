import { describe, expect, it } from 'vitest';

import { claimNode, NodeNameTakenError } from '../../src/cluster/agent/node-claim.ts';
import { fakeCluster } from './fake-cluster.ts';

const claim = {
  nodeName: 'n1',
  agentId: 'a',
  address: '10.0.0.1',
  podCidr: '10.244.0.0/24',
  podNetwork: 'cluster',
} as const;
const { clock } = fakeCluster().platform;

/** A Node as another kubelet leaves it: without an owner annotation. */
function withReleasedNode(address: string, ready: string) {
  const cluster = fakeCluster();
  cluster.server.put('/api/v1/nodes', {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: 'n1' },
    spec: { podCIDR: '10.244.7.0/24' },
    status: { addresses: [{ type: 'InternalIP', address }], conditions: [{ type: 'Ready', status: ready }] },
  });
  return cluster.client;
}

describe('claiming a Node', () => {
  it.each([
    ['10.0.0.1', 'True'],
    ['10.0.0.2', 'Unknown'],
  ])(
    'adopts one of another kubelet (%s, Ready=%s) with its pod CIDR, for one agent only',
    async (address, ready) => {
      const client = withReleasedNode(address, ready);
      expect(await claimNode(clock, client, claim)).toBe('10.244.7.0/24');
      await expect(claimNode(clock, client, { ...claim, agentId: 'b' })).rejects.toThrow(NodeNameTakenError);
    },
  );

  it('fails if another kubelet runs it on another host', async () => {
    await expect(claimNode(clock, withReleasedNode('10.0.0.2', 'True'), claim)).rejects.toThrow(
      NodeNameTakenError,
    );
  });

  it('succeeds for exactly one of several agents at once', async () => {
    const { client } = fakeCluster();
    const podCidr = '127.112.0.0/24';
    const results = await Promise.all(
      ['a', 'b', 'c'].map((agentId) =>
        claimNode(clock, client, { ...claim, agentId, podCidr, podNetwork: 'loopback' }).catch(
          (error) => error,
        ),
      ),
    );
    expect(results.filter((result) => result === podCidr)).toHaveLength(1);
    expect(results.filter((result) => result instanceof NodeNameTakenError)).toHaveLength(2);
  });
});
