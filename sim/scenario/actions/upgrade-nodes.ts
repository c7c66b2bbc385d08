import { isPodReady } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { blockedDrain } from '../../checks/operations/damage.ts';
import { whyUnsettled } from '../../checks/operations/settled.ts';
import { tryEvict } from '../../cluster/admin/evictions.ts';
import { sampleOf } from '../../cluster/admin/pod-selection.ts';
import { stepRandom } from '../../cluster/input/ranges.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { durationMillis, durationSchema, objectSchema } from '../../cluster/input/schema.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import type { TargetHost } from '../../engine/fault-target.ts';
import { supportedOnHosts, type OperatorContext, type PortableAction } from './action.ts';
import { cordon, isEvictable, uncordon } from './drain.ts';
import { holdsWithin, placedPods, procedure, targetsMax, withinDefault, withNewTask } from './procedure.ts';
import { hostFault } from './footprint.ts';

/** The interval between attempts to evict, as in kubectl. */
const retryMillis = 5000;
/** An eviction that is rejected this often while the application is settled will never be allowed. */
const settledAttemptsMax = 3;

/**
 * `upgrade-nodes: {}` drains the nodes back to back, like the upgrade of a node pool. Only disruption budgets and
 * terminating pods delay it. Each node returns without images.
 */
export const upgradeNodes: PortableAction<{ readonly within?: string }> = {
  ...procedure,
  name: 'upgrade-nodes',
  real: supportedOnHosts,
  ...hostFault,
  schema: objectSchema({ within: durationSchema }),
  async perform(value, context) {
    const { within = withinDefault } = value;
    const random = stepRandom('upgrade-nodes', value, context);
    const blocked = new Set<string>();
    const ownerOf = (pod: Pod): string => workloadOf(pod, context.state).metadata.uid;
    const podsOn = ({ name }: TargetHost): readonly Pod[] =>
      placedPods(context.state).filter(
        (pod) => pod.spec.nodeName === name && isEvictable(pod) && !blocked.has(ownerOf(pod)),
      );
    const original = new Set(placedPods(context.state).map(({ metadata }) => metadata.uid));
    // The worst order takes the original pods first, so that their replacements have the least time.
    const loadOf = (host: TargetHost): number =>
      podsOn(host).filter((pod) => original.has(pod.metadata.uid) && isPodReady(pod)).length;
    const left = new Set(context.hosts('agents').filter((host) => podsOn(host).length > 0));
    const effect = left.size > 0 || 'no node had a pod to evict';
    if (left.size === 0) context.notice('had no effect, because no node has a pod to evict');
    for (let turn = 0; turn < targetsMax && left.size > 0; turn++) {
      const loadMax = Math.max(...[...left].map(loadOf));
      const host = sampleOf(
        [...left].filter((one) => loadOf(one) === loadMax),
        1,
        random,
      )[0]!;
      left.delete(host);
      await cordon.perform(host.name, withNewTask(context));
      context.record('drain', [host]);
      const isDrained = await drainPods(podsOn(host), durationMillis(within), context);
      if (isDrained) context.cloud?.imagesOf(host.name).clear();
      await uncordon.perform(host.name, withNewTask(context));
      context.record('uncordon', [host]);
      if (context.catchUp) await context.catchUp();
      if (isDrained) continue;
      if (whyUnsettled(context.state) !== undefined)
        return {
          hosts: [],
          effect: left.size === 0 || `a blocked drain kept it from ${left.size} of the nodes`,
          faults: [],
        };
      // One workload that blocks a drain must not hide what it does to the others.
      for (const pod of podsOn(host)) blocked.add(ownerOf(pod));
      for (const other of left) if (podsOn(other).length === 0) left.delete(other);
    }
    if (left.size > 0) context.notice(`stopped after ${targetsMax} nodes, with ${left.size} left`);
    return {
      hosts: [],
      effect: left.size === 0 ? effect : `it stopped before it reached ${left.size} of the nodes`,
      faults: [],
    };
  },
};

/** Evicts the pods and waits until they are gone. If no eviction succeeds for `withinMillis`, it reports that. */
async function drainPods(
  victims: readonly Pod[],
  withinMillis: number,
  context: OperatorContext,
): Promise<boolean> {
  const { state, world } = context;
  const rejections = new Map(victims.map((pod) => [pod, '']));
  for (let progressMillis = world.now, settledAttempts = 0; rejections.size > 0;) {
    for (const pod of rejections.keys()) {
      const rejection = await tryEvict(pod, withNewTask(context)).catch((error: unknown) => {
        if (error instanceof ScenarioError) return error.message;
        throw error;
      });
      if (rejection !== undefined) rejections.set(pod, rejection);
      else {
        rejections.delete(pod);
        [progressMillis, settledAttempts] = [world.now, 0];
      }
    }
    if (rejections.size === 0) break;
    // The budget of a Job's pod may allow the eviction once the pod has finished.
    const isFinal =
      whyUnsettled(state) === undefined &&
      [...rejections.keys()].some(({ spec }) => spec.restartPolicy === 'Always');
    settledAttempts = isFinal ? settledAttempts + 1 : 0;
    if (settledAttempts === settledAttemptsMax || world.now - progressMillis > withinMillis) {
      for (const [pod, rejection] of rejections) context.report(blockedDrain(pod, rejection, state));
      return false;
    }
    await context.sleep(retryMillis);
  }
  const graceSeconds = Math.max(0, ...victims.map(({ spec }) => spec.terminationGracePeriodSeconds ?? 0));
  const remaining = (): readonly Pod[] =>
    victims.filter(({ metadata }) => state.byUid(metadata.uid) !== undefined);
  if (await holdsWithin(1000 * graceSeconds + withinMillis, () => remaining().length === 0, context))
    return true;
  for (const pod of remaining()) context.report(blockedDrain(pod, 'it is still terminating', state));
  return false;
}
