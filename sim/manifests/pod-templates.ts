import { mapOf, type JsonMap } from '../../src/api/formats/json.ts';
import type { Labels } from '../../src/api/meta/selector.ts';
import type { Manifest } from './manifest.ts';

const templatePaths: Readonly<Record<string, readonly string[]>> = {
  Pod: [],
  ReplicationController: ['spec', 'template'],
  ReplicaSet: ['spec', 'template'],
  Deployment: ['spec', 'template'],
  StatefulSet: ['spec', 'template'],
  DaemonSet: ['spec', 'template'],
  Job: ['spec', 'template'],
  CronJob: ['spec', 'jobTemplate', 'spec', 'template'],
};

export function podTemplatePathOf({ resource }: Manifest): readonly string[] | undefined {
  return resource.isCustom === true ? undefined : templatePaths[resource.kind];
}

/** Returns the template of the pods that an object creates. A Pod is its own template. */
export function podTemplateOf(manifest: Manifest): JsonMap | undefined {
  return podTemplatePathOf(manifest)?.reduce((value, field) => mapOf(value[field]), mapOf(manifest.object));
}

export function labelsOf(template: JsonMap): Labels {
  return mapOf(mapOf(template['metadata'])['labels']) as Labels;
}

export function annotationsOf(template: JsonMap): Labels {
  return mapOf(mapOf(template['metadata'])['annotations']) as Labels;
}

/** Reports whether an object is, or can create, a pod with this name. */
export function mayCreatePod(manifest: Manifest, pod: string): boolean {
  if (podTemplateOf(manifest) === undefined) return false;
  const { name, generateName = '' } = manifest.object.metadata;
  if (name === undefined) return pod.startsWith(generateName);
  if (manifest.resource.kind === 'Pod') return pod === name;
  if (!pod.startsWith(`${name}-`)) return false;
  return manifest.resource.kind !== 'StatefulSet' || /^\d+$/.test(pod.slice(name.length + 1));
}
