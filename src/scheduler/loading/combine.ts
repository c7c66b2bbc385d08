/** Combines the parts of a policy, such as those of `easy+best-fit`, into one profile. */

import { restrictTo } from '../config/plugin-sets.ts';
import type { Plugin, Profile } from '../framework.ts';
import type { QueuePolicy } from '../jobs/queue-policy.ts';
import { firstFit } from '../policies/first-fit.ts';
import { scoredBy, termsOf } from '../policies/policy.ts';
import { pluginHooks, queueMembers, type PluginHook } from './hooks.ts';

/** One part of a policy, with fresh state. */
export interface PolicyPart {
  readonly name: string;
  readonly queue?: QueuePolicy;
  readonly readsUsage?: boolean;
  readonly parameters?: Profile['parameters'];
  /** The plugin hooks of a user's policy. */
  readonly plugin?: Plugin;
  /** The weight of the plugin's score. Defaults to 1. */
  readonly weight?: number | undefined;
  /** A built-in placement policy, or the profile of a configuration file. */
  readonly profile?: Profile;
  readonly isConfiguration?: true;
  /** Whether the part keeps a queue of its own, on which another part's `order` would have no effect. */
  readonly sortsJobs?: true;
  readonly dispose?: () => void;
}

/** The hooks of the pod queue, which a queue policy replaces, and what to write instead. */
const podQueueHooks: Readonly<Partial<Record<PluginHook, string>>> = {
  preEnqueue: 'hold jobs with `admit`',
  less: 'sort jobs with `order`',
  helps: 'remove it',
  postFilter: 'call `pass.preempt` in `schedule`',
  permit: 'hold jobs with `admit`',
  deschedule: 'call `pass.evict` in `schedule`',
};

/** The hooks at which one part decides. All other hooks run for every part that has them. */
const exclusiveHooks: ReadonlySet<string> = new Set([
  ...queueMembers,
  'less',
  'devices',
  'postFilter',
  'bind',
]);

/** @throws Error with a message for the user if the parts contradict each other */
export function combineParts(name: string, parts: readonly PolicyPart[]): Profile {
  checkHooks(parts);
  const queues = parts.flatMap(({ queue }) => queue ?? []);
  const placement = parts.reduce(withPlugin, mergeProfiles(parts)) ?? firstFit;
  const parameters = Object.fromEntries(parts.flatMap((part) => Object.entries(part.parameters ?? {})));
  return { ...placement, name, ...(queues.length > 0 && { queue: mergeQueues(queues), parameters }) };
}

function hooksOf({ queue, plugin, profile, sortsJobs }: PolicyPart): ReadonlySet<string> {
  const choosesDevices = profile?.plugins.some((entry) => entry.plugin.devices !== undefined) === true;
  return new Set([
    ...queueMembers.filter((name) => name !== 'clairvoyant' && queue?.[name] !== undefined),
    ...pluginHooks
      .filter((name) => plugin?.[name] !== undefined)
      .map((name) => (name === 'preScore' ? 'score' : name)),
    ...(profile === undefined ? [] : ['score']),
    ...(sortsJobs === true ? ['order'] : []),
    ...(choosesDevices ? ['devices'] : []),
  ]);
}

/** Reports whether `other` chooses devices, and is built in if and only if `part` is. */
function isRival(other: PolicyPart, part: PolicyPart): boolean {
  return hooksOf(other).has('devices') && (other.plugin === undefined) === (part.plugin === undefined);
}

function checkHooks(parts: readonly PolicyPart[]): void {
  const owners = new Map<string, string>();
  for (const part of parts) {
    for (const hook of hooksOf(part)) {
      const other = owners.get(hook);
      // A file's choice of devices replaces that of a built-in policy.
      if (hook === 'devices' && parts.filter((each) => isRival(each, part)).length === 1) continue;
      if (other !== undefined && exclusiveHooks.has(hook))
        throw new Error(`${other} and ${part.name} both define \`${hook}\`: remove one`);
      owners.set(hook, part.name);
    }
  }
  const describe = (hook: string): string =>
    `\`${hook}\`${parts.length > 1 ? ` of ${owners.get(hook)}` : ''}`;
  const exclude = (hook: string, other: string, reason: string): void => {
    if (!owners.has(hook) || !owners.has(other)) return;
    throw new Error(`${describe(hook)} has no effect beside ${describe(other)}, ${reason}: remove one`);
  };
  exclude('admit', 'schedule', 'which alone decides which jobs start');
  exclude('blocking', 'schedule', 'which alone decides which jobs start');
  exclude('score', 'place', 'which selects the nodes');
  if (parts.every(({ queue }) => queue === undefined)) return;
  for (const [hook, remedy] of Object.entries(podQueueHooks)) {
    if (owners.has(hook)) throw new Error(`${describe(hook)} is never called with a queue policy: ${remedy}`);
  }
}

/** One profile provides the filters and settings: a configuration file's, or else the one with the most scores. */
function mergeProfiles(parts: readonly PolicyPart[]): Profile | undefined {
  const [configuration, second] = parts.filter(({ isConfiguration }) => isConfiguration);
  if (second !== undefined)
    throw new Error(
      `${configuration!.name} and ${second.name} are both scheduler configurations: remove one`,
    );
  const placements = parts.filter(({ profile }) => profile !== undefined);
  const base =
    configuration ??
    placements.toSorted((a, b) => termsOf(b.profile!).length - termsOf(a.profile!).length)[0];
  if (base === undefined) return undefined;
  const plugins = [...base.profile!.plugins];
  let { tieBreak } = base.profile!;
  for (const { name, profile } of placements.filter((part) => part !== base)) {
    const terms = termsOf(profile!);
    for (const { plugin, weight } of terms) {
      const scorer = restrictTo(plugin, ['score', 'preScore', 'normalize', 'devices', 'expecting']);
      const termName = unusedName(terms.length === 1 ? name : `${name}/${plugin.name}`, plugins);
      plugins.push({ plugin: renamed(scorer, termName), weight });
    }
    // These two rate all nodes alike, so their tie-break is what they contribute.
    if (name === 'random' || name === firstFit.name) ({ tieBreak } = profile!);
  }
  return { ...base.profile!, plugins, tieBreak };
}

/** Explanations list scores and rejections by the plugin's name, so names must differ. */
function unusedName(wanted: string, plugins: Profile['plugins']): string {
  const taken = new Set(plugins.map(({ plugin }) => plugin.name));
  let name = wanted;
  for (let count = 2; taken.has(name); count++) name = `${wanted}-${count}`;
  return name;
}

function renamed(plugin: Plugin, name: string): Plugin {
  if (plugin.expecting === undefined) return { ...plugin, name };
  return { ...plugin, name, expecting: (pods) => renamed(plugin.expecting?.(pods) ?? plugin, name) };
}

function withPlugin(
  profile: Profile | undefined,
  { plugin: own, weight = 1 }: PolicyPart,
): Profile | undefined {
  if (own === undefined) return profile;
  const plugin = renamed(own, unusedName(own.name, profile?.plugins ?? []));
  const extended =
    profile === undefined
      ? scoredBy(plugin.name, plugin, weight)
      : { ...profile, plugins: [...profile.plugins, { plugin, weight }] };
  // At these extension points the first plugin wins, so the built-in ones must come after the user's.
  const isOverridden = ({ plugin: other }: Profile['plugins'][number]): boolean =>
    other !== plugin &&
    (['postFilter', 'bind', 'devices'] as const).some(
      (hook) => plugin[hook] !== undefined && other[hook] !== undefined,
    );
  // Exactly one plugin sorts the queue.
  const plugins = extended.plugins.filter(
    ({ plugin: other }) => other === plugin || plugin.less === undefined || other.less === undefined,
  );
  return {
    ...extended,
    plugins: [...plugins.filter((each) => !isOverridden(each)), ...plugins.filter(isOverridden)],
  };
}

function mergeQueues(queues: readonly QueuePolicy[]): QueuePolicy {
  if (queues.length === 1) return queues[0]!;
  const members = queues.flatMap((queue) =>
    queueMembers.flatMap((name) => {
      const member = queue[name];
      return member === undefined ? [] : [[name, typeof member === 'function' ? member.bind(queue) : member]];
    }),
  );
  return {
    ...(Object.fromEntries(members) as QueuePolicy),
    clairvoyant: queues.some(({ clairvoyant }) => clairvoyant === true),
  };
}
