/** What all applications whose pods keep running have in common: scaling and rollouts. */

import {
  inTurn,
  operation,
  podWriters,
  referenceTo,
  type Application,
  type ApplicationContext,
  type Fields,
  type Manifest,
} from './application.ts';
import { count } from './features.ts';
import { generateBehaviour, podOperations, podsOf } from './pod-template.ts';

/** Containers with this image tag never become ready, so a rollout to it stalls. */
export const brokenTag = 'broken';

export function running(
  context: ApplicationContext,
  object: Manifest,
  demand: number,
  {
    objects = [],
    writers,
    operations,
  }: Pick<Application, 'writers' | 'operations'> & Partial<Pick<Application, 'objects'>>,
): Application {
  return {
    objects: [object, ...objects],
    behaviours: [generateBehaviour(context)],
    demand,
    pods: podsOf(context),
    // The controller's own writes are listed twice, so that most perturbations are aimed at them.
    writers: [...writers, ...writers, ...podWriters],
    operations: {
      ...podOperations(context, 0.7),
      ...operations,
    },
  };
}

export function scaleTo(object: Manifest, replicas: number): Fields {
  return { scale: { ...referenceTo(object), replicas } };
}

export function scaleAction({ random }: ApplicationContext, object: Manifest): Fields {
  return scaleTo(object, random.pick([0, 1, 2, 2, 3, 3, 4, 4, 5]));
}

export function scaleOperations(
  context: ApplicationContext,
  object: Manifest,
  weight = 1,
): Application['operations'] {
  const { random } = context;
  const small = (): Fields => scaleTo(object, count(random, 0, 1));
  const large = (): Fields => scaleTo(object, count(random, 3, 5));
  return {
    scale: operation(weight, () => [[0, scaleAction(context, object)]]),
    'shrink and grow': operation(1.5 * weight, () => inTurn(random, small(), large())),
    'grow and shrink': operation(weight, () => inTurn(random, large(), scaleTo(object, 2))),
  };
}

/** Returns a function that generates a patch to the next image, or to the one with the given tag. */
export function imageSetter(object: Manifest): (tag?: string) => Fields {
  let version = 1;
  return (tag = String(++version)) => {
    const spec = { containers: [{ name: 'main', image: `${object.metadata.name}:${tag}` }] };
    const strategic = object.kind === 'Pod' ? { spec } : { spec: { template: { spec } } };
    return { patch: { ...referenceTo(object), strategic } };
  };
}

export function rolloutOperations(
  context: ApplicationContext,
  object: Manifest,
  setImage: (tag?: string) => Fields,
): Application['operations'] {
  const { random } = context;
  const rollout = (verb: string): Fields => ({ rollout: { [verb]: referenceTo(object) } });
  return {
    rollout: operation(4, () => [[0, random.chance(0.7) ? setImage() : rollout('restart')]]),
    'overlapping rollouts': operation(1.5, () => inTurn(random, setImage(), setImage())),
    'roll back': operation(1.5, () =>
      inTurn(random, setImage(), random.chance(0.5) ? setImage('1') : rollout('undo')),
    ),
    'stalled rollout': operation(1.5, () => [
      [0, setImage(brokenTag)],
      [random.between(2000, 5000), setImage()],
    ]),
    'lose a pod during a rollout': operation(1.5, () =>
      inTurn(random, setImage(), {
        [random.pick(['delete', 'evict', 'kill-containers'])]: { ...podsOf(context), count: 1 },
      }),
    ),
  };
}
