import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, dnsSubdomainProblems, pathSegmentProblems } from '../validation/names.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';

const controllerMaxLength = 250;

/** An IngressClass names the controller that implements the Ingresses of its class. */
export const ingressClasses: Resource = define('networking.k8s.io/v1', 'ingressclasses', {
  cells(object, nowMillis) {
    const { controller, parameters } = mapOf(object['spec']);
    const annotations = mapOf(mapOf(object['metadata'])['annotations']);
    const isDefault = annotations['ingressclass.kubernetes.io/is-default-class'] === 'true';
    return [
      isDefault ? `${nameOf(object)} (default)` : nameOf(object),
      textOf(controller),
      isMap(parameters) ? parametersText(parameters) : none,
      ageOf(object, nowMillis),
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  defaults(object) {
    const spec = mapOf(object['spec']);
    const { parameters } = spec;
    if (!isMap(parameters) || typeof parameters['scope'] === 'string') return object;
    return withParts(object, { spec: { ...spec, parameters: { ...parameters, scope: 'Cluster' } } });
  },
  validate(object) {
    const errors = new FieldErrors();
    const { controller, parameters } = mapOf(object['spec']);
    const field = 'spec.controller';
    if (textOf(controller).length > controllerMaxLength) errors.tooLong(field, controllerMaxLength);
    checkDomainPath(textOf(controller), field, errors);
    if (isMap(parameters)) {
      checkLocalReference(parameters, 'spec.parameters', errors);
      checkScope(parameters, errors);
    }
    return errors.list;
  },
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    const { controller } = mapOf(object['spec']);
    errors.immutable('spec.controller', controller, mapOf(old['spec'])['controller'], textOf(controller));
    return errors.list;
  },
});

function parametersText({ kind, apiGroup, name }: JsonMap): string {
  const group = apiGroup === undefined ? '' : `.${textOf(apiGroup)}`;
  return `${textOf(kind)}${group}/${textOf(name)}`;
}

/** Validates a domain-prefixed path such as `acme.io/foo`. */
function checkDomainPath(text: string, field: string, errors: FieldErrors): void {
  if (text === '') return errors.required(field);
  const [, host = '', path = ''] = /^([^/]*)\/(.*)$/s.exec(text) ?? [];
  if (host === '' || path === '') {
    return errors.invalid(field, 'must be a domain-prefixed path (such as "acme.io/foo")', text);
  }
  errors.problems(field, host, dnsSubdomainProblems(host));
  if (!/^[A-Za-z0-9/\-._~%!$&'()*+,;=:]+$/.test(path)) {
    const detail = "Invalid path (regex used for validation is '[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+')";
    errors.invalid(field, detail, path);
  }
}

/** Validates a reference to an object of any kind in the same namespace. */
export function checkLocalReference(reference: JsonMap, path: string, errors: FieldErrors): void {
  const { apiGroup } = reference;
  if (typeof apiGroup === 'string') {
    errors.problems(`${path}.apiGroup`, apiGroup, dnsSubdomainProblems(apiGroup));
  }
  for (const part of ['kind', 'name']) {
    const value = textOf(reference[part]);
    if (value === '') errors.required(`${path}.${part}`);
    else errors.problems(`${path}.${part}`, value, pathSegmentProblems(value));
  }
}

function checkScope({ scope, namespace }: JsonMap, errors: FieldErrors): void {
  const field = 'spec.parameters.namespace';
  if (scope === 'Namespace') {
    if (namespace === undefined) errors.required(field, "`parameters.scope` is set to 'Namespace'");
    else errors.problems(field, namespace, dnsLabelProblems(textOf(namespace)));
  } else if (scope === 'Cluster') {
    if (namespace !== undefined) errors.forbidden(field, "`parameters.scope` is set to 'Cluster'");
  } else errors.notSupported('spec.parameters.scope', scope, ['Cluster', 'Namespace']);
}
