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
import { isUnchangedValue, oldItems } from './correlation.ts';
import { compileRule } from './rule.ts';
import type { Rule } from './rule.ts';
import { finish } from '../../base/sliced.ts';
import type { Sliced } from '../../base/sliced.ts';

/** The total cost limit of all rules for one object, about one second of evaluation. */
const budgetMax = 10 * callCostMax;

/**
 * The compiled rules of a schema (x-kubernetes-validations), in a tree that mirrors it. Subtrees without
 * rules are omitted.
 */
export interface RuleTree {
  /** The rules on this node. Absent if only its descendants have rules. */
  readonly own?: {
    readonly rules: readonly Rule[];
    readonly declaration: Declaration;
  };
  readonly schema: JsonMap;
  readonly properties: ReadonlyMap<string, RuleTree>;
  readonly additional: RuleTree | undefined;
  readonly items: RuleTree | undefined;
}

/**
 * Compiles all rules in a schema, or returns undefined if it has none. `isResource` is true for the schema of
 * a whole resource.
 */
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

/** The result of running the rules on an object. */
export interface RuleResults {
  readonly errors: readonly FieldError[];
  /** Failures that are tolerated because the update did not change the value (ratcheting). */
  readonly warnings: readonly string[];
}

/** Runs all rules on `value`. On update, `old` is the previous value. */
export function* runRules(tree: RuleTree, value: unknown, old?: unknown): Sliced<RuleResults> {
  const run = new RulesRun();
  yield* run.check(
    tree,
    '',
    value,
    old,
    old === undefined ? () => false : () => isUnchangedValue(tree.schema, value, old),
  );
  return { errors: run.errors.list, warnings: run.warnings.list };
}

/**
 * Runs the rules on the default values in `schemas`, which are keyed by field path. All share one budget,
 * because a definition can have thousands of defaults.
 */
export function runRulesOnDefaults(schemas: ReadonlyMap<string, JsonMap>): readonly FieldError[] {
  const run = new RulesRun();
  const checkAll = (tree: RuleTree, field: string): void => {
    const value = tree.schema['default'];
    const errorsBefore = run.errors.list.length;
    // Check the default both as in a create and as in an update that does not change it.
    for (const old of [undefined, value]) {
      if (run.errors.list.length === errorsBefore)
        finish(run.check(tree, `${field}.default`, value, old, () => false));
    }
    if (tree.items !== undefined) checkAll(tree.items, `${field}.items`);
    for (const [name, property] of tree.properties) checkAll(property, `${field}.properties[${name}]`);
  };
  // Only the rules at or below a default need to be compiled.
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
  /** The remaining cost budget. No further rule runs once it is negative. */
  #budget = budgetMax;

  /**
   * `isUnchanged` reports whether the update left the value unchanged, or its nearest ancestor that can be
   * correlated.
   */
  *check(
    tree: RuleTree,
    path: string,
    value: unknown,
    old: unknown,
    isUnchanged: () => boolean,
  ): Sliced<void> {
    if (value === null || value === undefined || this.#budget < 0) return;
    if (tree.own !== undefined)
      yield* this.#runOwn(tree.own, textOf(tree.schema['type']), path, value, old, isUnchanged);
    if (Array.isArray(value)) {
      if (tree.items === undefined) return;
      const before = oldItems(tree.schema, old);
      for (const [index, item] of value.entries()) {
        yield* this.#descend(tree.items, `${path}[${index}]`, item, before(item), isUnchanged);
      }
    } else if (isMap(value)) {
      const olds = mapOf(old);
      for (const key of Object.keys(value)) {
        const item = value[key];
        const property = tree.properties.get(key);
        const before = Object.hasOwn(olds, key) ? olds[key] : undefined;
        const fieldPath = path === '' ? key : `${path}.${key}`;
        if (property !== undefined) yield* this.#descend(property, fieldPath, item, before, isUnchanged);
        else if (tree.additional !== undefined)
          yield* this.#descend(tree.additional, `${path}[${key}]`, item, before, isUnchanged);
      }
    }
  }

  *#descend(
    tree: RuleTree,
    path: string,
    value: unknown,
    old: unknown,
    isUnchanged: () => boolean,
  ): Sliced<void> {
    yield* this.check(
      tree,
      path,
      value,
      old,
      old === undefined ? isUnchanged : () => isUnchangedValue(tree.schema, value, old),
    );
  }

  /**
   * Runs the rules of one node. The error for a failed rule includes the value if it is a scalar. The error
   * for a rule that cannot be evaluated includes the type instead.
   */
  *#runOwn(
    { rules, declaration }: NonNullable<RuleTree['own']>,
    type: string,
    path: string,
    value: unknown,
    old: unknown,
    isUnchanged: () => boolean,
  ): Sliced<void> {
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
      // Values are converted during evaluation, so that an invalid duration or timestamp becomes an error of
      // the rule.
      const variable = (name: string): Value | undefined => {
        if (name === 'self') return valueOfJson(value, declaration);
        // A message expression can use `oldSelf` only if its rule does.
        const oldSelf = hasOld && isTransition ? valueOfJson(old, declaration) : undefined;
        return hasOptionalOldSelf ? new Optional(oldSelf) : oldSelf;
      };
      const { result, charge } = program.run(variable);
      if (charge > this.#budget) {
        this.#stop(field, outOfBudget, type);
        return;
      }
      this.#budget -= charge;
      yield;
      if (!result.ok) this.#fail(rule, field, result.error, type);
      else if (result.value !== true) {
        const message = this.#messageOf(rule, variable);
        const fieldPath = [path, rule.fieldPath].filter((part) => part !== '').join('.') || '<nil>';
        const error = errorOf(
          rule,
          fieldPath,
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

  /**
   * Returns the result of `messageExpression` if it is a single line. Falls back to `message`, then to the
   * rule text.
   */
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
