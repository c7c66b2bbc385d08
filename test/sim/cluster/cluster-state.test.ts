import { expect, it } from 'vitest';

import { ClusterState } from '../../../sim/cluster/cluster-state.ts';

it('attributes the rejection of an object without metadata to no workload', () => {
  const state = new ClusterState();
  state.applyRejection({ type: 'rejection', object: { kind: 'TokenReview' }, cause: {} });
  expect(state.rejections.size).toBe(0);
});
