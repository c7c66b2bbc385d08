/** What the components of the controllers that own pods have in common. */

import { applyMergePatch } from '../../../../src/api/patch/merge-patch.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { nodes, pods } from '../../../../src/client/resources.ts';
import { expectationMillis } from '../../../checks/checkers/cluster/convergence/expectations.ts';
import { discrepancy } from '../../../checks/checkers/cluster/convergence/snapshot.ts';
import { nodeOf } from '../../../checks/checkers/workloads/daemonset-rules.ts';
import { controllerUidOf } from '../../../checks/checkers/workloads/objects.ts';
import { generalRules } from '../general-rules.ts';
import { populate, type Operation } from '../objects/population.ts';
import type { Plan } from '../plan.ts';
import type { Run } from '../run.ts';
import { PodRunner } from '../stand-ins/pod-runner.ts';
import { variantOf } from './reconciler.ts';

/** How long an unready pod takes to recover. No other step of a stand-in takes longer. */
const recoveryMillis = 20_000;

/** A template that changes often among few values, so that rollouts overlap and roll back. */
export function rolloutsOf(
  plan: Plan,
  ref: ResourceRef<ApiObject>,
  special: () => object,
  focus: readonly string[] = [],
): Operation[] {
  const { random } = plan;
  const templateOf = () => ({ spec: { containers: [{ name: 'main', image: `app:${random.integer(3)}` }] } });
  const history = ref.kind.startsWith('Replica') ? {} : { revisionHistoryLimit: random.pick([0, 1, null]) };
  const common = { minReadySeconds: random.pick([null, null, 5]), ...history };
  return populate(plan, {
    ref,
    names: random.chance(0.2) ? ['web', 'web-1'] : ['web'],
    base: () => ({ spec: applyMergePatch({ template: templateOf(), ...common }, special()) }),
    edits: ['spec', 'spec', 'spec.template', 'spec.template', `spec.${Object.keys(special())[0]}`],
    focus: ['spec', ...focus.flatMap((path) => ['spec', path])],
    isStable: true,
  });
}

/** The pods of an owner change their states, and some seeds have others that it can adopt. */
export function podsOf(plan: Plan, owner: ResourceRef<ApiObject>, states: readonly string[]): Operation[] {
  const { random } = plan;
  const setState =
    (state: string): Operation =>
    (at) => {
      const exit = state === 'failed' && { exitCode: random.pick([1, 1, 2, 137]) };
      // Limits and backoffs need the same event several times.
      for (const delay of random.pick([[0], [0], [0, 5, 10], [0, 12_000, 12_005, 35_000]]))
        plan.add(at + delay, 'pod-state', { pod: random.integer(12), state, ...exit });
    };
  const strays = populate(plan, {
    ref: pods,
    names: random.chance(0.35) ? ['web-1', 'web-01'] : [],
    base: () => ({ metadata: { labels: { app: random.pick(['web', 'web', 'db']) } } }),
    edits: ['metadata.labels'],
    focus: ['metadata', 'spec.nodeName'],
    owners: [owner],
  });
  return [...strays, ...states.map(setState)];
}

/** Runs pods, and collects dependents whose owner is gone. In some variants, one image never becomes ready. */
export function runWorkload(
  run: Run,
  refs: readonly ResourceRef<ApiObject>[],
  stepMillisMax = [10, 300, 2000][variantOf(run) % 3]!,
) {
  const { api } = run;
  const isBroken = ({ spec }: Pod): boolean => variantOf(run) >= 6 && spec.containers[0]!.image === 'app:2';
  const runner = new PodRunner(run, {
    stepMillisMax,
    fits(pod) {
      const pinned = nodeOf(pod);
      if (pinned !== '' && api.find(nodes, pinned) === undefined) return false;
      // In some variants, nodes are full.
      return variantOf(run) % 4 !== 2 || !(isBroken(pod) || pinned >= 'node-3');
    },
    startsAs: (pod) => (!isBroken(pod) ? 'ready' : variantOf(run) % 2 ? 'unready' : undefined),
  });
  run.onChange(pods, ({ object }) => {
    if (object.status?.containerStatuses?.[0]?.ready === false && !isBroken(object))
      run.after(recoveryMillis, () => runner.setState(object, 'ready'));
  });
  let isScheduled = false;
  const collect = (): void => {
    isScheduled = false;
    for (const ref of refs)
      for (const one of api.list(ref))
        if (run.bus.state.history.track(controllerUidOf(one) ?? '')?.at(-1)!.isRemoval)
          api.delete(ref, keyOf(one));
  };
  for (const ref of refs)
    run.onChange(ref, ({ before, after }) => {
      if (isScheduled || (after && controllerUidOf(after) === (before && controllerUidOf(before)))) return;
      isScheduled = true;
      run.after(10_000, collect);
    });
  run.rules.addGoal({
    ...generalRules.settles,
    find: ({ state, nowMillis }) =>
      [...state.history.ofKind('Pod')]
        .map((track) => track.at(-1)!)
        .filter(({ atMillis }) => nowMillis < atMillis + recoveryMillis + 1000)
        .slice(0, 1)
        .map(({ object }) => discrepancy(object, 'is changing', { isProgress: true })),
  });
  // Only a pod whose events were skipped may leave the controller waiting for its expectations to expire.
  return {
    actions: runner.actions,
    waitMillis: () => (run.bus.state.history.relistGapsOf('pods').length > 0 ? expectationMillis : 0),
  };
}
