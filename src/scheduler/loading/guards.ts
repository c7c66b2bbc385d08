/** Wraps a user's hooks, so that an exception or an invalid result becomes a PolicyError. */

import { nodeScoreMax, type NodeFilter, type NodeScorer, type Plugin, type Trial } from '../framework.ts';
import { describe } from '../jobs/checked-policy.ts';
import type { QueuePolicy } from '../jobs/queue-policy.ts';
import { PolicyError } from '../policies/policy-error.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';
import { pluginHooks, type PluginHook, type PolicyObject, type QueueMember } from './hooks.ts';
import { describeThrown } from './modules.ts';

type Hook = (a?: unknown, b?: unknown, c?: unknown) => unknown;

/** Returns what was expected instead of `result`, or undefined if it is valid. `a` and `b` are the arguments. */
type Check = (result: unknown, a: unknown, b: unknown) => string | undefined;

const anything: Check = () => undefined;
const scoreRange = `an integer from 0 to ${nodeScoreMax}`;
const finalScore: Check = (score) =>
  isScore(score) ? undefined : `${scoreRange}; round and clamp it, or add \`normalize\``;
const rawScore: Check = (score) =>
  typeof score === 'number' && !Number.isNaN(score) ? undefined : 'a number';
const rejectionForm = "{ reasons: ['why'], unresolvable: false }";
const verdict: Check = (result) =>
  result === undefined || isRejection(result) ? undefined : `undefined to accept, or ${rejectionForm}`;
const effect: Check = (result) =>
  result === undefined || typeof result === 'function' ? undefined : 'undefined or a function';

const checks: Readonly<Record<Exclude<PluginHook, 'score' | 'normalize'>, Check>> = {
  preEnqueue: verdict,
  less: (result) => (typeof result === 'boolean' ? undefined : 'true or false'),
  helps: anything,
  filter: verdict,
  preFilter: (result) =>
    result === undefined || isNodeFilter(result)
      ? undefined
      : `undefined, { filter(node) }, { nodeNames: Set } or { everywhere: ${rejectionForm} }`,
  postFilter: (result, _, trial) =>
    result === undefined || isNomination(result, trial as Trial)
      ? undefined
      : "undefined, or { node: a node's name, victims: pods of the snapshot }",
  preScore: (result) =>
    result === undefined || (isObject(result) && typeof result['score'] === 'function')
      ? undefined
      : 'undefined or { score(node) }',
  devices: (result, pod, node) =>
    areDevices(result, pod as PodShape, node as NodeView)
      ? undefined
      : 'one distinct index for each requested GPU, of GPUs that have room',
  expecting: (result) => (result === undefined || isObject(result) ? undefined : 'a policy object'),
  reserve: verdict,
  unreserve: anything,
  permit: (result) =>
    result === undefined || isRejection(result) || (isObject(result) && Number(result['waitMillis']) >= 0)
      ? undefined
      : `undefined to allow, { waitMillis } or ${rejectionForm}`,
  preBind: effect,
  bind: effect,
  postBind: effect,
  deschedule: (result) =>
    result === undefined || (Array.isArray(result) && result.every(isPod))
      ? undefined
      : 'undefined, or an array of pods from `node.pods.values()`',
};

/** Returns the queue hooks and settings of `object`. The job engine validates the hooks' results. */
export function guardQueue(
  policy: string,
  object: PolicyObject,
  members: readonly QueueMember[],
): QueuePolicy {
  return Object.fromEntries(
    members.map((name) => [
      name,
      typeof object[name] === 'function' ? guard(policy, object, name, anything) : object[name],
    ]),
  );
}

/** Returns the plugin hooks of `object`. The plugin is called `defaultName` unless the object has a name. */
export function guardPlugin(
  policy: string,
  object: PolicyObject,
  defaultName: string,
  helpers: readonly PluginHook[] = [],
): Plugin {
  const { name, uses, descheduleIntervalMillis } = object;
  const isNormalized = object['normalize'] !== undefined;
  const hookOf = (hook: PluginHook): Hook => {
    if (hook === 'score') return guard(policy, object, hook, isNormalized ? rawScore : finalScore);
    if (hook === 'normalize') return guardNormalize(policy, object);
    const call = guard(policy, object, hook, checks[hook]);
    const guardResult =
      (wrap: (result: PolicyObject) => unknown): Hook =>
      (a, b, c) => {
        const result = call(a, b, c) as PolicyObject | undefined;
        return result === undefined ? undefined : wrap(result);
      };
    if (hook === 'preFilter') return guardResult((filter) => guardNodeFilter(policy, filter));
    if (hook === 'preScore') return guardResult((scorer) => guardNodeScorer(policy, scorer, isNormalized));
    if (hook === 'expecting') return guardResult((tuned) => guardPlugin(policy, tuned, defaultName, helpers));
    return call;
  };
  return {
    name: typeof name === 'string' ? name : defaultName,
    ...(Array.isArray(uses) && { uses }),
    ...(typeof descheduleIntervalMillis === 'number' && { descheduleIntervalMillis }),
    ...Object.fromEntries(
      pluginHooks
        .filter((hook) => object[hook] !== undefined && !helpers.includes(hook))
        .map((hook) => [hook, hookOf(hook)]),
    ),
  };
}

function guardNodeFilter(policy: string, object: PolicyObject): NodeFilter {
  return {
    nodeNames: object['nodeNames'],
    everywhere: object['everywhere'],
    filter: object['filter'] && guard(policy, object, 'filter', verdict),
    podMoved: object['podMoved'] && guard(policy, object, 'podMoved', anything),
  } as NodeFilter;
}

function guardNodeScorer(policy: string, object: PolicyObject, isNormalized: boolean): NodeScorer {
  const normalizes = object['normalize'] !== undefined;
  return {
    score: guard(policy, object, 'score', isNormalized || normalizes ? rawScore : finalScore),
    ...(normalizes && { normalize: guardNormalize(policy, object) }),
  } as NodeScorer;
}

function guardNormalize(policy: string, object: PolicyObject): Hook {
  const normalize = guard(policy, object, 'normalize', anything);
  return (scores, nodes) => {
    normalize(scores, nodes);
    const invalid = (scores as Float64Array).find((score) => !isScore(score));
    if (invalid === undefined) return;
    throw new PolicyError(policy, `normalize left the invalid score ${invalid}: expected ${scoreRange}`);
  };
}

function guard(policy: string, object: PolicyObject, name: string, check: Check): Hook {
  const hook = object[name] as Hook;
  return (a, b, c) => {
    let result: unknown;
    try {
      result = hook.call(object, a, b, c);
    } catch (error) {
      if (error instanceof PolicyError) throw error;
      throw new PolicyError(policy, `${name} threw: ${describeThrown(error)}`, { cause: error });
    }
    if (result instanceof Promise) {
      // The error below is the report. A rejection without a handler would also stop the process.
      result.catch(() => {});
      throw new PolicyError(policy, `${name} returned a promise: hooks must be synchronous`);
    }
    const expected = check(result, a, b);
    if (expected === undefined) return result;
    const what = name === 'score' ? 'invalid score ' : '';
    throw new PolicyError(policy, `${name} returned ${what}${describe(result)}: expected ${expected}`);
  };
}

function isObject(value: unknown): value is PolicyObject {
  return typeof value === 'object' && value !== null;
}

function isScore(value: unknown): boolean {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= nodeScoreMax;
}

function isRejection(value: unknown): boolean {
  const reasons = isObject(value) ? value['reasons'] : undefined;
  return Array.isArray(reasons) && reasons.every((reason) => typeof reason === 'string');
}

function isNodeFilter(value: unknown): boolean {
  if (!isObject(value) || 'reasons' in value) return false;
  const { nodeNames, everywhere, filter } = value;
  return (
    (nodeNames === undefined || nodeNames instanceof Set) &&
    (everywhere === undefined || isRejection(everywhere)) &&
    (filter === undefined || typeof filter === 'function')
  );
}

function isNomination(value: unknown, { snapshot }: Trial): boolean {
  if (!isObject(value)) return false;
  const { node, victims } = value;
  return (
    typeof node === 'string' &&
    snapshot.node(node) !== undefined &&
    Array.isArray(victims) &&
    victims.every((victim) => isObject(victim) && typeof victim['uid'] === 'string')
  );
}

function isPod(value: unknown): boolean {
  return isObject(value) && typeof value['uid'] === 'string' && isObject(value['shape']);
}

function areDevices(value: unknown, { gpu }: PodShape, { gpus }: NodeView): boolean {
  const { count = 0, milli = 0 } = gpu ?? {};
  return (
    Array.isArray(value) &&
    value.length === count &&
    new Set(value).size === count &&
    value.every((device) => Number.isInteger(device) && (gpus.milliLeft[device as number] ?? -1) >= milli)
  );
}
