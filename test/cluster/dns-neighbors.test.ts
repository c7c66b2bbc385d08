import { expect, it } from 'vitest';

import { findDnsNeighbors } from '../../src/cluster/agent/dns/dns-neighbors.ts';

const link = {
  isOnBridge: true,
  gateway: '10.244.1.1',
  nameserver: '10.244.1.1',
  localClients: ['10.244.1.0/24'],
};

function nodeOf(state, i) {
  const dns = { type: 'ClusterDNSUnavailable', status: state === 'broken' ? 'True' : 'False' };
  const ready = { type: 'Ready', status: state === 'down' ? 'Unknown' : 'True' };
  return {
    metadata: { name: `n${i}` },
    spec: { podCIDR: `10.244.${i}.0/24` },
    status: {
      addresses: [{ type: 'InternalIP', address: `192.0.2.${10 + i}` }],
      conditions: state === 'foreign' ? [ready] : [dns, ready],
    },
  };
}

it.each([
  ['ok self ok ok ok', [2, 3, 4]],
  ['ok self down broken ok', [4, 0, 2]],
  ['foreign self ok', [2]],
  ['foreign self down', [2]],
  ['broken self', []],
])('chooses among the nodes %j the DNS peers %j', (states, expected) => {
  const { peers } = findDnsNeighbors(states.split(' ').map(nodeOf), 'n1', link);
  expect(peers).toEqual(expected.map((i) => `10.244.${i}.1`));
});

it('uses the addresses of nodes that have no bridge', () => {
  const own = { ...link, isOnBridge: false, nameserver: '10.96.0.10' };
  expect(findDnsNeighbors(['ok', 'self', 'foreign'].map(nodeOf), 'n1', own)).toEqual({
    peers: ['192.0.2.10'],
    remoteClients: ['192.0.2.12/32', '192.0.2.10/32'],
  });
});
