import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import {
  dnsLabelProblems,
  dnsSubdomainProblems,
  labelValueProblems,
  qualifiedNameProblems,
} from '../validation/names.ts';
import { checkNodeSelector } from '../pods/affinity.ts';
import { taintEffects } from './claim.ts';
import { checkEach, checkQualifiedName, checkUnique } from './names.ts';

/** Validates the devices that drivers publish in `spec.devices` of a ResourceSlice. */

const propertiesMax = 32;
const valueMaxLength = 64;
const taintsMax = 16;
const bindingsMax = 4;
const consumptionsMax = 2;
const countersMax = 32;

const version =
  /^(0|[1-9]\d*)\.(0|[1-9]\d*)\.(0|[1-9]\d*)(-(0|[1-9]\d*|\d*[a-zA-Z-][0-9a-zA-Z-]*)(\.(0|[1-9]\d*|\d*[a-zA-Z-][0-9a-zA-Z-]*))*)?(\+[0-9a-zA-Z-]+(\.[0-9a-zA-Z-]+)*)?$/;

/** With `perDeviceNodeSelection`, each device specifies the nodes that can access it. */
export function checkDevice(
  device: JsonMap,
  perDeviceNodeSelection: boolean,
  path: string,
  errors: FieldErrors,
): void {
  const name = textOf(device['name']);
  errors.problems(`${path}.name`, name, dnsLabelProblems(name));
  const attributes = Object.entries(mapOf(device['attributes']));
  const capacity = Object.entries(mapOf(device['capacity']));
  const total = attributes.length + capacity.length;
  if (total > propertiesMax) {
    const detail = `the total number of attributes and capacities must not exceed ${propertiesMax}`;
    errors.invalid(path, detail, total);
  }
  for (const [key, attribute] of attributes) {
    checkQualifiedName(key, `${path}.attributes`, errors);
    checkAttribute(mapOf(attribute), `${path}.attributes[${key}]`, errors);
  }
  for (const [key, amount] of capacity) {
    checkQualifiedName(key, `${path}.capacity`, errors);
    if (mapOf(amount)['requestPolicy'] === undefined || device['allowMultipleAllocations'] === true) continue;
    errors.forbidden(`${path}.capacity[${key}].requestPolicy`, 'allowMultipleAllocations must be true');
  }
  checkEach(device['taints'], taintsMax, `${path}.taints`, errors, (taint, at) =>
    checkTaint(taint, at, errors),
  );
  const { consumesCounters } = device;
  const field = `${path}.consumesCounters`;
  checkEach(consumesCounters, consumptionsMax, field, errors, ({ counterSet, counters }, at) =>
    checkCounters(textOf(counterSet), 'counterSet', counters, at, errors),
  );
  checkUnique(
    listOf(consumesCounters).map((one) => textOf(mapOf(one)['counterSet'])),
    field,
    errors,
  );
  checkNodeSelection(device, perDeviceNodeSelection, path, errors);
  checkBindings(device, path, errors);
}

/** Validates a counter set, or the amounts that a device consumes from one. */
export function checkCounters(
  name: string,
  nameField: string,
  counters: unknown,
  path: string,
  errors: FieldErrors,
): void {
  if (name === '') errors.required(`${path}.${nameField}`);
  else errors.problems(`${path}.${nameField}`, name, dnsLabelProblems(name));
  const keys = Object.keys(mapOf(counters));
  const field = `${path}.counters`;
  if (keys.length === 0) errors.required(field);
  else if (keys.length > countersMax) errors.tooMany(field, keys.length, countersMax);
  else for (const key of keys) errors.problems(field, key, dnsLabelProblems(key));
}

function checkAttribute(attribute: JsonMap, path: string, errors: FieldErrors): void {
  const check = (value: unknown, isVersion: boolean, field: string): void => {
    const text = textOf(value);
    if (isVersion && !version.test(text)) {
      errors.invalid(field, 'must be a string compatible with semver.org spec 2.0.0', text);
    }
    if (text.length > valueMaxLength) errors.tooLong(field, valueMaxLength);
  };
  for (const name of ['string', 'version']) {
    if (attribute[name] !== undefined) check(attribute[name], name === 'version', `${path}.${name}`);
    for (const [index, item] of listOf(attribute[`${name}s`]).entries()) {
      check(item, name === 'version', `${path}.${name}s[${index}]`);
    }
  }
  const count = Object.keys(attribute).length;
  if (count !== 1) errors.invalid(path, 'exactly one value must be specified', count === 0 ? '' : attribute);
}

function checkTaint({ key, value, effect }: JsonMap, path: string, errors: FieldErrors): void {
  errors.problems(`${path}.key`, textOf(key), qualifiedNameProblems(textOf(key)));
  errors.problems(`${path}.value`, textOf(value), labelValueProblems(textOf(value)));
  errors.oneOf(`${path}.effect`, effect, taintEffects);
}

function checkNodeSelection(
  device: JsonMap,
  perDeviceNodeSelection: boolean,
  path: string,
  errors: FieldErrors,
): void {
  const { nodeName, nodeSelector, allNodes } = device;
  const given = ['nodeName', 'nodeSelector', 'allNodes'].filter((name) => device[name] !== undefined);
  if (!perDeviceNodeSelection) {
    const detail =
      '`nodeName`, `nodeSelector` and `allNodes` can only be set if `perDeviceNodeSelection` is set to true in the ResourceSlice spec';
    if (given.length > 0) errors.invalid(path, detail, null);
    return;
  }
  checkNodes(textOf(nodeName), nodeSelector, path, errors);
  if (nodeName === '') errors.invalid(`${path}.nodeName`, 'must not be empty', '');
  if (allNodes === false) errors.invalid(`${path}.allNodes`, 'must be either unset or set to true', false);
  const detail =
    'exactly one of `nodeName`, `nodeSelector`, or `allNodes` is required when `perDeviceNodeSelection` is set to true in the ResourceSlice spec';
  const set = given.filter((name) => device[name] !== '' && device[name] !== false);
  if (set.length === 0) errors.required(path, detail);
  if (set.length > 1) errors.invalid(path, detail, `{${set.map((name) => `\`${name}\``).join(', ')}}`);
}

export function checkNodes(node: string, selector: unknown, path: string, errors: FieldErrors): void {
  if (node !== '') errors.problems(`${path}.nodeName`, node, dnsSubdomainProblems(node));
  if (isMap(selector)) checkNodeSelector(selector, `${path}.nodeSelector`, errors);
}

/** Validates the binding conditions of a device, or their copy in an allocation. */
export function checkBindings(device: JsonMap, path: string, errors: FieldErrors): void {
  const lists = ['bindingConditions', 'bindingFailureConditions'] as const;
  const [bindingConditions = [], failureConditions = []] = lists.map((name) => {
    const conditions = listOf(device[name]).map(textOf);
    const field = `${path}.${name}`;
    if (conditions.length > bindingsMax) errors.tooMany(field, conditions.length, bindingsMax);
    else {
      for (const [index, one] of conditions.entries())
        errors.problems(`${field}[${index}]`, one, qualifiedNameProblems(one));
    }
    checkUnique(conditions, field, errors);
    return conditions;
  });
  for (const [index, one] of failureConditions.entries()) {
    if (!bindingConditions.includes(one)) continue;
    const detail = 'bindingFailureConditions must not overlap with bindingConditions';
    errors.invalid(`${path}.bindingFailureConditions[${index}]`, detail, one);
  }
  if (bindingConditions.length === 0 && failureConditions.length > 0) {
    const detail = 'bindingConditions are required to use bindingFailureConditions';
    errors.invalid(`${path}.bindingConditions`, detail, null);
  } else if (failureConditions.length === 0 && bindingConditions.length > 0) {
    const detail = 'bindingFailureConditions are required to use bindingConditions';
    errors.invalid(`${path}.bindingFailureConditions`, detail, null);
  }
}
