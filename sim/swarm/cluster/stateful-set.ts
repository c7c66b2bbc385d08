import type { StatefulSet } from '../../../src/api/types/apps.ts';
import {
  inTurn,
  manifest,
  mergePatch,
  operation,
  referenceTo,
  type Application,
  type ApplicationContext,
  type Fields,
} from './application.ts';
import { count } from './features.ts';
import { generateObject } from './objects.ts';
import { generatePodTemplate } from './pod-template.ts';
import { imageSetter, rolloutOperations, running, scaleAction, scaleOperations } from './running.ts';
import { claimSpec, dataMount, provisioningWriters } from './volumes.ts';

export function statefulSet(context: ApplicationContext): Application {
  const { random, name, namespace } = context;
  const hasClaims = random.chance(0.55);
  const { template, units } = generatePodTemplate(context, { container: hasClaims ? dataMount : {} });
  const replicas = count(random, 2, 3);
  const claims = hasClaims && { volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec() }] };
  const object = generateObject('apps/v1 StatefulSet', context, {
    spec: { replicas, serviceName: name, selector: { matchLabels: { app: name } }, ...claims, template },
  });
  const { ordinals: { start = 0 } = {}, updateStrategy } = object['spec'] as StatefulSet['spec'];
  const rollsOnDelete = updateStrategy?.type === 'OnDelete';
  const setImage = imageSetter(object);
  const change = (spec: Fields): Fields => mergePatch(object, { spec });
  const partition = (at: number): Fields => change({ updateStrategy: { rollingUpdate: { partition: at } } });
  const member = (): string => `${name}-${start + random.integer(replicas)}`;
  const deletion = (type: `${string} ${string}`, objectName: string): Fields => ({
    delete: referenceTo(manifest(type, { name: objectName, namespace })),
  });
  return running(context, object, replicas * units, {
    writers: [
      ['statefulset', 'pods'],
      ['statefulset', 'pods'],
      ['statefulset', 'statefulsets'],
      ['statefulset', 'controllerrevisions'],
      ...(hasClaims ? [['statefulset', 'persistentvolumeclaims'] as const, ...provisioningWriters] : []),
    ],
    operations: {
      ...scaleOperations(context, object, hasClaims ? 2 : 1),
      ...rolloutOperations(context, object, setImage),
      'scale during a rollout': operation(1, () => inTurn(random, setImage(), scaleAction(context, object))),
      'delete a member': operation(rollsOnDelete ? 4 : 1, () => [[0, deletion('v1 Pod', member())]]),
      ...(!rollsOnDelete && {
        'staged rollout': operation(3, () => [
          [0, partition(count(random, 1, 2))],
          // A pod below the partition must return with the old template.
          ...(random.chance(0.5)
            ? inTurn(random, setImage(), deletion('v1 Pod', member()))
            : [[0, setImage()] as const]),
          ...(random.chance(0.7) ? [[4000, partition(0)] as const] : []),
        ]),
      }),
      ...(hasClaims && {
        'delete a claim': operation(
          3,
          () => {
            const pod = member();
            return inTurn(
              random,
              deletion('v1 PersistentVolumeClaim', `data-${pod}`),
              deletion('v1 Pod', pod),
            );
          },
          provisioningWriters,
        ),
      }),
    },
  });
}
