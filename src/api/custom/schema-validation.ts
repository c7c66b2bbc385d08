import { callCostMax } from '../cel/cel.ts';
import { declarationOf, maxCountOf } from '../cel/declarations.ts';
import type { FieldError } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';
import { validateDefaults } from './default-validation.ts';
import { parseFieldPath } from './field-path.ts';
import { compileRule } from './rule.ts';
import { validateStructural } from './structural-validation.ts';

/** Limits on the estimated worst-case cost of one rule and of all rules in a schema. */
const ruleCostMax = 10 * callCostMax;
const schemaCostMax = 10 * ruleCostMax;
/** How many of the most expensive rules are reported when the total cost exceeds the limit. */
const expensiveMax = 4;

/** Validates the OpenAPI schema of a custom resource. */
export function validateSchema(schema: JsonMap, field: string, hasStatus: boolean): readonly FieldError[] {
  const errors = new FieldErrors();
  if (hasStatus) checkRoot(schema, field, errors);
  if (schema['nullable'] === true) {
    errors.forbidden(`${field}.nullable`, 'nullable cannot be true at the root');
  }
  let structuralErrors = validateStructural(schema, field);
  if (structuralErrors.length === 0) structuralErrors = validateDefaults(schema, field);
  errors.addAll(structuralErrors);
  const walk = new SchemaWalk(structuralErrors.length === 0);
  walk.check(schema, { ...atRoot, field });
  errors.addAll(walk.schemaErrors.list);
  errors.addAll(walk.ruleErrors.list);
  errors.addAll(walk.costErrors(field));
  return errors.list;
}

/** The Go names of the fields allowed at the root of a schema if the status subresource is enabled. */
const rootFields =
  'Description Type Format Title Maximum ExclusiveMaximum Minimum ExclusiveMinimum MaxLength MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items Properties ExternalDocs Example XPreserveUnknownFields XValidations';
const rootNames: ReadonlySet<string> = new Set([
  ...rootFields.split(' ').map((name) => name[0]!.toLowerCase() + name.slice(1)),
  'x-kubernetes-preserve-unknown-fields',
  'x-kubernetes-validations',
]);

function checkRoot(schema: JsonMap, field: string, errors: FieldErrors): void {
  const type = textOf(schema['type']);
  if (type !== '' && type !== 'object') {
    const detail =
      'only "object" is allowed as the type at the root of the schema if the status subresource is enabled';
    errors.invalid(`${field}.type`, detail, type);
  } else if (Object.keys(schema).some((name) => !rootNames.has(name) && name !== 'nullable')) {
    const detail = `only [${rootFields}] fields are allowed at the root of the schema if the status subresource is enabled`;
    errors.invalid(field, detail, schema);
  }
}

/** The location of a subschema, and the restrictions that follow from it. */
interface SchemaLocation {
  readonly field: string;
  readonly isRoot: boolean;
  readonly isInMetadata: boolean;
  /** The reason why defaults are forbidden here, if they are. */
  readonly noDefaults?: string;
  /** The path of the enclosing list whose items cannot be correlated with their old values, if any. */
  readonly uncorrelated?: string;
  /**
   * The maximum number of values of this schema in one object. Infinity if an enclosing list or map is
   * unbounded.
   */
  readonly cardinality: number;
}

const atRoot: SchemaLocation = { field: '', isRoot: true, isInMetadata: false, cardinality: 1 };

const types = ['array', 'boolean', 'integer', 'number', 'object', 'string'];
const unsupported = ['additionalItems', 'patternProperties', 'definitions', 'dependencies', '$ref'];
const metadataFields: ReadonlySet<string> = new Set(['metadata', 'kind', 'apiVersion']);

class SchemaWalk {
  readonly schemaErrors = new FieldErrors();
  readonly ruleErrors = new FieldErrors();
  /** False if the schema is not structural or has invalid defaults, in which case rules are not checked. */
  readonly #checksRules: boolean;
  readonly #costs: { readonly field: string; readonly cost: number }[] = [];

  constructor(checksRules: boolean) {
    this.#checksRules = checksRules;
  }

  check(schema: JsonMap, location: SchemaLocation): void {
    const errors = this.schemaErrors;
    const errorsBefore = errors.list.length;
    const { field } = location;
    this.#checkStandard(schema, location);
    if (schema['uniqueItems'] === true) {
      errors.forbidden(
        `${field}.uniqueItems`,
        'uniqueItems cannot be set to true since the runtime complexity becomes quadratic',
      );
    }
    this.#checkParts(schema, location);
    if (schema['x-kubernetes-preserve-unknown-fields'] === false) {
      errors.invalid(`${field}.x-kubernetes-preserve-unknown-fields`, 'must be true or undefined', false);
    }
    checkCollectionTypes(schema, field, errors);
    const rules = listOf(schema['x-kubernetes-validations']).map(mapOf);
    for (const [index, rule] of rules.entries()) {
      checkRuleTexts(rule, schema, `${field}.x-kubernetes-validations[${index}]`, errors);
    }
    const isValid = this.#checksRules && errors.list.length === errorsBefore;
    if (isValid && rules.length > 0) this.#checkRules(rules, schema, location);
  }

  #checkStandard(schema: JsonMap, { field, noDefaults, isInMetadata }: SchemaLocation): void {
    const errors = this.schemaErrors;
    const type = textOf(schema['type']);
    if (type !== '' && !types.includes(type)) errors.notSupported(`${field}.type`, type, types);
    if (schema['default'] !== undefined && noDefaults !== undefined) {
      errors.forbidden(`${field}.default`, `must not be set ${noDefaults}`);
    }
    if (textOf(schema['id']) !== '') errors.forbidden(`${field}.id`, 'id is not supported');
    if (textOf(schema['$schema']) !== '')
      errors.invalid(field, "OpenAPIV3Schema 'schema' is not supported", '');
    for (const name of unsupported) {
      if (schema[name] !== undefined) errors.forbidden(`${field}.${name}`, `${name} is not supported`);
    }
    if (type === 'null') {
      errors.forbidden(`${field}.type`, 'type cannot be set to null, use nullable as an alternative');
    }
    if (Array.isArray(schema['items'])) {
      errors.forbidden(`${field}.items`, 'items must be a schema object and not an array');
    }
    if (isInMetadata && schema['x-kubernetes-embedded-resource'] === true) {
      const detail = 'must not be used inside of resource meta';
      errors.forbidden(`${field}.x-kubernetes-embedded-resource`, detail);
    }
  }

  #checkParts(schema: JsonMap, location: SchemaLocation): void {
    const { field, cardinality } = location;
    const { additionalProperties, items } = schema;
    const inside: SchemaLocation = { ...location, isRoot: false };
    const properties = Object.entries(mapOf(schema['properties']));
    if (additionalProperties !== undefined && additionalProperties !== true && properties.length > 0) {
      this.schemaErrors.forbidden(
        `${field}.additionalProperties`,
        'additionalProperties and properties are mutual exclusive',
      );
    }
    if (isMap(additionalProperties)) {
      const noDefaults = 'inside additionalProperties applying to object metadata';
      this.check(additionalProperties, {
        ...inside,
        ...(location.isInMetadata ? { noDefaults } : {}),
        field: `${field}.additionalProperties`,
        cardinality: times(cardinality, limitOf(schema['maxProperties'])),
      });
    }
    const hasMetadata = location.isRoot || schema['x-kubernetes-embedded-resource'] === true;
    for (const [name, property] of properties) {
      const isInMetadata = location.isInMetadata || (hasMetadata && metadataFields.has(name));
      this.check(mapOf(property), {
        ...inside,
        ...(location.isRoot && isInMetadata ? { noDefaults: `in top-level ${name}` } : {}),
        isInMetadata,
        field: `${field}.properties[${name}]`,
      });
    }
    for (const junctor of ['allOf', 'oneOf', 'anyOf']) {
      for (const [index, one] of listOf(schema[junctor]).entries()) {
        this.check(mapOf(one), { ...inside, field: `${field}.${junctor}[${index}]` });
      }
    }
    if (isMap(schema['not'])) {
      this.check(schema['not'], { ...inside, field: `${field}.not` });
    }
    if (!isMap(items)) return;
    const uncorrelated =
      location.uncorrelated ?? (schema['x-kubernetes-list-type'] === 'map' ? undefined : field);
    this.check(items, {
      ...inside,
      ...(uncorrelated === undefined ? {} : { uncorrelated }),
      field: `${field}.items`,
      cardinality: times(cardinality, limitOf(schema['maxItems'])),
    });
  }

  #checkRules(rules: readonly JsonMap[], schema: JsonMap, location: SchemaLocation): void {
    const isResource = location.isRoot || schema['x-kubernetes-embedded-resource'] === true;
    const declaration = declarationOf(schema, isResource);
    const errors = this.ruleErrors;
    if (declaration === undefined) {
      const detail =
        'internal error: failed to construct type information for x-kubernetes-validations rules: unable to convert structural schema to CEL declarations';
      return errors.add('Internal', `${location.field}.x-kubernetes-validations`, undefined, detail);
    }
    const { cardinality } = location;
    const count = Number.isFinite(cardinality) ? cardinality : maxCountOf(schema, isResource);
    for (const [index, source] of rules.entries()) {
      const field = `${location.field}.x-kubernetes-validations[${index}]`;
      const rule = compileRule(source, declaration, schema, true);
      const shown = asGoStruct(source);
      this.#checkCost('estimated rule cost', `${field}.rule`, times(rule.program?.maxCost ?? 0, count));
      if (rule.problem !== undefined) errors.invalid(`${field}.rule`, rule.problem, shown);
      if (rule.messageProblem !== undefined) {
        errors.invalid(`${field}.messageExpression`, rule.messageProblem, shown);
      } else if (rule.messageProgram !== undefined) {
        const { maxCost } = rule.messageProgram;
        this.#checkCost('estimated messageExpression cost', `${field}.messageExpression`, maxCost);
      }
      if (rule.isTransition && location.uncorrelated !== undefined) {
        const detail = `oldSelf cannot be used on the uncorrelatable portion of the schema within ${location.uncorrelated}`;
        errors.invalid(`${field}.rule`, detail, source['rule']);
      } else if (!rule.isTransition && source['optionalOldSelf'] !== undefined) {
        const detail = 'may not be set if oldSelf is not used in rule';
        errors.invalid(`${field}.optionalOldSelf`, detail, source['optionalOldSelf']);
      }
    }
  }

  #checkCost(what: string, field: string, cost: number): void {
    this.#costs.push({ field, cost });
    if (cost > ruleCostMax) this.ruleErrors.forbidden(field, costText(what, cost, ruleCostMax));
  }

  /** Returns errors if the total cost of all rules exceeds the limit, naming the most expensive rules. */
  costErrors(field: string): readonly FieldError[] {
    const total = this.#costs.reduce((sum, { cost }) => sum + cost, 0);
    if (total <= schemaCostMax) return [];
    const errors = new FieldErrors();
    const detail =
      'contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema';
    const expensive = this.#costs.toSorted((a, b) => b.cost - a.cost).slice(0, expensiveMax);
    for (const one of expensive) errors.forbidden(one.field, detail);
    const what = 'x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema';
    errors.forbidden(field, costText(what, total, schemaCostMax));
    return errors.list;
  }
}

function limitOf(max: unknown): number {
  return typeof max === 'number' ? max : Number.POSITIVE_INFINITY;
}

function times(a: number, b: number): number {
  return a === 0 || b === 0 ? 0 : a * b;
}

function costText(what: string, cost: number, max: number): string {
  const factor = cost / max;
  const shown = factor > 100 ? 'more than 100' : factor < 1.5 ? factor.toFixed(6) : factor.toFixed(1);
  const remedy =
    'try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared';
  return `${what} exceeds budget by factor of ${shown}x (${remedy})`;
}

/** Returns a rule with the field names of the Go struct, which is how errors print it. */
function asGoStruct(rule: JsonMap): JsonMap {
  return {
    Rule: textOf(rule['rule']),
    Message: textOf(rule['message']),
    MessageExpression: textOf(rule['messageExpression']),
    Reason: rule['reason'] ?? null,
    FieldPath: textOf(rule['fieldPath']),
    OptionalOldSelf: rule['optionalOldSelf'] ?? null,
  };
}

/** Validates x-kubernetes-list-type, -list-map-keys and -map-type against the type of the schema. */
function checkCollectionTypes(schema: JsonMap, field: string, errors: FieldErrors): void {
  const type = textOf(schema['type']);
  const check = (name: string, expectedType: string, values: readonly string[]): string | undefined => {
    const value = schema[name];
    if (value === undefined || value === null) return undefined;
    const detail = `must be ${expectedType} if ${name} is specified`;
    if (type === '') errors.required(`${field}.type`, detail);
    else if (type !== expectedType) errors.invalid(`${field}.type`, detail, type);
    if (!values.includes(textOf(value))) errors.notSupported(`${field}.${name}`, value, values);
    return textOf(value);
  };
  check('x-kubernetes-map-type', 'object', ['atomic', 'granular']);
  const listType = check('x-kubernetes-list-type', 'array', ['atomic', 'set', 'map']);
  const keys = listOf(schema['x-kubernetes-list-map-keys']).map(textOf);
  if (keys.length > 0 && listType !== 'map') {
    const detail = 'must be map if x-kubernetes-list-map-keys is non-empty';
    if (listType === undefined) errors.required(`${field}.x-kubernetes-list-type`, detail);
    else errors.invalid(`${field}.x-kubernetes-list-type`, detail, listType);
  }
  const items = mapOf(schema['items']);
  if (listType === 'set') checkSetItems(items, field, errors);
  if (listType === 'map') checkMapItems(schema['items'], keys, field, errors);
  if ((listType === 'set' || listType === 'map') && items['nullable'] === true) {
    errors.forbidden(
      `${field}.items.nullable`,
      `cannot be nullable when x-kubernetes-list-type is ${listType}`,
    );
  }
}

function checkSetItems(items: JsonMap, field: string, errors: FieldErrors): void {
  const detail = 'must be atomic as item of a list with x-kubernetes-list-type=set';
  const listType = items['x-kubernetes-list-type'] ?? 'atomic';
  if (items['type'] === 'array' && listType !== 'atomic') {
    errors.invalid(`${field}.items.x-kubernetes-list-type`, detail, listType);
  }
  if (items['type'] === 'object' && items['x-kubernetes-map-type'] !== 'atomic') {
    errors.invalid(`${field}.items.x-kubernetes-map-type`, detail, null);
  }
}

function checkMapItems(items: unknown, keys: readonly string[], field: string, errors: FieldErrors): void {
  const location = `${field}.x-kubernetes-list-map-keys`;
  if (keys.length === 0) errors.required(location, 'must not be empty if x-kubernetes-list-type is map');
  if (!isMap(items))
    return errors.required(`${field}.items`, 'must have a schema if x-kubernetes-list-type is map');
  if (items['type'] !== 'object') {
    const detail = "must be object if parent array's x-kubernetes-list-type is map";
    errors.invalid(`${field}.items.type`, detail, textOf(items['type']));
    return;
  }
  const properties = mapOf(items['properties']);
  const required = new Set(listOf(items['required']));
  for (const [index, key] of keys.entries()) {
    const property = properties[key];
    if (isRepeatedAt(keys, index)) errors.invalid(location, 'must not contain duplicate entries', keys);
    if (!isMap(property)) {
      errors.invalid(location, 'entries must all be names of item properties', keys);
      continue;
    }
    const at = `${field}.items.properties[${key}]`;
    if (property['type'] === 'array' || property['type'] === 'object') {
      const detail = "must be a scalar type if parent array's x-kubernetes-list-type is map";
      errors.invalid(`${at}.type`, detail, items['type']);
    }
    const isKey = 'this property is in x-kubernetes-list-map-keys, so it';
    if (!required.has(key) && property['default'] === undefined) {
      errors.required(`${at}.default`, `${isKey} must have a default or be a required property`);
    }
    if (property['nullable'] === true) errors.forbidden(`${at}.nullable`, `${isKey} cannot be nullable`);
  }
}

const reasons = ['FieldValueDuplicate', 'FieldValueForbidden', 'FieldValueInvalid', 'FieldValueRequired'];

/** Validates the parts of a rule that need no compilation. */
function checkRuleTexts(rule: JsonMap, schema: JsonMap, field: string, errors: FieldErrors): void {
  const text = (name: string): string => textOf(rule[name]);
  const hasLineBreak = (name: string): boolean => /[\n\r]/.test(text(name).trim());
  if (text('rule').trim() === '') errors.required(`${field}.rule`, 'rule is not specified');
  else if (text('message') !== '' && text('message').trim() === '') {
    errors.invalid(`${field}.message`, 'must be non-empty if specified', text('message'));
  } else if (hasLineBreak('message')) {
    errors.invalid(`${field}.message`, 'must not contain line breaks', text('message'));
  } else if (hasLineBreak('rule') && text('message') === '') {
    errors.required(`${field}.message`, 'message must be specified if rule contains line breaks');
  }
  if (text('messageExpression') !== '' && text('messageExpression').trim() === '') {
    errors.required(`${field}.messageExpression`, 'messageExpression must be non-empty if specified');
  }
  if (rule['reason'] !== undefined && !reasons.includes(text('reason'))) {
    errors.notSupported(`${field}.reason`, rule['reason'], reasons);
  }
  const path = text('fieldPath');
  if (path === '') return;
  if (path.trim() === '') errors.invalid(`${field}.fieldPath`, 'must be non-empty if specified', path);
  if (/[\n\r]/.test(path)) errors.invalid(`${field}.fieldPath`, 'must not contain line breaks', path);
  if (!parseFieldPath(path, schema).ok) {
    errors.invalid(`${field}.fieldPath`, 'must be a valid path', path);
  }
}
