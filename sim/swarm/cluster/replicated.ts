/** Applications whose pods keep running: Deployments, ReplicaSets, StatefulSets and their relatives. */

import {
  deleteAndRecreate,
  inTurn,
  manifest,
  mergePatch,
  podWriters,
  referenceTo,
  type Actions,
  type Application,
  type ApplicationContext,
  type Fields,
  type Manifest,
  type Writer,
} from './application.ts';
import { count, sometimes } from './features.ts';
import { generateBehaviour, generatePodTemplate, podOperations } from './pod-template.ts';

const replicasMax = 6;
/** Containers with this image tag never become ready, so a rollout to it stalls. */
export const brokenTag = 'broken';

export function deployment(context: ApplicationContext): Application {
  const { random, name } = context;
  const { template, units } = generatePodTemplate(context);
  const replicas = count(random, 2, 5);
  const [maxUnavailable, maxSurge] = random.pick<readonly (number | string)[]>([
    [0, 1],
    [1, 0],
    [1, 1],
    [0, '50%'],
    ['25%', '25%'],
    ['40%', 0],
    [2, 2],
  ]);
  const object = manifest('apps/v1 Deployment', context, {
    spec: {
      replicas,
      selector: { matchLabels: { app: name } },
      strategy: random.chance(0.25) ? { type: 'Recreate' } : { rollingUpdate: { maxUnavailable, maxSurge } },
      ...sometimes(random, 0.25, { minReadySeconds: count(random, 1, 2) }),
      ...sometimes(random, 0.3, { revisionHistoryLimit: count(random, 0, 1) }),
      template,
    },
  });
  const setImage = imageSetter(object);
  const pause = (paused: boolean): Fields => mergePatch(object, { spec: { paused } });
  return running(context, object, replicas * units, {
    writers: [
      ['deployment', 'replicasets'],
      ['deployment', 'deployments'],
      ['replicaset', 'pods'],
      ['replicaset', 'replicasets'],
    ],
    operations: {
      ...scaleOperations(context, object),
      ...rolloutOperations(context, object, setImage),
      'scale during a rollout': () => inTurn(random, setImage(), scaleAction(context, object)),
      'pause a rollout': () => [...inTurn(random, setImage(), pause(true)), [4000, pause(false)]],
    },
  });
}

export function replicaSet(context: ApplicationContext): Application {
  const selector = { matchLabels: { app: context.name } };
  return replicaOwner(context, 'apps/v1 ReplicaSet', selector);
}

export function replicationController(context: ApplicationContext): Application {
  return replicaOwner(context, 'v1 ReplicationController', { app: context.name });
}

function replicaOwner(
  context: ApplicationContext,
  type: `${string} ${string}`,
  selector: Fields,
): Application {
  const { random, name, namespace } = context;
  const { template, units } = generatePodTemplate(context);
  const replicas = count(random, 1, 4);
  const object = manifest(type, context, { spec: { replicas, selector, template } });
  const component = object.kind.toLowerCase();
  const stray = manifest(
    'v1 Pod',
    { name: `${name}-stray`, namespace },
    { spec: template.spec },
    template.metadata,
  );
  const release = mergePatch(stray, { metadata: { labels: { app: `${name}-released` } } });
  return running(context, object, replicas * units, {
    writers: [
      [component, 'pods'],
      [component, `${component}s`],
    ],
    operations: {
      ...scaleOperations(context, object),
      'adopt and release': () => [
        [0, scaleAction(context, object)],
        ...inTurn(random, { apply: stray }, release),
      ],
    },
  });
}

export function statefulSet(context: ApplicationContext): Application {
  const { random, name, namespace } = context;
  const hasClaims = random.chance(0.6);
  const container = hasClaims ? { volumeMounts: [{ name: 'data', mountPath: '/data' }] } : {};
  const { template, units } = generatePodTemplate(context, { container });
  const replicas = count(random, 2, 4);
  const claim = {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } },
  };
  const retention = (): string => random.pick(['Retain', 'Delete']);
  const rollsOnDelete = random.chance(0.15);
  const object = manifest('apps/v1 StatefulSet', context, {
    spec: {
      replicas,
      serviceName: name,
      selector: { matchLabels: { app: name } },
      ...sometimes(random, 0.3, { podManagementPolicy: 'Parallel' }),
      ...(rollsOnDelete && { updateStrategy: { type: 'OnDelete' } }),
      ...sometimes(random, 0.15, { minReadySeconds: 1 }),
      ...(hasClaims && {
        volumeClaimTemplates: [claim],
        persistentVolumeClaimRetentionPolicy: { whenDeleted: retention(), whenScaled: retention() },
      }),
      template,
    },
  });
  const setImage = imageSetter(object);
  const partition = (at: number): Fields =>
    mergePatch(object, { spec: { updateStrategy: { rollingUpdate: { partition: at } } } });
  const member = (): string => `${name}-${random.integer(replicas)}`;
  const deletion = (type: `${string} ${string}`, objectName: string): Fields => ({
    delete: referenceTo(manifest(type, { name: objectName, namespace })),
  });
  return running(context, object, replicas * units, {
    writers: [
      ['statefulset', 'pods'],
      ['statefulset', 'statefulsets'],
      ['statefulset', 'controllerrevisions'],
      ...(hasClaims ? claimWriters : []),
    ],
    operations: {
      ...scaleOperations(context, object),
      ...rolloutOperations(context, object, setImage),
      'delete a member': () => [[0, deletion('v1 Pod', member())]],
      ...(!rollsOnDelete && {
        'staged rollout': () => [
          [0, partition(count(random, 1, 2))],
          [0, setImage()],
          [5000, partition(0)],
        ],
      }),
      ...(hasClaims && {
        'delete a claim': () => {
          const pod = member();
          return inTurn(random, deletion('v1 PersistentVolumeClaim', `data-${pod}`), deletion('v1 Pod', pod));
        },
      }),
    },
  });
}

const claimWriters: readonly Writer[] = [
  ['statefulset', 'persistentvolumeclaims'],
  ['persistentvolume-binder', 'persistentvolumeclaims'],
  ['persistentvolume-binder', 'persistentvolumes'],
  ['persistentvolumeclaim-protection', 'persistentvolumeclaims'],
];

export function daemonSet(context: ApplicationContext): Application {
  const { random, name, shape } = context;
  const { template, units } = generatePodTemplate(context);
  const rollingUpdate = random.pick([
    { maxUnavailable: 1 },
    { maxUnavailable: '50%' },
    { maxUnavailable: 0, maxSurge: 1 },
  ]);
  const object = manifest('apps/v1 DaemonSet', context, {
    spec: {
      selector: { matchLabels: { app: name } },
      updateStrategy: random.chance(0.1) ? { type: 'OnDelete' } : { rollingUpdate },
      ...sometimes(random, 0.2, { minReadySeconds: 1 }),
      template,
    },
  });
  return running(context, object, shape.agents.length * units, {
    writers: [
      ['daemonset', 'pods'],
      ['daemonset', 'daemonsets'],
      ['daemonset', 'controllerrevisions'],
    ],
    operations: rolloutOperations(context, object, imageSetter(object)),
  });
}

export function barePod(context: ApplicationContext): Application {
  const { random } = context;
  const { template, units } = generatePodTemplate(context);
  const object = manifest('v1 Pod', context, { spec: template.spec }, template.metadata);
  const setImage = imageSetter(object);
  const label = (app: string): Fields => mergePatch(object, { metadata: { labels: { app } } });
  return running(context, object, units, {
    writers: [],
    operations: {
      'change an image in place': () => [[0, setImage()]],
      'relabel a pod': () => inTurn(random, label('other'), label(context.name)),
      'replace a pod': () => [
        [0, { delete: referenceTo(object) }],
        [random.between(100, 5000), { apply: object }],
      ],
    },
  });
}

/** Adds what all applications in this file have in common. */
function running(
  context: ApplicationContext,
  object: Manifest,
  demand: number,
  { writers, operations }: Pick<Application, 'writers' | 'operations'>,
): Application {
  return {
    objects: [object],
    behaviours: [generateBehaviour(context)],
    demand,
    // The controller's own writes are listed twice, so that most perturbations are aimed at them.
    writers: [...writers, ...writers, ...podWriters],
    operations: {
      ...podOperations(context),
      recreate: () => deleteAndRecreate(context.random, object),
      ...operations,
    },
  };
}

function scaleAction({ random }: ApplicationContext, object: Manifest): Fields {
  return { scale: { ...referenceTo(object), replicas: count(random, 0, replicasMax) } };
}

function scaleOperations(context: ApplicationContext, object: Manifest): Application['operations'] {
  const scale = (): Fields => scaleAction(context, object);
  return { scale: () => [[0, scale()]], 'scale twice': () => inTurn(context.random, scale(), scale()) };
}

/** Returns a function that generates a patch to the next image, or to the one with the given tag. */
function imageSetter(object: Manifest): (tag?: string) => Fields {
  let version = 1;
  return (tag = String(++version)) => {
    const spec = { containers: [{ name: 'main', image: `${object.metadata.name}:${tag}` }] };
    const strategic = object.kind === 'Pod' ? { spec } : { spec: { template: { spec } } };
    return { patch: { ...referenceTo(object), strategic } };
  };
}

function rolloutOperations(
  { random }: ApplicationContext,
  object: Manifest,
  setImage: (tag?: string) => Fields,
): Record<string, () => Actions> {
  return {
    rollout: () => [[0, setImage()]],
    restart: () => [[0, { rollout: { restart: referenceTo(object) } }]],
    'overlapping rollouts': () => inTurn(random, setImage(), setImage()),
    'roll back': () => inTurn(random, setImage(), setImage('1')),
    'stalled rollout': () => [
      [0, setImage(brokenTag)],
      [random.between(2000, 6000), setImage()],
    ],
  };
}
