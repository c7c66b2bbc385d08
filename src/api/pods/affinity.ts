import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector } from '../meta/label-selector.ts';
import {
  dnsLabelProblems,
  dnsSubdomainProblems,
  labelValueProblems,
  qualifiedNameProblems,
} from '../validation/names.ts';
import { eachAt } from './each.ts';
import { checkKeysOnce } from './label-keys.ts';

/** Validates node affinity, pod affinity and pod anti-affinity. */

const required = 'requiredDuringSchedulingIgnoredDuringExecution';
const preferred = 'preferredDuringSchedulingIgnoredDuringExecution';

export function checkAffinity(affinity: unknown, path: string, errors: FieldErrors): void {
  if (!isMap(affinity)) return;
  const { nodeAffinity } = affinity;
  if (isMap(nodeAffinity)) {
    const field = `${path}.nodeAffinity`;
    if (isMap(nodeAffinity[required]))
      checkNodeSelector(nodeAffinity[required], `${field}.${required}`, errors);
    eachAt(nodeAffinity[preferred], `${field}.${preferred}`, ({ weight, preference }, at) => {
      checkWeight(weight, at, errors);
      checkNodeTerm(mapOf(preference), `${at}.preference`, false, errors);
    });
  }
  for (const kind of ['podAffinity', 'podAntiAffinity']) {
    const terms = affinity[kind];
    if (!isMap(terms)) continue;
    eachAt(terms[required], `${path}.${kind}.${required}`, (term, at) => checkPodTerm(term, at, errors));
    eachAt(terms[preferred], `${path}.${kind}.${preferred}`, ({ weight, podAffinityTerm }, at) => {
      checkWeight(weight, at, errors);
      checkPodTerm(mapOf(podAffinityTerm), `${at}.podAffinityTerm`, errors);
    });
  }
}

function checkWeight(weight: unknown, path: string, errors: FieldErrors): void {
  if (!(Number(weight) >= 1 && Number(weight) <= 100))
    errors.invalid(`${path}.weight`, 'must be in the range 1-100', weight);
}

/** Validates a node selector. Volumes and devices use it too. */
export function checkNodeSelector(selector: JsonMap, path: string, errors: FieldErrors): void {
  const field = `${path}.nodeSelectorTerms`;
  const terms = listOf(selector['nodeSelectorTerms']);
  if (terms.length === 0) errors.required(field, 'must have at least one node selector term');
  eachAt(terms, field, (term, at) => checkNodeTerm(term, at, true, errors));
}

/** With `strict`, values must be valid label values. */
function checkNodeTerm(term: JsonMap, path: string, strict: boolean, errors: FieldErrors): void {
  eachAt(term['matchExpressions'], `${path}.matchExpressions`, ({ key, operator, values }, field) => {
    const count = listOf(values).length;
    if (operator === 'In' || operator === 'NotIn') {
      if (count === 0)
        errors.required(`${field}.values`, "must be specified when `operator` is 'In' or 'NotIn'");
    } else if (operator === 'Exists' || operator === 'DoesNotExist') {
      if (count > 0)
        errors.forbidden(
          `${field}.values`,
          "may not be specified when `operator` is 'Exists' or 'DoesNotExist'",
        );
    } else if (operator === 'Gt' || operator === 'Lt') {
      if (count !== 1)
        errors.required(`${field}.values`, "must be specified single value when `operator` is 'Lt' or 'Gt'");
    } else {
      errors.invalid(`${field}.operator`, 'not a valid selector operator', operator);
    }
    errors.problems(`${field}.key`, key, qualifiedNameProblems(textOf(key)));
    if (!strict) return;
    for (const [index, value] of listOf(values).map(textOf).entries())
      errors.problems(`${field}.values[${index}]`, value, labelValueProblems(value));
  });
  eachAt(term['matchFields'], `${path}.matchFields`, ({ key, operator, values }, field) => {
    if (operator !== 'In' && operator !== 'NotIn') {
      errors.invalid(`${field}.operator`, 'not a valid selector operator', operator);
    } else if (listOf(values).length !== 1) {
      const detail = "must be only one value when `operator` is 'In' or 'NotIn' for node field selector";
      errors.required(`${field}.values`, detail);
    }
    if (key !== 'metadata.name') return errors.invalid(`${field}.key`, 'not a valid field selector key', key);
    for (const [index, value] of listOf(values).map(textOf).entries())
      errors.problems(`${field}.values[${index}]`, value, dnsSubdomainProblems(value));
  });
}

function checkPodTerm(term: JsonMap, path: string, errors: FieldErrors): void {
  const { labelSelector, namespaceSelector, namespaces, topologyKey } = term;
  checkLabelSelector(labelSelector, `${path}.labelSelector`, errors);
  checkLabelSelector(namespaceSelector, `${path}.namespaceSelector`, errors);
  for (const name of listOf(namespaces).map(textOf))
    errors.problems(`${path}.namespace`, name, dnsLabelProblems(name));
  checkLabelKeys(term, path, errors);
  if (topologyKey === '') errors.required(`${path}.topologyKey`, 'can not be empty');
  errors.problems(`${path}.topologyKey`, topologyKey, qualifiedNameProblems(textOf(topologyKey)));
}

function checkLabelKeys(term: JsonMap, path: string, errors: FieldErrors): void {
  const matched = listOf(term['matchLabelKeys']).map(textOf);
  const mismatched = listOf(term['mismatchLabelKeys']).map(textOf);
  if (matched.length === 0 && mismatched.length === 0) return;
  const selector = term['labelSelector'];
  for (const [name, keys] of [
    ['matchLabelKeys', matched],
    ['mismatchLabelKeys', mismatched],
  ] as const) {
    if (keys.length > 0 && !isMap(selector)) {
      errors.forbidden(`${path}.${name}`, 'must not be specified when labelSelector is not set');
      continue;
    }
    for (const [index, key] of keys.entries())
      errors.problems(`${path}.${name}[${index}]`, key, qualifiedNameProblems(key));
  }
  checkKeysOnce(matched, selector, path, errors);
  const mismatchedKeys = new Set(mismatched);
  for (const [index, key] of matched.entries()) {
    if (mismatchedKeys.has(key))
      errors.invalid(
        `${path}.matchLabelKeys[${index}]`,
        'exists in both matchLabelKeys and mismatchLabelKeys',
        key,
      );
  }
}
