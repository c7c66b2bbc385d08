/** The scenario cannot continue as written. This does not indicate a bug in the cluster. */
export class ScenarioError extends Error {
  override readonly name = 'ScenarioError';
}

/** The cluster did not reach a state in time. */
export class ConditionTimeout extends ScenarioError {}

/** Admission, authorization, a quota or a disruption budget did not allow a request. */
export class Denial extends ScenarioError {}

/** A step with `expect: denied` was allowed. */
export class MissingDenial extends ScenarioError {}

/** Returns the denial that caused an error, if one did. */
export function denialOf(error: unknown): Denial | undefined {
  return error instanceof Denial ? error : error instanceof Error ? denialOf(error.cause) : undefined;
}
