import type { Expression } from './ast.ts';
import type { Checked } from './checker.ts';
import { EvaluationError } from './failure.ts';
import { compileRegex } from './regex.ts';
import type { Value } from './values.ts';

const conversions = /^(?:bool|bytes|double|int|string|uint)$/;
const searches = /^(?:find|findAll|matches)$/;

/**
 * Returns the first error from converting a literal or compiling a literal pattern, as in `int('a')` or
 * `x.find('(')`. cel-go does both before the first run.
 */
export function constantProblem({ overloads }: Checked): string | undefined {
  const converted = new Map<Expression | undefined, Value>();
  const valueOf = (expression?: Expression): Value | undefined =>
    expression?.kind === 'literal' ? expression.value : converted.get(expression);
  try {
    // Arguments were checked before their calls, so they come first in this map.
    for (const [call, [overload, other]] of overloads) {
      if (call.kind !== 'call' || overload === undefined) continue;
      const value = valueOf(call.parameters[searches.test(call.name) && !overload.isMember ? 1 : 0]);
      // null type-checks as a timestamp or duration, but cannot be converted.
      if (value === undefined || value === null) continue;
      if (searches.test(call.name) && typeof value === 'string') compileRegex(value);
      else if (conversions.test(call.name) && other === undefined) converted.set(call, overload.call(value));
    }
    return undefined;
  } catch (error) {
    if (error instanceof EvaluationError) return error.message;
    throw error;
  }
}
