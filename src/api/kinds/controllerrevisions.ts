import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define } from './define.ts';

/** A ControllerRevision stores an earlier template of a StatefulSet or DaemonSet, for rollbacks. */
export const controllerRevisions: Resource = define('apps/v1', 'controllerrevisions', {
  cells: (object, nowMillis) => [
    nameOf(object),
    controllerText(object),
    object['revision'] ?? 0,
    ageOf(object, nowMillis),
  ],
  nameProblems: dnsSubdomainProblems,
  validate(object) {
    const errors = new FieldErrors();
    errors.notNegative('revision', object['revision']);
    return errors.list;
  },
  validateCreate({ data }): readonly FieldError[] {
    const errors = new FieldErrors();
    if (data === undefined || data === null) errors.required('data', 'data is mandatory');
    else if (!isMap(data)) errors.required('data', 'data must be a valid JSON object');
    return errors.list;
  },
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    errors.immutable('data', object['data'], old['data']);
    return errors.list;
  },
});

/** Formats the controlling owner, for example as `statefulset.apps/web`. */
function controllerText(object: JsonMap): string {
  const controller = listOf(mapOf(object['metadata'])['ownerReferences'])
    .map(mapOf)
    .find((owner) => owner['controller'] === true);
  if (controller === undefined) return none;
  const [group = ''] = textOf(controller['apiVersion']).split('/').slice(0, -1);
  const kind = textOf(controller['kind']).toLowerCase();
  return `${group === '' ? kind : `${kind}.${group}`}/${textOf(controller['name'])}`;
}
