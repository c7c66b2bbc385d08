/** Gives controllers the cluster's failover settings from a cache, so that a change needs no restart. */

import {
  failoverConfigMap,
  parseFailoverSettings,
  type FailoverSettings,
} from '../../api/nodes/failover-settings.ts';
import type { ConfigMap } from '../../api/types/core.ts';
import { configMaps } from '../../client/resources.ts';
import type { ControllerContext } from '../controller.ts';

/** Returns a function that reads one ConfigMap from a cache. `onChange` is called after each of its changes. */
export function watchConfigMap(
  { informers }: ControllerContext,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  onChange: () => void,
): () => ConfigMap | undefined {
  const informer = informers.get(configMaps, { namespace, fieldSelector: `metadata.name=${name}` });
  informer.addHandler({ added: onChange, updated: onChange, deleted: onChange });
  return () => informer.lister.get(`${namespace}/${name}`);
}

/** Returns a function that reads the failover settings. They are empty where the controllers act as in Kubernetes. */
export function watchFailoverSettings(
  context: ControllerContext,
  onChange: () => void = () => {},
): () => FailoverSettings {
  if (context.findMovablePods === undefined) return () => parseFailoverSettings();
  const read = watchConfigMap(context, failoverConfigMap, onChange);
  return () => parseFailoverSettings(read()?.data);
}
