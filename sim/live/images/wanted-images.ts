import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import { podTemplateOf } from '../../manifests/pod-templates.ts';

/** Returns the images of an object's pods, except for `host`. */
export function imagesOf(manifest: Manifest): readonly string[] {
  const { initContainers, containers } = mapOf(podTemplateOf(manifest)?.['spec']);
  return [...listOf(initContainers), ...listOf(containers)]
    .map((container) => textOf(mapOf(container)['image']))
    .filter((image) => image !== '' && image !== 'host');
}
