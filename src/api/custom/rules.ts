import { callCostMax } from '../cel/cel.ts';
import type { Run } from '../cel/cel.ts';
import { declarationOf } from '../cel/declarations.ts';
import type { Declaration } from '../cel/environment.ts';
import { valueOfJson } from '../cel/json-values.ts';
import { Optional } from '../cel/values.ts';
import type { Value } from '../cel/values.ts';
import { BoundedErrorList } from '../validation/bounded-error-list.ts';
import { fieldErrorText, omitValue } from '../validation/field-error.ts';
import type { FieldError, FieldErrorType } from '../validation/field-error.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { isAsBefore, oldItems } from './correlation.ts';
import { compileRule } from './rule.ts';
import type { Rule } from './rule.ts';

/** What all rules of a schema may cost for one object: about a second. */
const budgetMax = 10 * callCostMax;

/** The rules of a schema (x-kubernetes-validations) where they stand in it; parts without rules are left out. */
export interface RuleTree {
  /** Of the value itself; absent when they are only about its parts. */
  readonly own?: {
    readonly rules: readonly Rule[];
    readonly declaration: Declaration;
  };
  readonly schema: JsonMap;
  readonly properties: ReadonlyMap<string, RuleTree>;
  readonly additional: RuleTree | undefined;
  readonly items: RuleTree | undefined;
}

/** Compiles them all; undefined when there are none. `isResource`: the schema is that of a whole resource. */
export function compileRules(schema: JsonMap, isResource: boolean): RuleTree | undefined {
  const inner = (part: unknown): RuleTree | undefined =>
    isMap(part) ? compileRules(part, part['x-kubernetes-embedded-resource'] === true) : undefined;
  const properties = new Map<string, RuleTree>();
  for (const [key, property] of Object.entries(mapOf(schema['properties']))) {
    const tree = inner(property);
    if (tree !== undefined) properties.set(key, tree);
  }
  const sources = listOf(schema['x-kubernetes-validations']).map(mapOf);
  const declaration = sources.length === 0 ? undefined : declarationOf(schema, isResource);
  const additional = inner(schema['additionalProperties']);
  const items = inner(schema['items']);
  const hasParts = properties.size > 0 || additional !== undefined || items !== undefined;
  if (declaration === undefined && !hasParts) return undefined;
  return {
    ...(declaration === undefined
      ? {}
      : { own: { rules: sources.map((source) => compileRule(source, declaration, schema)), declaration } }),
    schema,
    properties,
    additional,
    items,
  };
}

/** What rules say of an object. */
export interface Verdict {
  readonly errors: readonly FieldError[];
  /** What is as wrong as it was before an update. */
  readonly warnings: readonly string[];
}

/** Runs all rules on `value`; `old` is what it was before an update. */
export function runRules(tree: RuleTree, value: unknown, old?: unknown): Verdict {
  const run = new RulesRun();
  run.check(
    tree,
    '',
    value,
    old,
    old === undefined ? () => false : () => isAsBefore(tree.schema, value, old),
  );
  return { errors: run.errors.list, warnings: run.warnings.list };
}

/** What rules say of the defaults in these schemas, by their fields. One budget is for all: a definition may have thousands. */
export function runRulesOnDefaults(schemas: ReadonlyMap<string, JsonMap>): readonly FieldError[] {
  const run = new RulesRun();
  const checkAll = (tree: RuleTree, field: string): void => {
    const value = tree.schema['default'];
    const errorsBefore = run.errors.list.length;
    // As in a new object, and as in an update that leaves it alone.
    for (const old of [undefined, value]) {
      if (run.errors.list.length === errorsBefore)
        run.check(tree, `${field}.default`, value, old, () => false);
    }
    if (tree.items !== undefined) checkAll(tree.items, `${field}.items`);
    for (const [name, property] of tree.properties) checkAll(property, `${field}.properties[${name}]`);
  };
  // Rules above all defaults need not be compiled.
  const search = (schema: JsonMap, field: string, isRoot = false): void => {
    if (schema['default'] !== undefined) {
      const tree = compileRules(schema, isRoot || schema['x-kubernetes-embedded-resource'] === true);
      return tree && checkAll(tree, field);
    }
    if (isMap(schema['items'])) search(schema['items'], `${field}.items`);
    for (const [name, property] of Object.entries(mapOf(schema['properties'])))
      search(mapOf(property), `${field}.properties[${name}]`);
  };
  for (const [field, schema] of schemas) search(schema, field, true);
  return run.errors.list;
}

const outOfBudget =
  'validation failed due to running out of cost budget, no further validation rules will be run';

class RulesRun {
  readonly errors = new FieldErrors();
  readonly warnings = new BoundedErrorList();
  /** Below zero nothing more is run. */
  #budget = budgetMax;

  /** `isUnchanged` tells whether the value, or what it is in, is as it was. */
  check(tree: RuleTree, path: string, value: unknown, old: unknown, isUnchanged: () => boolean): void {
    if (value === null || value === undefined || this.#budget < 0) return;
    if (tree.own !== undefined)
      this.#runOwn(tree.own, textOf(tree.schema['type']), path, value, old, isUnchanged);
    if (Array.isArray(value)) {
      if (tree.items === undefined) return;
      const before = oldItems(tree.schema, old);
      for (const [index, item] of value.entries()) {
        this.#descend(tree.items, `${path}[${index}]`, item, before(item), isUnchanged);
      }
    } else if (isMap(value)) {
      const olds = mapOf(old);
      for (const [key, item] of Object.entries(value)) {
        const property = tree.properties.get(key);
        const before = Object.hasOwn(olds, key) ? olds[key] : undefined;
        const place = path === '' ? key : `${path}.${key}`;
        if (property !== undefined) this.#descend(property, place, item, before, isUnchanged);
        else if (tree.additional !== undefined)
          this.#descend(tree.additional, `${path}[${key}]`, item, before, isUnchanged);
      }
    }
  }

  #descend(tree: RuleTree, path: string, value: unknown, old: unknown, isUnchanged: () => boolean): void {
    this.check(
      tree,
      path,
      value,
      old,
      old === undefined ? isUnchanged : () => isAsBefore(tree.schema, value, old),
    );
  }

  /** A rule that does not hold shows the value if it is simple; one that cannot be run shows the type. */
  #runOwn(
    { rules, declaration }: NonNullable<RuleTree['own']>,
    type: string,
    path: string,
    value: unknown,
    old: unknown,
    isUnchanged: () => boolean,
  ): void {
    const hasOld = old !== undefined && old !== null;
    const field = path === '' ? '<nil>' : path;
    for (const rule of rules) {
      if (this.#budget < 0) return;
      const { program, isTransition, hasOptionalOldSelf } = rule;
      if (program === undefined) {
        this.errors.invalid(field, `rule compile error: ${rule.problem}`, type);
        continue;
      }
      if (isTransition && !hasOld && !hasOptionalOldSelf) continue;
      if (this.#budget === 0) {
        this.#stop(field, outOfBudget, type);
        return;
      }
      // Read within the run: a text that is no duration or time is an error of the rule.
      const variable = (name: string): Value | undefined => {
        if (name === 'self') return valueOfJson(value, declaration);
        // A message knows the old value only if its rule asks for it.
        const oldSelf = hasOld && isTransition ? valueOfJson(old, declaration) : undefined;
        return hasOptionalOldSelf ? new Optional(oldSelf) : oldSelf;
      };
      const { result, charge } = program.run(variable);
      if (charge > this.#budget) {
        this.#stop(field, outOfBudget, type);
        return;
      }
      this.#budget -= charge;
      if (!result.ok) this.#fail(rule, field, result.error, type);
      else if (result.value !== true) {
        const message = this.#messageOf(rule, variable);
        const place = [path, rule.fieldPath].filter((part) => part !== '').join('.') || '<nil>';
        const error = errorOf(
          rule,
          place,
          message,
          type === 'object' || type === 'array' ? omitValue : value,
        );
        if (isTransition || !isUnchanged()) this.errors.addAll([error]);
        else if (!this.warnings.isFull) this.warnings.add(fieldErrorText(error));
      }
    }
  }

  #stop(field: string, detail: string, type: string): void {
    this.#budget = -1;
    this.errors.invalid(field, detail, type);
  }

  #fail(
    rule: Rule,
    field: string,
    error: Extract<Run['result'], { ok: false }>['error'],
    type: string,
  ): void {
    const { message, isOverBudget } = error;
    const shown = shownRule(rule);
    if (isOverBudget) {
      const why = 'no further validation rules will be run due to call cost exceeds limit for rule';
      this.#stop(field, `'${message}': ${why}: ${shown}`, type);
    } else if (message.startsWith('no such overload')) {
      const why = 'call arguments did not match a supported operator, function or macro signature for rule';
      this.errors.invalid(field, `'${message}': ${why}: ${shown}`, type);
    } else this.errors.invalid(field, `${message} evaluating rule: ${shown}`, type);
  }

  /** What messageExpression gives, when it gives one line; else the message, else the rule. */
  #messageOf(rule: Rule, variable: (name: string) => Value | undefined): string {
    const { messageProgram, source } = rule;
    if (messageProgram !== undefined) {
      const { result, charge } = messageProgram.run(variable);
      this.#budget = Math.max(0, this.#budget - charge);
      const text = result.ok && typeof result.value === 'string' ? result.value.trim() : '';
      if (text !== '' && text.length <= messageLengthMax && !text.includes('\n')) return text;
    }
    const message = textOf(source['message']).trim();
    return message === '' ? `failed rule: ${shownRule(rule)}` : message;
  }
}

const messageLengthMax = 5 * 1024;

function shownRule({ source }: Rule): string {
  return (textOf(source['message']) || textOf(source['rule'])).trim();
}

const types: Readonly<Record<string, FieldErrorType>> = {
  FieldValueForbidden: 'Forbidden',
  FieldValueRequired: 'Required',
  FieldValueDuplicate: 'Duplicate',
};

function errorOf({ source }: Rule, field: string, message: string, value: unknown): FieldError {
  const type = types[textOf(source['reason'])] ?? 'Invalid';
  return { type, field, value, detail: type === 'Duplicate' ? '' : message };
}
