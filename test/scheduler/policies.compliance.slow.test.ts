import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import { SchedulingCycle } from '../../src/scheduler/cycle/cycle.ts';
import { nodeScoreMax, type Plugin } from '../../src/scheduler/framework.ts';
import { policies } from '../../src/scheduler/policies/registry.ts';
import { PodViews, type PodView } from '../../src/scheduler/state/pod-view.ts';
import { anyNodes, anyPods } from './arbitraries.ts';
import { normalizedScores, passes } from './naive.ts';
import type { NodeSnapshot } from '../../src/scheduler/state/node-snapshot.ts';

/** The contract of every registered policy and plugin (framework.ts). New ones are tested automatically. */

interface Situation {
  readonly pod: PodView;
  readonly snapshot: NodeSnapshot;
}

/** A pod and populated nodes, deeply frozen so that any mutation throws. */
const situation: fc.Arbitrary<Situation> = fc.tuple(anyNodes, anyPods).map(([nodes, pods]) => {
  const views = new PodViews();
  const [pod, ...others] = pods.map((each) => views.of(each));
  const cache = new SchedulerCache();
  for (const node of nodes) cache.setNode(node);
  for (const [i, other] of others.entries()) {
    const node = nodes[i % Math.max(1, nodes.length)];
    if (node !== undefined) cache.assume(other, node.metadata.name);
  }
  return deepFreeze({ pod: must(pod), snapshot: cache.snapshot() });
});

function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  Object.freeze(value);
  for (const inner of Object.values(value)) deepFreeze(inner);
  return value;
}

const plugins = new Map<string, Plugin>();
for (const policy of policies) {
  for (const { plugin } of policy.plugins) {
    if (!new Set(plugins.values()).has(plugin)) plugins.set(`${plugin.name} of ${policy.name}`, plugin);
  }
}

describe.each([...plugins])('%s', (_, plugin) => {
  const verdicts = ({ pod, snapshot }: Situation): boolean[] =>
    snapshot.nodes.map((node) => passes(plugin, pod, node, snapshot));
  const scores = ({ pod, snapshot }: Situation): number[] =>
    normalizedScores(plugin, pod, snapshot.nodes, snapshot);

  it('gives the same verdict and score for the same input, and changes nothing', async () => {
    await fc.assert(
      fc.property(situation, (input) => {
        expect(verdicts(input)).toEqual(verdicts(input));
        expect(scores(input)).toEqual(scores(input));
      }),
    );
  });

  it(`scores integers from 0 to ${nodeScoreMax}`, async () => {
    await fc.assert(
      fc.property(situation, (input) => {
        for (const score of scores(input)) {
          expect(Number.isInteger(score) && score >= 0 && score <= nodeScoreMax).toBe(true);
        }
      }),
    );
  });

  it('gives at least one reason for a rejection', async () => {
    await fc.assert(
      fc.property(situation, ({ pod, snapshot }) => {
        const filter = plugin.preFilter?.(pod, snapshot);
        for (const node of snapshot.nodes) {
          const rejection = plugin.filter?.(pod.shape, node) ?? filter?.everywhere ?? filter?.filter?.(node);
          if (rejection !== undefined) expect(rejection.reasons).not.toEqual([]);
        }
      }),
    );
  });
});

describe.each(policies)('$name', (policy) => {
  const decide = ({ pod, snapshot }: Situation) =>
    new SchedulingCycle(policy, () => 0).decide(pod, snapshot, { explain: true });

  it('decides the same for the same input', async () => {
    await fc.assert(
      fc.property(situation, (input) => {
        expect(withoutOrder(decide(input))).toEqual(withoutOrder(decide(input)));
      }),
    );
  });

  it('finds the same nodes feasible, with the same scores, in whatever order nodes come', async () => {
    await fc.assert(
      fc.property(situation, ({ pod, snapshot }) => {
        const forward = decide({ pod, snapshot });
        const reversed = decide({ pod, snapshot: { ...snapshot, nodes: snapshot.nodes.toReversed() } });
        if (forward.type === 'scheduled' && reversed.type === 'scheduled') {
          expect(reversed.explanation?.scores.toReversed()).toEqual(forward.explanation?.scores);
        } else {
          expect(withoutOrder(reversed)).toEqual(withoutOrder(forward));
        }
      }),
    );
  });
});

function withoutOrder(decision: ReturnType<SchedulingCycle['decide']>): unknown {
  if (decision.type === 'scheduled') return decision;
  const { message, reasons, rejectors, resolvable, rejected } = decision;
  return {
    message,
    reasons: Object.fromEntries(reasons),
    rejectors: Object.fromEntries(rejectors),
    resolvable: resolvable.map(({ name }) => name).toSorted(),
    rejected: rejected
      .map(({ node, pluginRejection }) => `${node.name}: ${pluginRejection.plugin}`)
      .toSorted(),
  };
}
