import { FieldErrors } from '../validation/field-errors.ts';
import { ipProblems } from '../formats/ip.ts';
import { isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems, pathSegmentProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define } from './define.ts';

/** An IPAddress records which object an address is allocated to. Its name is the address. */
export const ipAddresses: Resource = define('networking.k8s.io/v1', 'ipaddresses', {
  cells: (object, nowMillis) => [nameOf(object), parentText(object), ageOf(object, nowMillis)],
  nameProblems: (name) => [...ipProblems(name)],
  validate(object) {
    const errors = new FieldErrors();
    const { parentRef } = mapOf(object['spec']);
    const path = 'spec.parentRef';
    if (!isMap(parentRef)) {
      errors.required(path);
      return errors.list;
    }
    const group = textOf(parentRef['group']);
    if (group !== '') errors.problems(`${path}.group`, group, dnsSubdomainProblems(group));
    for (const part of ['resource', 'name', 'namespace']) {
      const value = textOf(parentRef[part]);
      if (value !== '') errors.problems(`${path}.${part}`, value, pathSegmentProblems(value));
      else if (part !== 'namespace') errors.required(`${path}.${part}`);
    }
    return errors.list;
  },
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    const { parentRef } = mapOf(object['spec']);
    errors.immutable(
      'spec.parentRef',
      parentRef,
      mapOf(old['spec'])['parentRef'],
      internalForm(parentRef, 'networking.k8s.io/v1.ParentReference'),
    );
    return errors.list;
  },
});

/**
 * Formats the parent reference, for example as `services/default/web` or `gateways.example.com/default/web`.
 */
function parentText(object: JsonMap): string {
  const { parentRef } = mapOf(object['spec']);
  if (!isMap(parentRef)) return none;
  const { group, resource, namespace, name } = parentRef;
  const kind = textOf(group) === '' ? textOf(resource) : `${textOf(resource)}.${textOf(group)}`;
  return [kind, textOf(namespace), textOf(name)].filter((part) => part !== '').join('/');
}
