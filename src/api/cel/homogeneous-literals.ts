import type { Expression } from './ast.ts';
import { unwrapOptional } from './checker.ts';
import type { Checked } from './checker.ts';
import type { Issue } from './issues.ts';
import { isSameType, typeText } from './types.ts';

interface Part {
  readonly value: Expression;
  readonly isOptional?: boolean;
}

/**
 * Finds list and map literals whose elements are compatible but not of the same type, such as `['a',
 * object.name]` with a dyn element.
 */
export function heterogeneousLiteralIssues({ aggregates, types }: Checked): readonly Issue[] {
  const typeOf = ({ value, isOptional }: Part) => {
    const type = types.get(value)!;
    return isOptional === true ? (unwrapOptional(type) ?? type) : type;
  };
  const issuesOf = (parts: readonly Part[]): readonly Issue[] => {
    const mismatch = parts.find((part) => !isSameType(typeOf(parts[0]!), typeOf(part)));
    if (mismatch === undefined) return [];
    const [expected, found] = [parts[0]!, mismatch].map(typeOf).map(typeText);
    return [{ at: mismatch.value.at, message: `expected type '${expected}' but found '${found}'` }];
  };
  return aggregates.flatMap((aggregate) =>
    aggregate.kind === 'list'
      ? issuesOf(aggregate.elements)
      : [aggregate.entries.map(({ key }) => ({ value: key })), aggregate.entries].flatMap(issuesOf),
  );
}
