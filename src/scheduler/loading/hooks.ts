/** Finds the hooks among the members of a user's policy object. */

import { nearest } from '../../base/nearest.ts';
import type { Plugin } from '../framework.ts';
import type { QueuePolicy } from '../jobs/queue-policy.ts';

export const pluginHooks = [
  'score',
  'preScore',
  'normalize',
  'filter',
  'preFilter',
  'devices',
  'expecting',
  'preEnqueue',
  'less',
  'helps',
  'postFilter',
  'reserve',
  'unreserve',
  'permit',
  'preBind',
  'bind',
  'postBind',
  'deschedule',
] as const satisfies readonly (keyof Plugin)[];
export type PluginHook = (typeof pluginHooks)[number];

export const queueHooks = [
  'order',
  'admit',
  'schedule',
  'place',
] as const satisfies readonly (keyof QueuePolicy)[];
const queueSettings = [
  'blocking',
  'clairvoyant',
  'preemption',
] as const satisfies readonly (keyof QueuePolicy)[];
export const queueMembers = [...queueHooks, ...queueSettings];
export type QueueMember = (typeof queueMembers)[number];

const intervalSetting = 'descheduleIntervalMillis' satisfies keyof Plugin;
/** Each round examines the whole cluster, so shorter intervals would keep the scheduler busy. */
const intervalMillisMin = 1000;
/** A week, which is well within the 24 days that a timer of Node.js can wait. */
const intervalMillisMax = 7 * 24 * 3_600_000;

export const hookNames: readonly string[] = [...queueHooks, ...pluginHooks];

export type PolicyObject = Readonly<Record<string, unknown>>;

export interface FoundHooks {
  readonly plugin: readonly PluginHook[];
  readonly queue: readonly QueueMember[];
  /** Methods that are not hooks, and that the policy's code never calls. */
  readonly unused: readonly string[];
}

/**
 * Returns the hooks and settings that `policy` defines. Other members are helpers. One that the policy's `code`
 * does not use is rejected if its name resembles a hook. If `code` is undefined, the policy belongs to a program
 * that may call its methods, so none is reported as unused.
 *
 * @throws Error with a message for the user
 */
export function findHooks(policy: PolicyObject, code: string | undefined): FoundHooks {
  const members = membersOf(policy);
  const text = withoutComments(
    code ??
      members.map((name) => (typeof policy[name] === 'function' ? String(policy[name]) : '')).join('\n'),
  );
  const unused: string[] = [];
  const settings = [...queueSettings, intervalSetting];
  for (const name of members) {
    if ([...hookNames, ...settings, 'name', 'uses'].includes(name) || name.startsWith('_')) continue;
    const isMethod = typeof policy[name] === 'function';
    // With two edits, ordinary names such as `helper` and `scale` would resemble hooks.
    const intended = isMethod ? nearest(name, hookNames, 1) : nearest(name, settings);
    if (
      (intended === undefined && (!isMethod || code === undefined)) ||
      isUsed(name, text, code !== undefined)
    )
      continue;
    if (intended === undefined) {
      unused.push(name);
      continue;
    }
    throw new Error(
      `unknown ${isMethod ? 'hook' : 'setting'} ${name}: did you mean ${intended}? (name an unused helper _${name})`,
    );
  }
  // A policy that was written before a hook existed may have a helper of that name, such as `order`.
  const isHelper = (name: QueueMember | PluginHook): boolean =>
    new RegExp(`\\b(this|policy)\\.${name}\\b`).test(text) ||
    (hookNames.includes(name) && typeof policy[name] !== 'function');
  const plugin = pluginHooks.filter(
    (name) => members.includes(name) && !(name === 'deschedule' && isHelper(name)),
  );
  const named = queueMembers.filter((name) => members.includes(name));
  const scores = plugin.includes('score') || plugin.includes('preScore');
  const queue = scores && named.every(isHelper) ? [] : named;
  for (const name of [...plugin, ...queue]) checkMember(name, policy[name]);
  if (plugin.length + queue.length === 0) {
    throw new Error(
      'invalid policy: it defines no hook, such as `score`, `order` or `schedule`; `drydock policy new` writes a template',
    );
  }
  if (plugin.includes('normalize') && !scores) throw new Error('`normalize` has no effect without `score`');
  if (members.includes(intervalSetting)) checkInterval(policy[intervalSetting], plugin);
  return { plugin, queue, unused };
}

function checkInterval(millis: unknown, hooks: readonly PluginHook[]): void {
  if (!hooks.includes('deschedule'))
    throw new Error(`\`${intervalSetting}\` has no effect without \`deschedule\``);
  if (typeof millis !== 'number' || !(millis >= intervalMillisMin && millis <= intervalMillisMax))
    throw new Error(`\`${intervalSetting}\` must be from ${intervalMillisMin} to ${intervalMillisMax}`);
}

/** Returns the names of the members that have a value, including the methods of a class. */
function membersOf(policy: PolicyObject): string[] {
  const names = new Set<string>();
  let object: unknown = policy;
  for (; object !== null && object !== Object.prototype; object = Object.getPrototypeOf(object)) {
    for (const name of Object.getOwnPropertyNames(object)) names.add(name);
  }
  return [...names].filter((name) => name !== 'constructor' && policy[name] !== undefined);
}

/** Reports whether the code seems to read the `usage` of a node. */
export function mentionsUsage(code: string): boolean {
  return /(?<!\bthis|\.)\.usage\b|[{,]\s*usage\s*(,[\w\s,]*)?\}/.test(withoutComments(code));
}

function withoutComments(code: string): string {
  return code.replace(/\/\*[\s\S]*?\*\/|(?<![:/'"`])\/\/.*/g, '');
}

/** Reports whether the code may read the policy's member of this name, or calls a function of this name. */
function isUsed(name: string, code: string, isWholeFile: boolean): boolean {
  if (!/^\w+$/.test(name) || /\b(this|policy)\[/.test(code)) return true;
  // `pass.start` and `job.priority` are not members of the policy. It can be only `this`, a variable that is assigned
  // an object, or a parameter if the code passes it on.
  const variables = [...code.matchAll(/\b(\w+)\s*=\s*(?:\{|new\b|this\b|policy\b|Object\.)/g)].map(
    ([, variable]) => variable,
  );
  const mayBeAnywhere = !isWholeFile || /[(,]\s*(this|policy)\s*[,)]/.test(code);
  const receiver = mayBeAnywhere ? '' : `\\b(${['this', 'policy', ...variables].join('|')})\\s*\\??`;
  const uses = [
    `${receiver}\\.${name}\\b(?!\\s*=[^=])`,
    `(?<!function\\s+|[\\w.])${name}\\s*\\((?![^()]*\\)\\s*\\{)`,
    `\\{[^{}]*\\b${name}\\b[^{}]*\\}\\s*=\\s*(this|(exports\\.)?policy)\\b`,
  ];
  return new RegExp(uses.join('|')).test(code);
}

function checkMember(name: PluginHook | QueueMember, value: unknown): void {
  // The job engine validates the cost.
  if (name === 'preemption') return;
  if (name === 'blocking' || name === 'clairvoyant') {
    if (typeof value !== 'boolean') throw new Error(`\`${name}\` must be true or false`);
  } else if (typeof value !== 'function') {
    throw new Error(`\`${name}\` must be a function`);
  } else if (/Async|Generator/.test(Object.prototype.toString.call(value))) {
    throw new Error(`\`${name}\` must be synchronous: remove \`async\` or \`*\``);
  }
}
