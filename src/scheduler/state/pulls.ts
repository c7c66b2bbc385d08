/** The images, layers or other files that a pod needs on its node. It carries them as an annotation. */

import { parseQuantity, quantityValue } from '../../api/formats/quantity.ts';
import type { Pull } from '../jobs/queue-policy.ts';

export const pullsKey = 'drydock.dev/pulls';
export const pullsForm = 'distinct names with sizes, such as base=80Mi|app=1Gi';

/** Returns undefined if the text is invalid. */
export function parsePulls(text: string): readonly Pull[] | undefined {
  const pulls = new Map<string, Pull>();
  for (const entry of text.split('|')) {
    const [, given, size = ''] = /^([^\s=]+)=(\d\S*)$/.exec(entry.trim()) ?? [];
    const [name, parsed] = [withTag(given ?? ''), parseQuantity(size)];
    if (!parsed.ok || pulls.has(name)) return undefined;
    pulls.set(name, { name, bytes: quantityValue(parsed.value) });
  }
  return [...pulls.values()];
}

/** Normalizes an image name as nodes report it: a name without a tag or digest means `latest`. */
export function withTag(image: string): string {
  return image.lastIndexOf(':') <= image.lastIndexOf('/') ? `${image}:latest` : image;
}
