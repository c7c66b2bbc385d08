import { compile, environmentOf } from '../../../api/cel/cel.ts';
import type { Program } from '../../../api/cel/cel.ts';
import { valueOfJson } from '../../../api/cel/json-values.ts';
import { dyn, listOf, mapOf, string } from '../../../api/cel/types.ts';
import type { Type } from '../../../api/cel/types.ts';
import { List } from '../../../api/cel/values.ts';
import type { Value } from '../../../api/cel/values.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import type { Result } from '../../../base/result.ts';
import type { User } from '../user.ts';
import { InvalidToken } from '../tokens/token-authenticator.ts';

const claimsEnvironment = environmentOf({ claims: { type: mapOf(string, dyn) } });
const userFields = new Map<string, Type>([
  ['username', string],
  ['uid', string],
  ['groups', listOf(string)],
  ['extra', mapOf(string, listOf(string))],
]);
const userEnvironment = environmentOf({
  user: { type: { kind: 'object', name: 'kubernetes.UserInfo', fields: userFields } },
});

/** An expression of an AuthenticationConfiguration, ready to run. */
export interface ClaimExpression {
  readonly source: string;
  readonly program: Program;
}

/** One that must hold, and what is said when it does not. */
export interface ClaimRule extends ClaimExpression {
  readonly message: string;
}

/** `of`: what it reads. The error says what is wrong with the source. */
export function compileClaimExpression(source: string, of: 'claims' | 'user'): Result<Program, string> {
  return compile(source, of === 'claims' ? claimsEnvironment : userEnvironment);
}

/** @throws InvalidToken */
export function valueOfClaims({ program }: ClaimExpression, claims: JsonMap, what: string): Value {
  return evaluate(program, valueOfJson(claims), `error evaluating ${what} claim expression`);
}

/** @throws InvalidToken when one does not hold */
export function checkClaims(rules: readonly ClaimRule[], claims: JsonMap): void {
  checkRules(rules, valueOfJson(claims), 'error evaluating claim validation expression');
}

/** @throws InvalidToken when one does not hold */
export function checkUser(rules: readonly ClaimRule[], { name, uid, groups, extra }: User): void {
  const shown = valueOfJson({ username: name, uid, groups, extra });
  checkRules(rules, shown, 'error evaluating user info validation rule');
}

function checkRules(rules: readonly ClaimRule[], shown: Value, doing: string): void {
  for (const { program, source, message } of rules) {
    if (evaluate(program, shown, doing) === true) continue;
    throw new InvalidToken(`oidc: ${doing}: validation expression '${source}' failed: ${message}`);
  }
}

function evaluate(program: Program, shown: Value, doing: string): Value {
  const { result } = program.run(() => shown);
  if (!result.ok) throw new InvalidToken(`oidc: ${doing}: ${result.error.message}`);
  return result.value;
}

/** A text, or a list of them; empty ones are none. undefined: it is something else. */
export function textsOf(value: Value): readonly string[] | undefined {
  const values = value === null ? [] : value instanceof List ? [...value] : [value];
  if (!values.every((one) => typeof one === 'string')) return undefined;
  return values.filter((text) => text !== '');
}
