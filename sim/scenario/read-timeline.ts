import type { YamlPath } from '../../src/api/yaml/node.ts';
import { ok } from '../../src/base/result.ts';
import type { Action } from './actions/action.ts';
import { readCondition, type RawCondition } from '../checks/assertions/assertion.ts';
import { millisBounds, validateRange } from '../cluster/input/ranges.ts';
import { durationMillis, type Report } from '../cluster/input/schema.ts';
import { validateRole, rolesIn, type ScenarioScope } from '../cluster/input/scenario-scope.ts';
import type { Trigger, Step } from './scenario.ts';
import { apply } from './actions/apply.ts';
import { applyWithChaos, chaos } from './actions/chaos.ts';

/** Default timeout of a step's `when` and of the final expectations. */
export const withinMillisDefault = 60_000;

/** Default timeout of an operation. */
const timeoutMillisDefault = 120_000;

/** A schema-valid step, as written in YAML. */
export interface RawStep {
  readonly at?: string;
  readonly when?: { readonly leader?: 'present' } & RawCondition;
  readonly within?: string;
  readonly as?: string;
  readonly else?: 'skip';
  readonly expect?: Step['expect'];
  readonly user?: string;
  readonly wait?: boolean;
  readonly timeout?: string;
  readonly [action: string]: unknown;
}

/** Returns the valid steps, and reports the errors of the others. */
export function readTimeline(
  { timeline: steps = [], duration }: { readonly timeline?: readonly RawStep[]; readonly duration: string },
  actions: readonly Action[],
  scope: ScenarioScope,
  file: string,
  lineAt: (path: YamlPath) => number,
  report: Report,
  onStep: (step: Step) => void,
): readonly Step[] {
  const { names } = scope;
  const timeline: Step[] = [];
  /** The earliest time at which the steps so far can have completed. */
  let reachedMillis = 0;
  for (const [i, raw] of steps.entries()) {
    const path = ['timeline', i];
    const line = lineAt(path);
    const trigger = readTrigger(raw, path, scope, report);
    if (trigger?.type === 'at' && trigger.millis < reachedMillis) {
      const remedy = 'move it up, or use a time relative to the previous step, such as +2s';
      report(
        [...path, 'at'],
        ` is ${raw.at}, but the steps before it take until ${reachedMillis / 1000}s; ${remedy}`,
      );
    }
    if (trigger?.type === 'at') reachedMillis = Math.max(reachedMillis, trigger.millis);
    if (trigger?.type === 'after') reachedMillis += trigger.millis;
    const action = readAction(raw, actions, path, scope, report);
    const locate = (field: YamlPath): string => `${file}:${lineAt([...path, action?.name ?? '', ...field])}`;
    const idleBefore = scope.catalog.idlePlans.length;
    const value = action && readValue(action, raw, { path, scope, locate }, report);
    if (raw.as !== undefined) {
      checkName(raw.as, [...path, 'as'], scope, report);
      names.getOrInsert(raw.as, line);
    }
    if (trigger !== undefined && action !== undefined) {
      const optional = raw.else === 'skip';
      const { as, wait, timeout } = raw;
      const timeoutMillis = timeout === undefined ? timeoutMillisDefault : durationMillis(timeout);
      const plans = action === apply ? scope.catalog.idlePlans.splice(idleBefore) : [];
      const step: Step = {
        line,
        trigger,
        action,
        value,
        written: raw[action.name],
        as,
        optional,
        expect: raw.expect,
        user: raw.user,
        wait,
        timeoutMillis,
        // As after `kubectl apply`, the next steps do not wait for the experiments.
        ...(plans.length > 0 && {
          action: applyWithChaos(plans, durationMillis(duration)),
          wait: wait ?? false,
        }),
      };
      timeline.push(step);
      onStep(step);
      if (plans.length > 0) onStep({ ...step, action: chaos, value: plans });
    }
  }
  return timeline;
}

function readAction(
  raw: RawStep,
  actions: readonly Action[],
  path: YamlPath,
  scope: ScenarioScope,
  report: Report,
): Action | undefined {
  const named = actions.filter(({ name }) => name in raw);
  const [action] = named;
  if (action === undefined || named.length > 1) {
    const found = named.length === 0 ? 'no action' : named.map(({ name }) => name).join(' and ');
    const choice = actions.map(({ name }) => name).join(', ');
    report(path, ` has ${found}, but a step needs exactly one action; choose from ${choice}`);
    return undefined;
  }
  const value = raw[action.name];
  const actionPath = [...path, action.name];
  const roles = action.roles(value);
  for (const role of roles) {
    const problem = validateRole(role, scope, action.keywords);
    if (problem !== undefined) report(actionPath, `: ${problem}`);
  }
  const problem = action.check?.(value, scope);
  if (problem !== undefined) report(actionPath, ` ${problem}`);
  if (raw.as !== undefined && roles.length === 0) {
    report(
      [...path, 'as'],
      ` is ${raw.as}, but this ${action.name} targets no host that it could name; remove it`,
    );
  }
  return action;
}

/** Checks the keys that only operations have, and returns the value that the action's `perform` receives. */
function readValue(
  action: Action,
  raw: RawStep,
  { path, scope, locate }: { path: YamlPath; scope: ScenarioScope; locate: (field: YamlPath) => string },
  report: Report,
): unknown {
  for (const key of ['wait', 'timeout', 'user'].filter((one) => one in raw && action.isOperation !== true)) {
    report([...path, key], ` only applies to steps that use the API, not to ${action.name}; remove it`);
  }
  if (raw.expect === 'denied' && action.isOperation !== true)
    report([...path, 'expect'], ` is denied, but ${action.name} does not use the API; remove it`);
  if (raw.timeout !== undefined && durationMillis(raw.timeout) === 0) {
    report([...path, 'timeout'], ` is ${raw.timeout}; expected a positive duration such as 60s`);
  }
  const value = raw[action.name];
  if (action.isOperation === true && scope.isStoreOnly) {
    report([...path, action.name], ' requires API servers; set `servers: 3` and `agents: 2` in cluster');
    return value;
  }
  const prepared = action.prepare?.(value, scope, locate) ?? ok(value);
  if (!prepared.ok) report([...path, action.name], ` ${prepared.error}`);
  return prepared.ok ? prepared.value : value;
}

function checkName(name: string, path: YamlPath, scope: ScenarioScope, report: Report): void {
  const line = scope.names.get(name);
  if (line !== undefined) {
    report(path, ` is ${name}, which is already defined on line ${line}; choose another name`);
  } else if (name === 'all' || rolesIn(scope).includes(name)) {
    report(path, ` is ${name}, which is reserved; choose another name`);
  }
}

function readTrigger(
  { at, when, within }: RawStep,
  path: YamlPath,
  scope: ScenarioScope,
  report: Report,
): Trigger | undefined {
  if ((at === undefined) === (when === undefined)) {
    const found = at === undefined ? 'neither `at` nor `when`' : 'both `at` and `when`';
    const remedy = '`at: 10s`, `at: +2s` after the previous step, or `when: {leader: present}`';
    report(path, ` has ${found}; use exactly one of ${remedy}`);
    return undefined;
  }
  if (at !== undefined) {
    if (within !== undefined) {
      report([...path, 'within'], ' only applies to `when`, not to `at`; remove it');
    }
    if (!at.startsWith('+')) return { type: 'at', millis: durationMillis(at) };
    const problem = validateRange(at.slice(1), millisBounds);
    if (problem !== undefined) report([...path, 'at'], ` ${problem}`);
    const [millis, millisMax] = millisBounds(at.slice(1));
    return { type: 'after', millis, ...(millisMax > millis && { millisMax }) };
  }
  const withinMillis = within === undefined ? withinMillisDefault : durationMillis(within);
  if (withinMillis === 0) {
    report([...path, 'within'], ` is ${within}; expected a positive duration such as 60s`);
  }
  if (when?.leader !== undefined) return { type: 'when', condition: { type: 'leader' }, withinMillis };
  const condition = readCondition(when ?? {}, { path: [...path, 'when'], scope, report });
  return { type: 'when', condition, withinMillis };
}
