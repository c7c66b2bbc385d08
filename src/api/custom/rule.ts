import { compile, environmentOf } from '../cel/cel.ts';
import type { Program } from '../cel/cel.ts';
import type { Declaration, Environment } from '../cel/environment.ts';
import { optionalOf } from '../cel/types.ts';
import { textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { parseFieldPath } from './field-path.ts';

/** A compiled entry of x-kubernetes-validations. */
export interface Rule {
  readonly source: JsonMap;
  /** Absent if the rule does not compile, in which case `problem` has the error. */
  readonly program?: Program;
  readonly problem?: string;
  /** The compiled `messageExpression`. If it does not compile, `messageProblem` has the error. */
  readonly messageProgram?: Program;
  readonly messageProblem?: string;
  /** True for a transition rule, which uses `oldSelf` and normally does not apply to new values. */
  readonly isTransition: boolean;
  readonly hasOptionalOldSelf: boolean;
  /** The path at which errors are reported, relative to the rule's own location: `spec.replicas`. */
  readonly fieldPath: string;
}

/**
 * Compiles a rule for values of `schema`, whose CEL type is `declaration`. `isStrict` is set when the
 * definition is being written.
 */
export function compileRule(
  source: JsonMap,
  declaration: Declaration,
  schema: JsonMap,
  isStrict = false,
): Rule {
  const hasOptionalOldSelf = source['optionalOldSelf'] === true;
  const oldSelf = hasOptionalOldSelf ? { ...declaration, type: optionalOf(declaration.type) } : declaration;
  const environment = environmentOf({ self: declaration, oldSelf }, { untraced: declaration, isStrict });
  const program = compile(textOf(source['rule']), environment);
  const path = parseFieldPath(textOf(source['fieldPath']).trim(), schema);
  return {
    source,
    ...checked(program, 'bool', 'cel expression must evaluate to a bool', ''),
    ...messageOf(textOf(source['messageExpression']), environment),
    isTransition: program.ok && program.value.variables.has('oldSelf'),
    hasOptionalOldSelf,
    fieldPath: path.ok ? path.value.text : '',
  };
}

function messageOf(
  expression: string,
  environment: Environment,
): Pick<Rule, 'messageProgram' | 'messageProblem'> {
  if (expression === '') return {};
  const program = compile(expression, environment);
  const wrong = 'messageExpression must evaluate to a string';
  const { program: messageProgram, problem } = checked(program, 'string', wrong, 'messageExpression ');
  return messageProgram === undefined ? { messageProblem: problem! } : { messageProgram };
}

function checked(
  program: ReturnType<typeof compile>,
  kind: string,
  wrongKind: string,
  prefix: string,
): Pick<Rule, 'program' | 'problem'> {
  if (!program.ok) return { problem: `${prefix}compilation failed: ${program.error}` };
  const { type, problem } = program.value;
  if (type.kind !== kind) return { problem: wrongKind };
  if (problem !== undefined) return { problem: `${prefix || 'program '}instantiation failed: ${problem}` };
  return { program: program.value };
}
