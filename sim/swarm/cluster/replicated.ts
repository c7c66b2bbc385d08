/** Applications whose pods keep running and have no identity: Deployments, ReplicaSets and their relatives. */

import {
  deletionOf,
  inTurn,
  manifest,
  mergePatch,
  operation,
  type Application,
  type ApplicationContext,
  type Fields,
} from './application.ts';
import { count, sometimes } from './features.ts';
import { generateObject } from './objects.ts';
import { generatePodTemplate } from './pod-template.ts';
import { imageSetter, rolloutOperations, running, scaleAction, scaleOperations } from './running.ts';
import { claimSpec, dataMount, provisioningWriters } from './volumes.ts';

export function deployment(context: ApplicationContext): Application {
  const { random, name } = context;
  const claim = sometimes(random, 0.2, manifest('v1 PersistentVolumeClaim', context, { spec: claimSpec() }));
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: name } }];
  const { template, units } = generatePodTemplate(
    context,
    claim && { spec: { volumes }, container: dataMount },
  );
  const replicas = count(random, 2, 4);
  const object = generateObject('apps/v1 Deployment', context, {
    spec: { replicas, selector: { matchLabels: { app: name } }, template },
  });
  const setImage = imageSetter(object);
  const pause = (paused: boolean): Fields => mergePatch(object, { spec: { paused } });
  return running(context, object, replicas * units, {
    objects: claim === undefined ? [] : [claim],
    writers: [
      ['deployment', 'replicasets'],
      ['deployment', 'deployments'],
      ['replicaset', 'pods'],
      ['replicaset', 'replicasets'],
      ...(claim ? provisioningWriters : []),
    ],
    operations: {
      ...scaleOperations(context, object),
      ...rolloutOperations(context, object, setImage),
      'scale during a rollout': operation(2, () => inTurn(random, setImage(), scaleAction(context, object))),
      'pause a rollout': operation(1, () => [
        ...inTurn(random, setImage(), pause(true)),
        [4000, pause(false)],
      ]),
      'change while paused': operation(1, () => [
        [0, pause(true)],
        ...inTurn(random, setImage(), scaleAction(context, object)),
        [3000, pause(false)],
      ]),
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
  const replicas = count(random, 1, 3);
  const object = generateObject(type, context, { spec: { replicas, selector, template } });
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
      'adopt and release': operation(3, () => [
        [0, scaleAction(context, object)],
        ...inTurn(random, { apply: stray }, release),
      ]),
      'adopt during a deletion': operation(5, () => [
        ...inTurn(random, deletionOf(random, object), { apply: stray }),
        [3000, { apply: object }],
      ]),
    },
  });
}

export function daemonSet(context: ApplicationContext): Application {
  const { name, shape } = context;
  const { template, units } = generatePodTemplate(context);
  const object = generateObject('apps/v1 DaemonSet', context, {
    spec: { selector: { matchLabels: { app: name } }, template },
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
  const hasVolume = random.chance(0.25);
  const isGated = random.chance(0.25);
  const spec = {
    restartPolicy: random.pick(['Always', 'Always', 'OnFailure', 'Never']),
    ...(isGated && { schedulingGates: [{ name: 'example.com/gate' }] }),
    ...(hasVolume && {
      volumes: [{ name: 'data', ephemeral: { volumeClaimTemplate: { spec: claimSpec() } } }],
    }),
  };
  const { template, units } = generatePodTemplate(context, { spec, container: hasVolume ? dataMount : {} });
  const object = generateObject('v1 Pod', context, { spec: template.spec }, template.metadata);
  const setImage = imageSetter(object);
  const label = (app: string): Fields => mergePatch(object, { metadata: { labels: { app } } });
  const change = (fields: Fields): Fields => mergePatch(object, { spec: fields });
  return {
    ...running(context, object, units, {
      writers: [],
      operations: {
        'change an image in place': operation(2, () => [[0, setImage()]]),
        'relabel a pod': operation(2, () => inTurn(random, label('other'), label(context.name))),
        'set a deadline': operation(2.5, () => [[0, change({ activeDeadlineSeconds: count(random, 1, 5) })]]),
      },
    }),
    ...(isGated && { firstOperation: operation(1, () => [[0, change({ schedulingGates: null })]]) }),
    settleMillis: 2000,
  };
}
