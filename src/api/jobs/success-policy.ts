import type { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { eachAt } from '../pods/each.ts';
import { countIndexes } from './indexes.ts';

/** Validates the success policy of a Job, which specifies the indexes that must succeed. */

const maxRules = 20;
const maxIndexesLength = 64 * 1024;

export function checkSuccessPolicy(spec: JsonMap, path: string, errors: FieldErrors): void {
  const completions = Number(spec['completions'] ?? 0);
  const { rules } = mapOf(spec['successPolicy']);
  const count = listOf(rules).length;
  if (count === 0)
    errors.required(
      `${path}.rules`,
      'at least one rules must be specified when the successPolicy is specified',
    );
  if (count > maxRules) errors.tooMany(`${path}.rules`, count, maxRules);
  eachAt(rules, `${path}.rules`, (rule, rulePath) => checkRule(rule, completions, rulePath, errors));
}

function checkRule(rule: JsonMap, completions: number, path: string, errors: FieldErrors): void {
  const { succeededCount, succeededIndexes } = rule;
  if (succeededCount === undefined && succeededIndexes === undefined)
    errors.required(path, 'at least one of succeededCount or succeededIndexes must be specified');
  const text = textOf(succeededIndexes);
  if (text.length > maxIndexesLength) errors.tooLong(`${path}.succeededIndexes`, maxIndexesLength);
  const named = countIndexes(text, completions);
  if (typeof named === 'string')
    errors.invalid(`${path}.succeededIndexes`, `error parsing succeededIndexes: ${named}`, text);
  if (succeededCount === undefined) return;
  errors.notNegative(`${path}.succeededCount`, succeededCount);
  const atMost = (limit: number, what: string): void => {
    if (Number(succeededCount) <= limit) return;
    const detail = `must be less than or equal to ${limit} (the number of ${what})`;
    errors.invalid(`${path}.succeededCount`, detail, succeededCount);
  };
  atMost(completions, 'specified completions');
  if (succeededIndexes !== undefined)
    atMost(typeof named === 'number' ? named : 0, 'indexes in the specified succeededIndexes field');
}
