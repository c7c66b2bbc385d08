import type { FieldError } from '../../api/validation/field-error.ts';
import { FieldErrors } from '../../api/validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { checkLabelRequirement, checkValueCount, hasKnownOperator } from '../../api/meta/label-selector.ts';
import { parseFieldRequirements, parseLabelSelector } from '../../api/meta/selector.ts';
import type { FieldRequirement } from '../../api/meta/selector.ts';

/** The path of the selectors in an access review. Each selector is a raw string or a list of requirements. */

const place = 'spec.resourceAttributes';

/**
 * Validates the selectors. Unknown operators are not errors, because the client may be newer than the server.
 */
export function selectorProblems(attributes: JsonMap): readonly FieldError[] {
  const errors = new FieldErrors();
  const checks = { fieldSelector: checkFieldRequirement, labelSelector: checkLabelRequirement };
  for (const [name, check] of Object.entries(checks)) {
    if (!isMap(attributes[name])) continue;
    const { raw, given } = partsOf(attributes[name]);
    const field = `${place}.${name}`;
    if (raw !== '' && given.length > 0)
      errors.invalid(`${field}.rawSelector`, 'may not specified at the same time as requirements', raw);
    if (raw === '' && given.length === 0)
      errors.required(
        `${field}.requirements`,
        `when ${field} is specified, requirements or rawSelector is required`,
      );
    for (const [index, one] of given.entries()) check(one, `${field}.requirements[${index}]`, errors);
  }
  return errors.list;
}

function checkFieldRequirement(requirement: JsonMap, field: string, errors: FieldErrors): void {
  if (textOf(requirement['key']) === '') errors.required(`${field}.key`, 'must be specified');
  checkValueCount(requirement, field, errors);
}

/**
 * Returns the field requirements. `error` describes the parts of the selectors that were invalid and ignored.
 */
export function selectorsOf(attributes: JsonMap): {
  readonly requirements: readonly FieldRequirement[];
  readonly error: string;
} {
  const [fields, labels] = [partsOf(attributes['fieldSelector']), partsOf(attributes['labelSelector'])];
  const parsed = parseFieldRequirements(fields.raw);
  const understood = fields.given.flatMap(fieldRequirementOf);
  const problems = [
    ...ignored('fieldSelector', parsed.ok, understood, fields.given),
    ...ignored(
      'labelSelector',
      parseLabelSelector(labels.raw).ok,
      labels.given.filter(hasKnownOperator),
      labels.given,
    ),
  ];
  return { requirements: [...(parsed.ok ? parsed.value : []), ...understood], error: problems.join('; ') };
}

function fieldRequirementOf({ key, operator, values }: JsonMap): FieldRequirement[] {
  const [value, ...more] = listOf(values);
  const isKnown = operator === 'In' || operator === 'NotIn';
  if (!isKnown || value === undefined || more.length > 0) return [];
  return [{ field: textOf(key), negated: operator === 'NotIn', value: textOf(value) }];
}

function ignored(
  name: string,
  isParsed: boolean,
  understood: readonly unknown[],
  given: readonly unknown[],
): string[] {
  if (isParsed && understood.length === given.length) return [];
  return [`${place}.${name} ${understood.length > 0 ? 'partially ' : ''}ignored due to parse error`];
}

function partsOf(selector: unknown): { readonly raw: string; readonly given: readonly JsonMap[] } {
  const { rawSelector, requirements } = mapOf(selector);
  return { raw: textOf(rawSelector), given: listOf(requirements).map(mapOf) };
}
