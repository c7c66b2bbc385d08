import { isNodeReady } from '../../../src/api/nodes/node-state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodes } from '../../../src/client/resources.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import { isServing, whyUnsettled } from '../../checks/operations/settled.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { sampleMillis, stepRandom } from '../../cluster/input/ranges.ts';
import { ConditionTimeout } from '../../cluster/input/scenario-error.ts';
import { durationMillis, durationSchema, objectSchema } from '../../cluster/input/schema.ts';
import { zoneLabel } from '../../cluster/node-groups.ts';
import type { TargetHost } from '../../engine/fault-target.ts';
import { supportedOnHosts, type OperatorContext, type PortableAction } from './action.ts';
import { holdsWithin, placedPods, procedure, targetsMax, withinDefault } from './procedure.ts';
import { hostFault } from './footprint.ts';

interface FailInTurn {
  readonly each: 'node' | 'zone';
  readonly by?: 'crash' | 'cut';
  readonly for: string;
  readonly until?: 'survived' | 'replaced';
  readonly within?: string;
}

/** A fault outlasts its `until` by this time, so that clients observe the resulting endpoints. */
const lingerMillis = 3000;

/**
 * `fail-in-turn: {each: zone, for: 7m}` fails one node or zone after another, until every workload has lost the one
 * that has most of its pods. The application must settle after each.
 */
export const failInTurn: PortableAction<FailInTurn> = {
  ...procedure,
  name: 'fail-in-turn',
  ...hostFault,
  real: { ...supportedOnHosts, needs: ({ by }) => (by === 'cut' ? ['nftables'] : []) },
  touches: ({ by }) => ({ requests: by === 'cut' ? 'connections' : 'none' }),
  schema: objectSchema(
    {
      each: { enum: ['node', 'zone'] },
      by: { enum: ['crash', 'cut'] },
      for: durationSchema,
      until: { enum: ['survived', 'replaced'] },
      within: durationSchema,
    },
    ['each', 'for'],
  ),
  async perform(value, context) {
    const { each, within = withinDefault } = value;
    const { state } = context;
    const random = stepRandom('fail-in-turn', value, context);
    const domainOf = ({ spec: { nodeName = '' } }: Pod): string | undefined =>
      each === 'node' ? nodeName : state.get(nodes, undefined, nodeName)?.metadata.labels?.[zoneLabel];
    const untested = new Set(podsByOwner(state).keys());
    for (let turn = 0; turn < targetsMax; turn++) {
      const worst = [...podsByOwner(state)]
        .filter(([owner]) => untested.has(owner))
        .map(([owner, pods]) => ({
          owner,
          domains: mostFrequent(pods.flatMap((pod) => domainOf(pod) ?? [])),
        }));
      const choices = mostFrequent(worst.flatMap(({ domains }) => domains));
      if (choices.length === 0) {
        if (turn === 0) context.notice(`had no effect, because no ${each} has a pod`);
        return { hosts: [], effect: turn > 0 || `no ${each} had a pod`, faults: [] };
      }
      const target = choices[random.integer(choices.length)]!;
      for (const { owner, domains } of worst) if (domains.includes(target)) untested.delete(owner);
      await fail(context.hosts(each === 'node' ? target : { zone: target }), value, context);
      if (!(await holdsWithin(durationMillis(within), () => whyUnsettled(state) === undefined, context)))
        throw new ConditionTimeout(
          `the condition was not met within ${within} after ${each} ${target} returned (${whyUnsettled(state)?.message})`,
        );
      await context.sleep(sampleMillis('1s..2s', random));
    }
    if (untested.size > 0)
      context.notice(`stopped after ${targetsMax} ${each}s, with ${untested.size} workloads untested`);
    return {
      hosts: [],
      effect: untested.size === 0 || `it stopped before it reached ${untested.size} of the workloads`,
      faults: [],
    };
  },
};

async function fail(
  hosts: readonly TargetHost[],
  { by = 'crash', for: downtime, until }: FailInTurn,
  context: OperatorContext,
): Promise<void> {
  const { state, world } = context;
  const before = podsByOwner(state);
  const isOver = (): boolean => {
    if (
      until === undefined ||
      hosts.flatMap(({ name }) => state.get(nodes, undefined, name) ?? []).some(isNodeReady)
    )
      return false;
    const now = podsByOwner(state);
    return [...before].every(([owner, pods]) => {
      if (pods[0]!.spec.restartPolicy !== 'Always' || controllerOf(pods[0]!)?.kind === 'DaemonSet')
        return true;
      const serving = (now.get(owner) ?? []).filter(
        (pod) => isServing(pod, state) && !hosts.some(({ name }) => name === pod.spec.nodeName),
      );
      return serving.length >= (until === 'survived' ? pods.length / 2 : pods.length);
    });
  };
  if (by === 'cut') world.partition(hosts);
  else for (const host of hosts) host.crash();
  context.record(by, hosts);
  if (await holdsWithin(durationMillis(downtime), isOver, context)) await context.sleep(lingerMillis);
  for (const host of hosts) {
    if (by === 'crash') host.restart();
    else for (const other of world.hosts) world.heal(host, other);
  }
  context.record(by === 'cut' ? 'heal' : 'restart', hosts);
}

function podsByOwner(state: ClusterState): ReadonlyMap<string, readonly Pod[]> {
  const groups = new Map<string, Pod[]>();
  for (const pod of placedPods(state)) {
    const { uid } = controllerOf(pod) ?? pod.metadata;
    groups.getOrInsert(uid, []).push(pod);
  }
  return groups;
}

function mostFrequent(items: readonly string[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const item of items) counts.set(item, (counts.get(item) ?? 0) + 1);
  const countMax = Math.max(...counts.values());
  return [...counts].flatMap(([item, count]) => (count === countMax ? item : []));
}
