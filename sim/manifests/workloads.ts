import { mapOf } from '../../src/api/formats/json.ts';
import type { Labels } from '../../src/api/meta/selector.ts';
import type { PodSpec } from '../../src/api/types/pod.ts';
import { decode } from './decode.ts';
import { namespaceOf, type Manifest } from './manifest.ts';
import { labelsOf, podTemplateOf } from './pod-templates.ts';

/** An object of the application that creates pods, or a pod. */
export interface Workload {
  readonly manifest: Manifest;
  readonly kind: string;
  readonly namespace: string;
  readonly labels: Labels;
  readonly spec: PodSpec;
  /** The number of pods that run at once. For a DaemonSet, it is the number on each node. */
  readonly replicas: number;
}

export function workloadsOf(manifests: readonly Manifest[]): readonly Workload[] {
  return manifests.flatMap((manifest) => {
    const template = podTemplateOf(decode(manifest));
    if (template === undefined) return [];
    const { kind, metadata } = manifest.object;
    const namespace = namespaceOf(manifest) ?? 'default';
    const { replicas, parallelism } = specOf(manifest);
    // Charts leave `replicas` out if an autoscaler sets it.
    const autoscaler = manifests.find((other) => {
      if (other.object.kind !== 'HorizontalPodAutoscaler' || namespaceOf(other) !== namespace) return false;
      const target = mapOf(specOf(other)['scaleTargetRef']);
      return target['kind'] === kind && target['name'] === metadata.name;
    });
    const count = Number(replicas ?? parallelism ?? 1);
    const scaledMin =
      autoscaler === undefined || count === 0 ? 0 : Number(specOf(autoscaler)['minReplicas'] ?? 1);
    const spec = template['spec'] as unknown as PodSpec;
    return {
      manifest,
      kind,
      namespace,
      labels: labelsOf(template),
      spec,
      replicas: Math.max(count, scaledMin),
    };
  });
}

export function isTurnedOff({ replicas, manifest }: Workload): boolean {
  return replicas === 0 || specOf(manifest)['suspend'] === true;
}

/** Returns the spec as the API server stores it. */
export function specOf(manifest: Manifest): ReturnType<typeof mapOf> {
  return mapOf(mapOf(decode(manifest).object)['spec']);
}
