import type { Call, Expression } from './ast.ts';
import type { Checked } from './checker.ts';
import type { Issue } from './issues.ts';
import { clauses } from './library/format-text.ts';
import { typeNameOfType } from './runtime-type.ts';

/** Returns the first error in each `format` call whose format string and list are both literals. */
export function formatIssues(checked: Checked): readonly Issue[] {
  return [...checked.overloads.keys()].flatMap((call) =>
    call.kind === 'call' && call.name === 'format' ? (issueOf(call, checked) ?? []) : [],
  );
}

function issueOf({ at, target, parameters: [list] }: Call, checked: Checked): Issue | undefined {
  if (target?.kind !== 'literal' || typeof target.value !== 'string' || list?.kind !== 'list')
    return undefined;
  let used = 0;
  for (const [text, precision, verb = ''] of target.value.matchAll(/%(?:%|(\.\d*)?([^]?))/gu)) {
    if (text === '%%') continue;
    if (text === '%') return { at, message: 'unexpected end of string' };
    const element = list.elements[used];
    if (element === undefined) return { at, message: `index ${used} out of range` };
    used++;
    const problem = clauseProblem(precision, verb);
    if (problem !== undefined) return { at, message: `could not parse formatting clause: ${problem}` };
    const issue = typeIssue(element.value, verb, checked);
    if (issue !== undefined) return issue;
  }
  const { length } = list.elements;
  if (used === length) return undefined;
  return { at, message: `too many arguments supplied to string.format (expected ${used}, got ${length})` };
}

function clauseProblem(precision: string | undefined, verb: string): string | undefined {
  if (verb === '') return 'error while parsing precision: could not find end of precision specifier';
  if (precision === '.')
    return 'error while parsing precision: error while converting precision to integer: strconv.Atoi: parsing "": invalid syntax';
  return clauses[verb] === undefined ? `unrecognized formatting clause "${verb}"` : undefined;
}

/** Returns an issue for the value, or the first of its elements, whose type the clause does not accept. */
function typeIssue(value: Expression, verb: string, checked: Checked): Issue | undefined {
  const [kinds, message] = clauses[verb]!;
  const type = checked.types.get(value)!;
  if (type.kind !== 'dyn' && !kinds.split(' ').includes(type.kind))
    return {
      at: value.at,
      message: `error during formatting: ${message}, was given ${typeNameOfType(type)}`,
    };
  const parts = value.kind === 'list' ? value.elements : value.kind === 'map' ? value.entries : [];
  return parts.map((part) => typeIssue(part.value, verb, checked)).find((issue) => issue !== undefined);
}
