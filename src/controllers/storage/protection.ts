import { claimsOf } from '../../api/storage/binding.ts';
import type { Pod } from '../../api/types/pod.ts';
import { listNamespace } from '../../client/object-store.ts';
import {
  persistentVolumeClaims,
  persistentVolumes,
  pods,
  volumeAttributesClasses,
} from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { isPodTerminal } from '../../api/pods/state.ts';
import { removeFinalizer } from '../finalizers.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';

/** Claims and volumes that were deleted stay while somebody uses them; the API server gives each a finalizer for that. */

const workers = 2;
const lookAgainMillis = 5_000;

/** Lets a claim go when no pod on a node uses it any more: one without a node will not be started any more. */
export const claimProtection: Controller = reconcilingController(
  'persistentvolumeclaim-protection-controller',
  workers,
  ({ informers, client }, queue) => {
    const claims = enqueueFrom(informers.get(persistentVolumeClaims), queue);
    const users = enqueueFrom(informers.get(pods), queue, (pod) =>
      claimsOf(pod).map((name) => `${pod.metadata.namespace ?? ''}/${name}`),
    );
    return async (key) => {
      const claim = claims.get(key);
      if (claim?.metadata.deletionTimestamp === undefined) return;
      const { name, namespace = '' } = claim.metadata;
      const isUser = (pod: Pod): boolean =>
        pod.spec.nodeName !== undefined && !isPodTerminal(pod) && claimsOf(pod).includes(name);
      if (listNamespace(users, namespace).some(isUser)) return;
      // M3: the data goes with the claim, and the cache may not know of a new pod yet.
      if ((await client.resource(pods).list({ namespace })).items.some(isUser))
        return queue.addAfter(key, lookAgainMillis);
      await removeFinalizer(client.resource(persistentVolumeClaims), claim, 'kubernetes.io/pvc-protection');
    };
  },
  'pvc-protection-controller',
);

/** Lets a volume go that no claim has. */
export const volumeProtection: Controller = reconcilingController(
  'persistentvolume-protection-controller',
  workers,
  ({ informers, client }, queue) => {
    const volumes = enqueueFrom(informers.get(persistentVolumes), queue);
    return async (name) => {
      const volume = volumes.get(name);
      if (volume?.metadata.deletionTimestamp === undefined || volume.status?.phase === 'Bound') return;
      await removeFinalizer(client.resource(persistentVolumes), volume, 'kubernetes.io/pv-protection');
    };
  },
  'pv-protection-controller',
);

/** Lets a class of attributes go that no volume has, and no claim has or is to have. */
export const attributesClassProtection: Controller = reconcilingController(
  'volumeattributesclass-protection-controller',
  1,
  ({ informers, client }, queue) => {
    const classes = enqueueFrom(informers.get(volumeAttributesClasses), queue);
    // One that changes its class does not name the old one any more.
    const deleted = (): readonly string[] =>
      classes
        .list()
        .flatMap(({ metadata }) => (metadata.deletionTimestamp === undefined ? [] : metadata.name));
    const volumes = enqueueFrom(informers.get(persistentVolumes), queue, deleted);
    const claims = enqueueFrom(informers.get(persistentVolumeClaims), queue, deleted);
    return async (name) => {
      const attributes = classes.get(name);
      if (attributes?.metadata.deletionTimestamp === undefined) return;
      const used = [
        ...volumes.list().map(({ spec }) => spec.volumeAttributesClassName),
        ...claims
          .list()
          .flatMap(({ spec, status }) => [
            spec.volumeAttributesClassName,
            status?.currentVolumeAttributesClassName,
            status?.modifyVolumeStatus?.targetVolumeAttributesClassName,
          ]),
      ];
      if (!used.includes(name))
        await removeFinalizer(
          client.resource(volumeAttributesClasses),
          attributes,
          'kubernetes.io/vac-protection',
        );
    };
  },
);
