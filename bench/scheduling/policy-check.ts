import { syntheticDefaults, syntheticTrace } from './traces/synthetic.ts';
import { namedPod, traceNode, tracePod } from './traces/objects.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { must } from '../../src/base/assert.ts';
import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import { SchedulingCycle, type Decision } from '../../src/scheduler/cycle/cycle.ts';
import type { Plugin } from '../../src/scheduler/framework.ts';
import { PodViews } from '../../src/scheduler/state/pod-view.ts';
import { scoredBy } from '../../src/scheduler/policies/policy.ts';

/**
 * A test case in a policy file: the pod's request in cores, each node's capacity and allocated cores, and the
 * node that must be chosen.
 */
export interface PolicyExample {
  readonly pod: number;
  readonly nodes: Readonly<Record<string, readonly [cores: number, given: number]>>;
  readonly best: string;
}

const caseCount = 200;
const nodesPerCase = 12;
const podsPerCase = 40;

/**
 * Returns a message for each problem of a policy. A policy must be pure, score within range, be independent
 * of node order, and pass its examples.
 */
export function checkPolicy(plugin: Plugin, examples: readonly PolicyExample[] = []): readonly string[] {
  const problems = new Set<string>();
  const trace = syntheticTrace(
    { ...syntheticDefaults, nodes: nodesPerCase * caseCount, jobs: podsPerCase * caseCount },
    1,
  );
  for (let i = 0; i < caseCount && problems.size === 0; i++) {
    const nodes = trace.nodes.slice(i * nodesPerCase, (i + 1) * nodesPerCase);
    const pods = trace.jobs
      .slice(i * podsPerCase, (i + 1) * podsPerCase)
      .map(({ name, pod }) => namedPod(pod, name));
    try {
      const [once, repeated, backwards] = [nodes, nodes, nodes.toReversed()].map((each) =>
        describeOutcome(plugin, each, pods),
      );
      if (once !== repeated)
        problems.add('the policy is not deterministic: it must not use clocks, randomness or mutable state');
      if (once !== backwards) problems.add("the policy's decisions depend on the order of the nodes");
    } catch (error) {
      problems.add((error as Error).message);
    }
  }
  for (const [i, example] of examples.entries()) {
    const chosen = chooseNode(plugin, example);
    if (chosen !== example.best)
      problems.add(`example ${i + 1}: the policy chose ${chosen ?? 'no node'}, expected ${example.best}`);
  }
  return [...problems];
}

/**
 * Schedules the last pod after placing all the others, and returns the outcome as a comparable string. The
 * pod that the plugin receives is frozen.
 */
function describeOutcome(plugin: Plugin, nodes: readonly Node[], pods: readonly Pod[]): string {
  const names = nodes.map(({ metadata }) => metadata.name).toSorted();
  const decision = scheduleLastPod(plugin, nodes, pods, (i) => must(names[i % names.length]));
  return decision.type === 'scheduled'
    ? JSON.stringify(must(decision.explanation).scores.toSorted((a, b) => (a.node < b.node ? -1 : 1)))
    : decision.message;
}

function scheduleLastPod(
  plugin: Plugin,
  nodes: readonly Node[],
  pods: readonly Pod[],
  nodeOf: (index: number) => string,
): Decision {
  const cache = new SchedulerCache();
  const views = new PodViews();
  for (const node of nodes) cache.setNode(node);
  const [pod, ...others] = pods.toReversed().map((each) => views.of(each));
  for (const [i, other] of others.entries()) cache.assume(other, nodeOf(i));
  deepFreeze(must(pod).shape);
  const profile = { ...scoredBy(plugin.name, plugin), sampling: 'all' as const };
  return new SchedulingCycle(profile, () => 0).decide(must(pod), cache.snapshot(), { explain: true });
}

function chooseNode(plugin: Plugin, { pod, nodes }: PolicyExample): string | undefined {
  const entries = Object.entries(nodes);
  const exampleNodes = entries.map(([name, [cores]]) =>
    traceNode(name, { milliCpu: cores * 1000, memoryMib: 1_048_576 }),
  );
  const podOf = (name: string, cores: number): Pod =>
    tracePod(name, { milliCpu: cores * 1000, memoryMib: 1 });
  const allocated = entries.map(([name, [, cores]]) => podOf(`on-${name}`, cores));
  // scheduleLastPod places the pods in reverse order.
  const names = entries.map(([name]) => name).toReversed();
  const decision = scheduleLastPod(plugin, exampleNodes, [...allocated, podOf('pod', pod)], (i) =>
    must(names[i]),
  );
  return decision.type === 'scheduled' ? decision.node : undefined;
}

function deepFreeze(value: unknown): void {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return;
  Object.freeze(value);
  for (const inner of Object.values(value)) deepFreeze(inner);
}
