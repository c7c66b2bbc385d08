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

/** A compiled CEL expression of an AuthenticationConfiguration. */
export interface ClaimExpression {
  readonly source: string;
  readonly program: Program;
}

/** An expression that must be true, with the message to report if it is not. */
export interface ClaimRule extends ClaimExpression {
  readonly message: string;
}

/** Compiles an expression that reads the variable `of`. Returns the compiler's message on error. */
export function compileClaimExpression(source: string, of: 'claims' | 'user'): Result<Program, string> {
  return compile(source, of === 'claims' ? claimsEnvironment : userEnvironment);
}

/** Evaluates an expression over the claims. Throws InvalidToken. */
export function valueOfClaims({ program }: ClaimExpression, claims: JsonMap, what: string): Value {
  return evaluate(program, valueOfJson(claims), `error evaluating ${what} claim expression`);
}

/** Throws InvalidToken if a claim validation rule fails. */
export function checkClaims(rules: readonly ClaimRule[], claims: JsonMap): void {
  checkRules(rules, valueOfJson(claims), 'error evaluating claim validation expression');
}

/** Throws InvalidToken if a user validation rule fails. */
export function checkUser(rules: readonly ClaimRule[], { name, uid, groups, extra }: User): void {
  const input = valueOfJson({ username: name, uid, groups, extra });
  checkRules(rules, input, 'error evaluating user info validation rule');
}

function checkRules(rules: readonly ClaimRule[], input: Value, operation: string): void {
  for (const { program, source, message } of rules) {
    if (evaluate(program, input, operation) === true) continue;
    throw new InvalidToken(`oidc: ${operation}: validation expression '${source}' failed: ${message}`);
  }
}

function evaluate(program: Program, input: Value, operation: string): Value {
  const { result } = program.run(() => input);
  if (!result.ok) throw new InvalidToken(`oidc: ${operation}: ${result.error.message}`);
  return result.value;
}

/**
 * Converts a string or a list of strings to a list, without empty strings. Returns undefined for any other
 * type.
 */
export function textsOf(value: Value): readonly string[] | undefined {
  const values = value === null ? [] : value instanceof List ? [...value] : [value];
  if (!values.every((one) => typeof one === 'string')) return undefined;
  return values.filter((text) => text !== '');
}
