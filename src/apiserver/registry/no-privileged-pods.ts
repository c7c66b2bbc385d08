import type { FieldError } from '../../api/validation/field-error.ts';
import { listOf, mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { templatePath } from '../../api/pods/template-path.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { withAdjustedValidation } from './adjusted-validation.ts';

const containerFields = ['initContainers', 'containers', 'ephemeralContainers'];

/** Rejects privileged containers in pods and pod templates (`--allow-privileged=false`). */
export function withoutPrivilegedPods(resources: readonly Resource[]): readonly Resource[] {
  return resources.map((resource) => {
    const isPods = resource.group === '' && resource.resource === 'pods';
    const place = isPods ? [] : templatePath(resource);
    if (place === undefined) return resource;
    const path = [...place, 'spec'];
    return withAdjustedValidation(resource, (errors, object) => {
      const spec = path.reduce((holder, field) => mapOf(holder[field]), object as unknown as JsonMap);
      return [...errors, ...privilegedIn(spec, path.join('.'))];
    });
  });
}

function privilegedIn(spec: JsonMap, path: string): readonly FieldError[] {
  return containerFields.flatMap((containers) =>
    listOf(spec[containers]).flatMap((container, i): FieldError[] => {
      if (mapOf(mapOf(container)['securityContext'])['privileged'] !== true) return [];
      const field = `${path}.${containers}[${i}].securityContext.privileged`;
      return [{ type: 'Forbidden', field, detail: 'disallowed by cluster policy' }];
    }),
  );
}
