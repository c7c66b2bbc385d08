import { expect, it, vi } from 'vitest';

import { nodes } from '../../src/client/resources.ts';
import { claimNode } from '../../src/cluster/agent/node-claim.ts';
import { applyNodeMetadata, type NodeMetadata } from '../../src/cluster/agent/node-metadata.ts';
import { fakeCluster } from './fake-cluster.ts';

const gpu = { key: 'gpu', value: 'a', effect: 'NoSchedule' } as const;
const spot = { key: 'spot', effect: 'NoExecute' } as const;

async function registered(nodeMetadata: NodeMetadata) {
  const { platform, client } = fakeCluster();
  const claim = { nodeName: 'n1', agentId: 'a', address: '10.0.0.1', podCidr: '127.1.0.0/24', nodeMetadata };
  await claimNode(platform.clock, client, { ...claim, podNetwork: 'loopback' });
  /** Returns the remedy that the agent logs, if any. */
  const restart = async (metadata: NodeMetadata) => {
    const logger = { warn: vi.fn(), debug: vi.fn() };
    const { signal } = new AbortController();
    await applyNodeMetadata({ clock: platform.clock, logger }, client, { nodeName: 'n1', metadata }, signal);
    return logger.warn.mock.calls[0]?.[1].remedy;
  };
  return { restart, nodes: client.resource(nodes) };
}

it('follows the configured labels, and keeps those of an administrator', async () => {
  const cluster = await registered({ labels: { a: '1', b: '2' }, taints: [] });
  expect((await cluster.nodes.get('n1')).metadata.labels).toEqual({ a: '1', b: '2' });
  await cluster.nodes.patch('n1', { metadata: { labels: { team: 'x' } } }, { type: 'merge' });
  await cluster.restart({ labels: { a: '3', c: '' }, taints: [] });
  expect((await cluster.nodes.get('n1')).metadata.labels).toEqual({ a: '3', c: '', team: 'x' });
  await cluster.restart({ labels: {}, taints: [] });
  expect((await cluster.nodes.get('n1')).metadata.labels).toEqual({ team: 'x' });
});

it('registers with its taints, and logs the command for later changes until it has been run', async () => {
  const cluster = await registered({ labels: {}, taints: [gpu] });
  expect(await cluster.restart({ labels: {}, taints: [gpu] })).toBeUndefined();
  const changed = { labels: {}, taints: [spot] };
  const remedy = 'kubectl taint node n1 --overwrite spot:NoExecute gpu:NoSchedule-';
  expect([await cluster.restart(changed), await cluster.restart(changed)]).toEqual([remedy, remedy]);
  expect((await cluster.nodes.get('n1')).spec.taints).toEqual([gpu]);
  await cluster.nodes.patch('n1', { spec: { taints: [spot] } }, { type: 'merge' });
  expect(await cluster.restart(changed)).toBeUndefined();
});
