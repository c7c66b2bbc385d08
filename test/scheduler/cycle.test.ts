import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import { SchedulingCycle, type Decision } from '../../src/scheduler/cycle/cycle.ts';
import type { Profile } from '../../src/scheduler/framework.ts';
import type { NodeView } from '../../src/scheduler/state/node-view.ts';
import { defaultPolicy, policies } from '../../src/scheduler/policies/registry.ts';
import { PodViews, type PodView } from '../../src/scheduler/state/pod-view.ts';
import { propertyRuns } from '../thorough.ts';
import { anyNodes, anyPods } from './arbitraries.ts';
import { decideNaively } from './naive.ts';
import { node, snapshotOf, view } from './objects.ts';
import type { NodeSnapshot } from '../../src/scheduler/state/node-snapshot.ts';

const never = (): number => {
  throw new Error('no randomness is needed');
};

/** Decides with a new cycle that has no cached state. */
function decide(
  pod: PodView,
  snapshot: NodeSnapshot,
  profile: Profile,
  randomInteger: (bound: number) => number = never,
): Decision {
  return new SchedulingCycle(profile, randomInteger).decide(pod, snapshot, { explain: true });
}

describe('SchedulingCycle', () => {
  it('reports that an empty cluster has no nodes', () => {
    expect(decide(view('p'), snapshotOf(), defaultPolicy)).toMatchObject({
      type: 'unschedulable',
      message: 'no nodes available to schedule pods',
    });
  });

  it("explains an unschedulable pod with kube-scheduler's message", () => {
    const nodes = snapshotOf(
      node('a', { allocatable: { cpu: '1', memory: '1Gi' } }),
      node('b', { allocatable: { cpu: '1' } }),
      node('c', { taints: [{ key: 'x', effect: 'NoSchedule' }] }),
      node('d', { unschedulable: true }),
    );
    const decision = decide(view('p', { requests: { cpu: '2', memory: '2Gi' } }), nodes, defaultPolicy);
    expect(decision).toMatchObject({
      type: 'unschedulable',
      message:
        '0/4 nodes are available: 1 Insufficient memory, 1 node(s) had untolerated taint(s), ' +
        '1 node(s) were unschedulable, 2 Insufficient cpu.',
      reasons: new Map([
        ['Insufficient cpu', 2],
        ['Insufficient memory', 1],
        ['node(s) had untolerated taint(s)', 1],
        ['node(s) were unschedulable', 1],
      ]),
      rejectors: new Map([
        ['NodeResourcesFit', 2],
        ['TaintToleration', 1],
        ['NodeUnschedulable', 1],
      ]),
      // Nodes that are blocked only by their pods, which are the candidates for preemption.
      resolvable: [],
    });
  });

  it('sums the weighted scores and selects the best node', () => {
    const nodes = snapshotOf(
      node('a', { allocatable: { cpu: '2', memory: '8Gi' } }),
      node('b', { taints: [{ key: 'x', effect: 'PreferNoSchedule' }] }),
    );
    const decision = decide(view('p', { requests: { cpu: '1', memory: '4Gi' } }), nodes, defaultPolicy);
    // a: (50 + 50) / 2 + 3 · 100 + 75, as even as before; b: (75 + 50) / 2 + 3 · 0 + 50 + (50 + 87 - 100) / 2.
    expect(decision).toMatchObject({
      type: 'scheduled',
      node: 'a',
      devices: [],
      explanation: {
        scores: [
          { node: 'a', score: 425 },
          { node: 'b', score: 130 },
        ],
        ties: ['a'],
      },
    });
  });

  it('breaks ties by name, or with the given random numbers', () => {
    const nodes = snapshotOf(node('c'), node('a', { allocatable: { cpu: '2' } }), node('d'), node('b'));
    const pod = view('p', { requests: { cpu: '1' } });
    expect(decide(pod, nodes, defaultPolicy)).toMatchObject({
      node: 'b',
      explanation: { ties: ['b', 'c', 'd'] },
    });
    const random: Profile = { ...defaultPolicy, tieBreak: 'random' };
    const bounds: number[] = [];
    const picked = [0, 1, 2].map((pick) =>
      decide(pod, nodes, random, (bound) => {
        bounds.push(bound);
        return pick;
      }),
    );
    expect(picked.map((decision) => decision.type === 'scheduled' && decision.node)).toEqual(['b', 'c', 'd']);
    expect(bounds).toEqual([3, 3, 3]);
  });

  it('preserves the scores from the time of the decision', () => {
    const cache = new SchedulerCache();
    cache.setNode(node('a'));
    const pod = view('p', { requests: { cpu: '2', memory: '4Gi' } });
    const decision = decide(pod, cache.snapshot(), defaultPolicy);
    cache.assume(pod, 'a');
    expect(decision).toMatchObject({ explanation: { scores: [{ node: 'a', score: 425 }] } });
  });

  it('throws if a plugin scores out of range', () => {
    for (const score of [101, -1, 0.5, Number.NaN]) {
      const profile: Profile = {
        name: 'broken',
        plugins: [{ plugin: { name: 'Broken', score: () => score }, weight: 1 }],
        tieBreak: 'name',
        seed: 0,
        sampling: 'all',
      };
      expect(() => decide(view('p'), snapshotOf(node('a')), profile)).toThrow(
        `plugin Broken returned invalid score ${score}`,
      );
    }
  });

  it.each(policies)(
    '$name decides like the reference model for every pod, and never overcommits',
    async (profile) => {
      await fc.assert(
        fc.property(
          anyNodes,
          anyPods,
          fc.iterator(fc.nat(9), { minLength: Infinity }),
          (nodes, pods, randomInts) => {
            const cache = new SchedulerCache();
            for (const each of nodes) cache.setNode(each);
            const placed: PodView[] = [];
            const views = new PodViews();
            const cycle = new SchedulingCycle(profile, () => 0);
            const explaining = new SchedulingCycle(profile, () => 0);
            for (const pod of pods.map((each) => views.of(each))) {
              const expected = decideNaively(pod, cache.snapshot(), profile);
              const decision = cycle.decide(pod, cache.snapshot());
              const explained = explaining.decide(pod, cache.snapshot(), { explain: true });
              if (expected === undefined) expect(decision.type).toBe('unschedulable');
              else expect(explained).toMatchObject({ node: expected.ties[0], explanation: expected });
              const { type, node: selected } = { node: undefined, ...explained };
              expect(decision).toMatchObject(type === 'scheduled' ? { type, node: selected } : { type });
              if (decision.type === 'scheduled') {
                cache.assume(pod, decision.node, decision.devices);
                placed.push(pod);
              }
              if (placed.length > 0 && must(randomInts.next().value) < 3)
                cache.forget(must(placed.shift()).uid);
              for (const each of cache.snapshot().nodes) expect(isOverCommitted(each)).toBe(false);
            }
          },
        ),
        { numRuns: propertyRuns(150) },
      );
    },
  );
});

function isOverCommitted({ allocatable, requested, pods, podCountMax }: NodeView): boolean {
  return (
    requested.milliCpu > allocatable.milliCpu ||
    requested.memoryBytes > allocatable.memoryBytes ||
    pods.size > podCountMax
  );
}
