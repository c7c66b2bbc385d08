import { isPodActive } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../src/client/resources.ts';
import { sampleOf } from '../../cluster/admin/pod-selection.ts';
import { deleteObject, find, retryConflicts, withVersion } from '../../cluster/admin/requests.ts';
import { pauseImage, type Experiment, type NetworkEffect } from '../../manifests/chaos/experiment.ts';
import type { PodChoice } from '../../manifests/chaos/pod-choice.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import type { ContainerProcess } from '../../cluster/cluster-state.ts';
import type { OperatorContext } from './action.ts';
import { withNewTask } from './procedure.ts';

export interface ChaosContext extends OperatorContext {
  /** Sends SIGKILL to the containers. Returns a promise only if that takes time. */
  kill(containers: readonly ContainerProcess[]): Promise<unknown> | undefined | void;
}

/** Injects one experiment's fault, and waits until it is over. Reports whether it affected a pod. */
export async function runExperiment(
  experiment: Experiment,
  durationMillis: number,
  context: ChaosContext,
): Promise<boolean> {
  const { title, effect } = experiment;
  const victims = choose(experiment.pods, title, context);
  const isLasting = effect.type !== 'pod-kill' && effect.type !== 'container-kill';
  context.state.injected.add([...uidsOf(victims)], context.world.now + (isLasting ? durationMillis : 0));
  switch (effect.type) {
    case 'pod-kill': {
      const options = {
        propagationPolicy: 'Background',
        gracePeriodSeconds: effect.gracePeriodSeconds,
      } as const;
      for (const {
        metadata: { name, namespace, uid },
      } of victims)
        await deleteObject({ resource: pods, name, namespace }, { ...options, uid }, context);
      break;
    }
    case 'container-kill': {
      const running = victims
        .flatMap(({ metadata }) => context.state.containers(metadata.uid))
        .filter(({ container }) => effect.containers.includes(container));
      if (running.length === 0 && victims.length > 0)
        throw new ScenarioError(`${title} selects no running container; correct its containerNames`);
      const killing = context.kill(running);
      if (killing !== undefined) await killing;
      break;
    }
    case 'pod-failure': {
      // The experiment that already fails a pod knows its real images, and restores them.
      const intact = victims.filter(({ spec }) => spec.containers[0]?.image !== pauseImage);
      for (const pod of intact) await setImages(pod, pauseImage, context);
      await context.sleep(durationMillis);
      for (const pod of intact) await setImages(pod, undefined, withNewTask(context));
      break;
    }
    case 'network':
      await impairNetwork(victims, effect, { title, durationMillis }, context);
  }
  return victims.length > 0;
}

function choose(choice: PodChoice, title: string, context: ChaosContext): readonly Pod[] {
  const { state, world } = context;
  const matching = state
    .list(pods)
    .filter(
      (pod) =>
        isPodActive(pod) &&
        choice.matches(pod, state.get(nodes, undefined, pod.spec.nodeName ?? '')?.metadata.labels),
    );
  if (matching.length === 0)
    throw new ScenarioError(`${title} selects no pod; correct its selector or its namespace`);
  const random = world.random.stream(`chaos/${title}`);
  const chosen = sampleOf(matching, choice.count(matching.length, random), random);
  if (chosen.length === 0)
    context.notice(`has no effect, because the percentage of ${title} is less than one pod`);
  return chosen;
}

/** Gives each container `replacement` as its image, or else the image that it has in `pod`. */
async function setImages(pod: Pod, replacement: string | undefined, context: ChaosContext): Promise<void> {
  const { name, namespace = 'default', uid } = pod.metadata;
  const containers = pod.spec.containers.map((one) => ({ name: one.name, image: replacement ?? one.image }));
  await retryConflicts(`changing the images of Pod ${name}`, context, async () => {
    const current = await find({ resource: pods, name, namespace }, context);
    if (current?.metadata.uid === uid)
      await context.api
        .resource(pods)
        .patch(name, withVersion({ spec: { containers } }, current), { namespace, type: 'strategic' });
  });
}

async function impairNetwork(
  victims: readonly Pod[],
  { target, direction, impairment }: NetworkEffect,
  { title, durationMillis }: { readonly title: string; readonly durationMillis: number },
  context: ChaosContext,
): Promise<void> {
  const [near, far] = [
    uidsOf(victims),
    target === 'any' ? undefined : uidsOf(choose(target, `the target of ${title}`, context)),
  ];
  const common = { ...impairment, title, random: context.world.random.stream(`chaos/${title}/packets`) };
  const faults = [
    ...(direction === 'from' ? [] : [{ ...common, from: near, to: far }]),
    ...(direction === 'to' ? [] : [{ ...common, from: far, to: near }]),
  ];
  const { active } = context.state.podNetwork;
  for (const fault of faults) {
    active.add(fault);
    const isActive = (): boolean => active.has(fault);
    context.addFault({ endedBy: 'heal', isActive, end: (scope) => scope === 'all' && active.delete(fault) });
  }
  try {
    if (context.real !== undefined) await context.real.apply();
    await context.sleep(durationMillis);
  } finally {
    for (const fault of faults) active.delete(fault);
  }
  if (context.real !== undefined) await context.real.apply();
}

function uidsOf(chosen: readonly Pod[]): ReadonlySet<string> {
  return new Set(chosen.map(({ metadata }) => metadata.uid));
}
