/** The scenario cannot continue as written. This does not indicate a bug in the cluster. */
export class ScenarioError extends Error {
  override readonly name = 'ScenarioError';
}

/** The cluster did not reach a state in time. */
export class ConditionTimeout extends ScenarioError {}
