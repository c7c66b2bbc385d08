import type { Expression } from './ast.ts';
import type { Checked } from './checker.ts';
import { EvaluationError } from './failure.ts';
import { compileRegex } from './regex.ts';
import type { Value } from './values.ts';

const conversions = /^(?:bool|bytes|double|int|string|uint)$/;
const searches = /^(?:find|findAll|matches)$/;

/** cel-go converts literals and compiles patterns before the first run. What fails then: `int('a')`, `x.find('(')`. */
export function constantProblem({ overloads }: Checked): string | undefined {
  const converted = new Map<Expression | undefined, Value>();
  const valueOf = (expression?: Expression): Value | undefined =>
    expression?.kind === 'literal' ? expression.value : converted.get(expression);
  try {
    // Parameters were checked before their calls, and so come first.
    for (const [call, [overload, other]] of overloads) {
      if (call.kind !== 'call' || overload === undefined) continue;
      const value = valueOf(call.parameters[searches.test(call.name) && !overload.isMember ? 1 : 0]);
      // null passes for a time or a duration, and is none.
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
