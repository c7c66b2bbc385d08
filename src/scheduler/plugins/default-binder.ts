import type { Binding } from '../../api/types/pod.ts';
import { pods } from '../../client/resources.ts';
import type { Plugin } from '../framework.ts';
import { deviceAnnotations } from '../state/gpus.ts';

/** Binds through the pod's `binding` subresource, which rejects a pod that is already bound. */
export const defaultBinder: Plugin = {
  name: 'DefaultBinder',
  bind:
    ({ name, uid, devices, shape: { namespace } }, nodeName) =>
    async (client) => {
      const body = {
        apiVersion: 'v1',
        kind: 'Binding',
        metadata: { name, namespace, uid, annotations: deviceAnnotations(devices) },
        target: { kind: 'Node', name: nodeName },
      } satisfies Pick<Binding, 'apiVersion' | 'kind' | 'target'> & { metadata: unknown };
      await client.resource(pods).subresource('POST', name, 'binding', { namespace, body });
    },
};
