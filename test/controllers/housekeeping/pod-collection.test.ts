import { describe, expect, it } from 'vitest';

import {
  isTerminatingOnUnreachableNode,
  podsToCollect,
  terminatedPodsMax,
} from '../../../src/controllers/housekeeping/pod-collection.ts';
import { node, pod } from '../builders.ts';

const terminating = { deletionTimestamp: '2026-11-23T00:00:00Z' };
const unreachable = node('n1', 'Unknown', {
  spec: { taints: [{ key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' }] },
});
const baseState = {
  nodes: new Map([['n1', node('n1')]]),
  missingNodes: new Set<string>(),
  forceDeletable: new Set<string>(),
};

describe('podsToCollect', () => {
  it('collects the pods of a deleted node', () => {
    const pods = [pod('a', { node: 'n1' }), pod('b', { node: 'n2' }), pod('c')];
    const collected = podsToCollect({ ...baseState, pods, missingNodes: new Set(['n2']) });
    expect(collected).toEqual([{ pod: pods[1], reason: 'NodeGone' }]);
  });

  it('collects a terminating pod that was never scheduled', () => {
    const pods = [pod('a', { metadata: terminating }), pod('b', { node: 'n1', metadata: terminating })];
    expect(podsToCollect({ ...baseState, pods })).toEqual([{ pod: pods[0], reason: 'NeverScheduled' }]);
  });

  it('collects stranded pods only after the force-delete timeout', () => {
    const pods = [pod('a', { node: 'n1', metadata: terminating })];
    const nodes = new Map([['n1', unreachable]]);
    expect(isTerminatingOnUnreachableNode(pods[0]!, nodes)).toBe(true);
    expect(isTerminatingOnUnreachableNode(pod('a', { node: 'n1' }), nodes)).toBe(false);
    expect(isTerminatingOnUnreachableNode(pods[0]!, baseState.nodes)).toBe(false);
    expect(podsToCollect({ ...baseState, nodes, pods })).toEqual([]);
    const forceDeletable = new Set([pods[0]!.metadata.uid]);
    expect(podsToCollect({ ...baseState, nodes, pods, forceDeletable })).toEqual([
      { pod: pods[0], reason: 'NodeUnreachable' },
    ]);
  });

  it('retains the newest terminated pods', () => {
    const pods = Array.from({ length: terminatedPodsMax + 2 }, (_, i) =>
      pod(`p${i}`, {
        node: 'n1',
        phase: 'Succeeded',
        metadata: { creationTimestamp: i === 7 || i === 9 ? '2020-01-01T00:00:00Z' : '2026-01-01T00:00:00Z' },
      }),
    );
    expect(podsToCollect({ ...baseState, pods }).map(({ pod: each }) => each.metadata.name)).toEqual([
      'p7',
      'p9',
    ]);
  });
});
