import { afterEach, describe, expect, it } from 'vitest';

import type { Node } from '../../../src/api/types/node.ts';
import { CidrPool } from '../../../src/controllers/nodes/cidr-pool.ts';
import { nodeIpam } from '../../../src/controllers/nodes/node-ipam.ts';
import { failure } from '../../client/fake-api-server.ts';
import { node } from '../builders.ts';
import { withContext, ControllerHarness } from '../controller-harness.ts';

describe('a pod CIDR pool', () => {
  it('allocates one block per node until it is exhausted', () => {
    const pool = new CidrPool('10.244.0.0/22');
    pool.occupy('10.244.1.64/26');
    const chosen = Array.from({ length: 4 }, () => {
      const block = pool.findFree();
      if (block !== undefined) pool.occupy(block);
      return block;
    });
    expect(chosen).toEqual(['10.244.0.0/24', '10.244.2.0/24', '10.244.3.0/24', undefined]);
    pool.release('10.244.2.0/24');
    expect(pool.findFree()).toBe('10.244.2.0/24');
    const wide = new CidrPool('fd00:10:244::/48');
    wide.occupy('fd00:10:244::/63');
    wide.occupy('10.0.0.0/8');
    expect(wide.findFree()).toBe('fd00:10:244:2::/64');
  });

  it.each([
    ['free', '10.244.3.0/24', '10.244.3.0/24'],
    ['taken', '10.244.1.0/24', '10.244.0.0/24'],
    ['outside the range', '10.245.3.0/24', '10.244.0.0/24'],
    ['of another size', '10.244.2.0/23', '10.244.0.0/24'],
    ['not a CIDR', '10.244.3.0/24\nlink', '10.244.0.0/24'],
  ])('returns a preferred block only if it is one of its free blocks: %s', (_what, preferred, expected) => {
    const pool = new CidrPool('10.244.0.0/22');
    pool.occupy('10.244.1.0/24');
    expect(pool.findFree(preferred)).toBe(expected);
  });
});

describe('nodes', () => {
  let lab: ControllerHarness;
  afterEach(() => lab.stop());
  const cidrs = () => lab.server.objects<Node>('/api/v1/nodes').map(({ spec }) => spec.podCIDRs);

  it('get a block of each family, even if the first response is lost', async () => {
    lab = new ControllerHarness(withContext(nodeIpam, { clusterCidrs: ['10.244.0.0/16', 'fd00::/56'] }));
    let lost = 0;
    lab.server.intercept = ({ method }) => {
      if (method !== 'PATCH' || lost > 2) return undefined;
      lost++;
      return failure(504, 'Timeout', 'the outcome of the write is unknown');
    };
    lab.server.put('/api/v1/nodes', node('n1'));
    lab.server.put('/api/v1/nodes', node('n2', 'True', { spec: { podCIDR: '10.244.1.0/24' } }));
    lab.server.put('/api/v1/nodes', node('n3'));
    await lab.advanceSeconds(3);
    const [first, , third] = cidrs();
    expect([first, third].toSorted()).toEqual([
      ['10.244.0.0/24', 'fd00::/64'],
      ['10.244.2.0/24', 'fd00:0:0:1::/64'],
    ]);
  });
});
