import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { entryOf } from '../../cluster/causes/table.ts';
import type { Manifest } from '../../manifests/manifest.ts';
import { podTemplateOf, podTemplatePathOf } from '../../manifests/pod-templates.ts';
import { isCulprit, type Finding } from './finding.ts';

/** Returns the file and line of the field that a finding concerns, or of the nearest one that is written. */
export function locate(finding: Finding, manifests: readonly Manifest[]): Pick<Finding, 'file' | 'line'> {
  const manifest = manifests.find((one) => isCulprit(one, finding.culprit));
  // Code scanning rejects a result without a location, so one about the whole application gets the first object's.
  const location = manifest?.locate?.(pathOf(finding, manifest)) ?? (manifest ?? manifests[0])?.location;
  const [, file, line] = /^(.+):(\d+)$/s.exec(location ?? '') ?? [];
  return file === undefined ? {} : { file, line: Number(line) };
}

function pathOf({ cause, details }: Finding, manifest: Manifest): YamlPath {
  const pod = [...(podTemplatePathOf(manifest) ?? []), 'spec'];
  const { field = entryOf(cause).field } = details;
  return (field === '' ? [] : field.split('.')).flatMap((step): YamlPath => {
    if (step !== 'container') return step === 'pod' ? pod : [step];
    const spec = mapOf(podTemplateOf(manifest)?.['spec']);
    for (const list of ['containers', 'initContainers']) {
      const index = listOf(spec[list]).findIndex((one) => mapOf(one)['name'] === details.container);
      if (index >= 0) return [...pod, list, index];
    }
    return [...pod, 'containers', 0];
  });
}
