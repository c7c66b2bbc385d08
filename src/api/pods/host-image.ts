/** The image of the node's own programs, and the namespaces that may use it on real hosts. */

import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { ApiObject } from '../types/meta.ts';

/** Only this exact name has that meaning: `host:latest` and `docker.io/library/host` are ordinary images. */
export const hostImage = 'host';

const enforceLabel = 'pod-security.kubernetes.io/enforce';
export const privilegedLabels = { [enforceLabel]: 'privileged' };

/** Only the label counts, because Pod Security treats every namespace as privileged by default. */
export function admitsHostImage({ metadata }: ApiObject): boolean {
  return metadata.name === 'kube-system' || metadata.labels?.[enforceLabel] === 'privileged';
}

/** Returns the command after which `namespace` admits the image. */
export function labelCommandOf(namespace: string): string {
  return `kubectl label --overwrite namespace ${namespace} ${enforceLabel}=privileged`;
}

/** Returns the parts of a pod's spec that use the image, such as `container "web"`. */
export function hostImageUsersOf(spec: unknown): readonly string[] {
  const itemsOf = (field: string) => listOf(mapOf(spec)[field]).map(mapOf);
  return [
    ...['initContainers', 'containers', 'ephemeralContainers']
      .flatMap(itemsOf)
      .filter(({ image }) => image === hostImage)
      .map(({ name }) => `container "${textOf(name)}"`),
    ...itemsOf('volumes')
      .filter(({ image }) => mapOf(image)['reference'] === hostImage)
      .map(({ name }) => `volume "${textOf(name)}"`),
  ];
}
