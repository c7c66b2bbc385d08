import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, mapOf, textOf } from '../formats/json.ts';
import { checkLabels } from '../meta/label-selector.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { checkResources } from '../pods/resources.ts';
import { checkTolerations } from '../pods/scheduling.ts';
import { deprecatedNodeLabels } from '../pods/warnings.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

/** A RuntimeClass selects a container runtime configuration, and declares its overhead. */
export const runtimeClasses: Resource = define('node.k8s.io/v1', 'runtimeclasses', {
  cells: (object, nowMillis) => [nameOf(object), textOf(object['handler']), ageOf(object, nowMillis)],
  nameProblems: dnsSubdomainProblems,
  plainFinalizers: true,
  allowCreateOnUpdate: true,
  allowUnconditionalUpdate: false,
  validate(object) {
    const errors = new FieldErrors();
    const { overhead, scheduling } = object;
    const handler = textOf(object['handler']);
    if (handler === '') errors.required('handler');
    else errors.problems('handler', handler, dnsLabelProblems(handler));
    if (isMap(overhead)) checkResources({ limits: overhead['podFixed'] }, 'overhead', new Set(), errors);
    if (isMap(scheduling)) {
      checkLabels(scheduling['nodeSelector'], 'scheduling.nodeSelector', errors);
      // kube-apiserver repeats `tolerations` in this path.
      checkTolerations(scheduling['tolerations'], 'scheduling.tolerations.tolerations', errors);
    }
    return errors.list;
  },
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    errors.immutable('handler', object['handler'], old['handler']);
    return errors.list;
  },
  warnings: (object) =>
    Object.keys(mapOf(mapOf(object['scheduling'])['nodeSelector']))
      .filter((key) => deprecatedNodeLabels[key] !== undefined)
      .map((key) => `scheduling.nodeSelector: ${deprecatedNodeLabels[key]}`),
});
