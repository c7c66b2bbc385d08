import { compile, environmentOf } from '../cel/cel.ts';
import { quantityType } from '../cel/library/quantity.ts';
import { bool, dyn, mapOf as mapType, string, typeText } from '../cel/types.ts';
import type { ObjectType } from '../cel/types.ts';
import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import {
  dnsLabelProblems,
  dnsSubdomainProblems,
  labelValueProblems,
  qualifiedNameProblems,
} from '../validation/names.ts';
import { stringifyJson } from '../formats/large-integers.ts';
import { utf8Length } from '../meta/object-meta.ts';
import { eachAt } from '../pods/each.ts';
import { checkDriverName } from '../pods/volume-sources.ts';
import { checkEach, checkFullName, checkUnique } from './names.ts';

/**
 * Validates device requests: `spec.devices` of claims and claim templates, and the selectors and
 * configuration of classes.
 */

const listMax = 32;
const alternativesMax = 8;
const expressionMaxBytes = 10 * 1024;
export const parametersMaxBytes = 10 * 1024;
const allocationModes = ['All', 'ExactCount'];
export const taintEffects = ['NoExecute', 'NoSchedule', 'None'];
const deviceType: ObjectType = {
  kind: 'object',
  name: 'kubernetes.DRADevice',
  fields: new Map(
    Object.entries({
      driver: string,
      allowMultipleAllocations: bool,
      attributes: mapType(string, mapType(string, dyn)),
      capacity: mapType(string, mapType(string, quantityType)),
    }),
  ),
};
const environment = environmentOf({ device: { type: deviceType } }, { isStrict: true });

/** Applies the defaults to a device claim (`{requests, constraints, config}`). */
export function withClaimDefaults(claim: JsonMap): JsonMap {
  const { requests } = claim;
  if (!Array.isArray(requests)) return claim;
  return {
    ...claim,
    requests: requests.map((item) => {
      const request = mapOf(item);
      const { exactly, firstAvailable } = request;
      return {
        ...request,
        ...(isMap(exactly) ? { exactly: withCount(exactly) } : {}),
        ...(Array.isArray(firstAvailable)
          ? { firstAvailable: firstAvailable.map((one) => withCount(mapOf(one))) }
          : {}),
      };
    }),
  };
}

function withCount(request: JsonMap): JsonMap {
  const allocationMode = textOf(request['allocationMode']) || 'ExactCount';
  const count = Number(request['count'] ?? 0);
  return { ...request, allocationMode, count: allocationMode === 'ExactCount' && count === 0 ? 1 : count };
}

/**
 * Returns the names that constraints, configuration and results can refer to: `request` and
 * `request/subrequest`.
 */
export function requestNames(claim: unknown): ReadonlySet<string> {
  return new Set(
    listOf(mapOf(claim)['requests'])
      .map(mapOf)
      .flatMap(({ name, firstAvailable }) => [
        textOf(name),
        ...listOf(firstAvailable).map((one) => `${textOf(name)}/${textOf(mapOf(one)['name'])}`),
      ]),
  );
}

export function checkDeviceClaim(claim: JsonMap, path: string, errors: FieldErrors): void {
  const names = requestNames(claim);
  const field = `${path}.requests`;
  checkEach(claim['requests'], listMax, field, errors, (request, at) => checkRequest(request, at, errors));
  checkUnique(namesOf(claim['requests']), field, errors);
  checkEach(claim['constraints'], listMax, `${path}.constraints`, errors, (constraint, at) => {
    checkReferences(constraint['requests'], names, `${at}.requests`, errors);
    const { matchAttribute, distinctAttribute } = constraint;
    if (matchAttribute !== undefined) {
      checkFullName(textOf(matchAttribute), `${at}.matchAttribute`, errors);
    } else if (distinctAttribute !== undefined) {
      checkFullName(textOf(distinctAttribute), `${at}.distinctAttribute`, errors);
    } else {
      const detail =
        'exactly one of "matchAttribute" or "distinctAttribute" is required, but multiple fields are set';
      errors.required(at, detail);
    }
  });
  checkEach(claim['config'], listMax, `${path}.config`, errors, (config, at) => {
    checkReferences(config['requests'], names, `${at}.requests`, errors);
    checkConfiguration(config, at, errors);
  });
}

function namesOf(list: unknown): readonly string[] {
  return listOf(list).map((item) => textOf(mapOf(item)['name']));
}

function checkRequest(request: JsonMap, path: string, errors: FieldErrors): void {
  const { name, exactly, firstAvailable } = request;
  errors.problems(`${path}.name`, textOf(name), dnsLabelProblems(textOf(name)));
  const hasAlternatives = listOf(firstAvailable).length > 0;
  const detail = 'exactly one of `exactly` or `firstAvailable` is required';
  if (hasAlternatives && isMap(exactly)) errors.invalid(path, `${detail}, but multiple fields are set`, null);
  else if (isMap(exactly)) checkExactRequest(exactly, `${path}.exactly`, errors);
  else if (hasAlternatives) {
    const field = `${path}.firstAvailable`;
    checkEach(firstAvailable, alternativesMax, field, errors, (request, at) => {
      const subrequestName = textOf(request['name']);
      errors.problems(`${at}.name`, subrequestName, dnsLabelProblems(subrequestName));
      checkExactRequest(request, at, errors);
    });
    checkUnique(namesOf(firstAvailable), field, errors);
  } else errors.required(path, detail);
}

function checkExactRequest(request: JsonMap, path: string, errors: FieldErrors): void {
  const { deviceClassName, selectors, allocationMode, count = 0, tolerations } = request;
  const className = textOf(deviceClassName);
  if (className === '') errors.required(`${path}.deviceClassName`);
  else errors.problems(`${path}.deviceClassName`, className, dnsSubdomainProblems(className));
  checkSelectors(selectors, `${path}.selectors`, errors);
  if (allocationMode === 'All') {
    const detail = "must not be specified when allocationMode is 'All'";
    if (count !== 0) errors.invalid(`${path}.count`, detail, count);
  } else if (allocationMode === 'ExactCount') {
    if (Number(count) <= 0) errors.invalid(`${path}.count`, 'must be greater than zero', count);
  } else errors.notSupported(`${path}.allocationMode`, allocationMode, allocationModes);
  eachAt(tolerations, `${path}.tolerations`, (one, at) => checkToleration(one, at, errors));
}

export function checkSelectors(selectors: unknown, path: string, errors: FieldErrors): void {
  checkEach(selectors, listMax, path, errors, ({ cel }, at) => {
    const field = `${at}.cel.expression`;
    const source = textOf(mapOf(cel)['expression']);
    if (!isMap(cel)) return errors.required(`${at}.cel`);
    if (utf8Length(source) > expressionMaxBytes) return errors.tooLong(field, expressionMaxBytes);
    const program = compile(source, environment);
    if (!program.ok) return errors.invalid(field, `compilation failed: ${program.error}`, source);
    const { type, problem } = program.value;
    // Attributes have the type dyn.
    if (type.kind !== 'bool' && type.kind !== 'dyn') {
      errors.invalid(field, `must evaluate to bool or the unknown type, not ${typeText(type)}`, source);
    } else if (problem !== undefined) {
      errors.add('Internal', field, undefined, `program instantiation failed: ${problem}`);
    }
  });
}

export function checkToleration(toleration: JsonMap, path: string, errors: FieldErrors): void {
  const [key = '', operator = '', value = '', effect = ''] = ['key', 'operator', 'value', 'effect'].map(
    (name) => textOf(toleration[name]),
  );
  if (key !== '') errors.problems(`${path}.key`, key, qualifiedNameProblems(key));
  if (operator === 'Exists') {
    if (value !== '') errors.invalid(`${path}.value`, 'must be empty for operator `Exists`', value);
  } else if (operator === 'Equal') errors.problems(`${path}.value`, value, labelValueProblems(value));
  else errors.oneOf(`${path}.operator`, operator, ['Equal', 'Exists']);
  if (effect !== '' && !taintEffects.includes(effect))
    errors.notSupported(`${path}.effect`, effect, taintEffects);
}

/** Checks that each reference names an existing request. */
export function checkReferences(
  references: unknown,
  names: ReadonlySet<string>,
  path: string,
  errors: FieldErrors,
): void {
  const given = listOf(references).map(textOf);
  if (given.length > listMax) return errors.tooMany(path, given.length, listMax);
  for (const [index, name] of given.entries()) checkReference(name, names, `${path}[${index}]`, errors);
  checkUnique(given, path, errors);
}

export function checkReference(
  name: string,
  names: ReadonlySet<string>,
  field: string,
  errors: FieldErrors,
): void {
  const parts = name.split('/');
  if (parts.length <= 2) for (const part of parts) errors.problems(field, part, dnsLabelProblems(part));
  if (names.has(name)) return;
  const detail =
    "must be the name of a request in the claim or the name of a request and a subrequest separated by '/'";
  errors.invalid(field, detail, name);
}

/** Validates the opaque configuration for a driver. */
export function checkConfiguration({ opaque }: JsonMap, path: string, errors: FieldErrors): void {
  if (!isMap(opaque)) return errors.required(`${path}.opaque`);
  checkDriverName(textOf(opaque['driver']), `${path}.opaque.driver`, errors);
  checkObject(opaque['parameters'], `${path}.opaque.parameters`, errors);
}

/** Checks that `value` is a JSON object within the size limit. */
export function checkObject(value: unknown, field: string, errors: FieldErrors): void {
  if (value === undefined || value === null) errors.required(field);
  else if (utf8Length(stringifyJson(value)) > parametersMaxBytes) errors.tooLong(field, parametersMaxBytes);
  else if (!isMap(value)) errors.invalid(field, 'must be a valid JSON object', '<value omitted>');
}
