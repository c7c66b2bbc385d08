import { fnv1a32 } from '../../base/hash.ts';
import { equalJson, sortedJson } from '../../api/formats/json.ts';
import type { PodTemplateSpec } from '../../api/types/pod.ts';

export const templateHashLabel = 'pod-template-hash';
/** Names the revision of the template that a daemon set's or stateful set's pod was made of. */
export const revisionLabel = 'controller-revision-hash';

/** Letters and digits that spell no words (apimachinery's rand.SafeEncodeString). */
const safe = 'bcdfghjklmnpqrstvwxz2456789';

/** Names a template; another `collisionCount` gives another name. */
export function templateHash(template: PodTemplateSpec, collisionCount: number): string {
  const hash = fnv1a32(`${sortedJson(template)}${collisionCount === 0 ? '' : ` ${collisionCount}`}`);
  return [...String(hash)].map((digit) => safe[digit.charCodeAt(0) % safe.length]).join('');
}

/** Whether both describe the same pods: the hash that a replica set adds does not count. */
export function isSameTemplate(a: PodTemplateSpec, b: PodTemplateSpec): boolean {
  return equalJson(withoutHash(a), withoutHash(b));
}

function withoutHash({ metadata = {}, spec }: PodTemplateSpec): unknown {
  const labels = Object.entries(metadata.labels ?? {}).filter(([name]) => name !== templateHashLabel);
  return { metadata: { ...metadata, labels: Object.fromEntries(labels) }, spec };
}
