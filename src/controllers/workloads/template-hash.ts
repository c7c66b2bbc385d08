import { fnv1a32 } from '../../base/hash.ts';
import { equalJson, sortedJson } from '../../api/formats/json.ts';
import type { PodTemplateSpec } from '../../api/types/pod.ts';

export const templateHashLabel = 'pod-template-hash';
/** Label with the revision of the template from which a DaemonSet or StatefulSet pod was created. */
export const revisionLabel = 'controller-revision-hash';

/** Characters that cannot spell words (apimachinery's rand.SafeEncodeString). */
const safeAlphabet = 'bcdfghjklmnpqrstvwxz2456789';

/** Returns the hash of a template. A different `collisionCount` gives a different hash. */
export function templateHash(template: PodTemplateSpec, collisionCount: number): string {
  const hash = fnv1a32(`${sortedJson(template)}${collisionCount === 0 ? '' : ` ${collisionCount}`}`);
  return [...String(hash)].map((digit) => safeAlphabet[digit.charCodeAt(0) % safeAlphabet.length]).join('');
}

/** Reports whether two templates are equal, ignoring the hash label that a ReplicaSet adds. */
export function isSameTemplate(a: PodTemplateSpec, b: PodTemplateSpec): boolean {
  return equalJson(withoutHash(a), withoutHash(b));
}

function withoutHash({ metadata = {}, spec }: PodTemplateSpec): unknown {
  const labels = Object.entries(metadata.labels ?? {}).filter(([name]) => name !== templateHashLabel);
  return { metadata: { ...metadata, labels: Object.fromEntries(labels) }, spec };
}

/** A template may have more labels than the API server accepts in a query. */
const selectorLabelsMax = 20;

/** Returns a label selector that matches at least the objects that store the template, whatever their hash. */
export function templateSelector({ metadata }: PodTemplateSpec, hashLabel: string): string {
  const labels = Object.entries(metadata?.labels ?? {}).filter(([key]) => key !== hashLabel);
  return labels
    .slice(0, selectorLabelsMax)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}
