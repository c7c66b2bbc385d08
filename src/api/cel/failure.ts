/** A run-time error. `||` and `&&` ignore it if their other operand determines the result. */
export class EvaluationError extends Error {
  override readonly name = 'EvaluationError';
}

/** Aborts a run that exceeded its cost limit. No operator can ignore it. */
export class CostExceeded extends Error {
  override readonly name = 'CostExceeded';
  constructor() {
    super('operation cancelled: actual cost limit exceeded');
  }
}

export function noSuchOverload(): EvaluationError {
  return new EvaluationError('no such overload');
}
