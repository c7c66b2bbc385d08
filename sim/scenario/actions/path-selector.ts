import type { Schema } from '../../cluster/input/schema.ts';
import { hostsOf, roleSchema, rolesOf, rolesSchema, type TargetContext, type Roles } from './action.ts';
import { roleText, type Role } from '../../cluster/roles.ts';
import type { FaultTarget, TargetHost } from '../../engine/fault-target.ts';

/**
 * Selects network paths.
 *
 * - `host: leader`: all paths to and from the host. For a group, that includes the paths inside it.
 * - `between: [leader, follower[0]]`: both directions between the two. A group may be given twice.
 * - `from` and `to`: one direction. If either is omitted, it stands for all hosts.
 */
export interface PathSelector {
  readonly host?: Roles;
  readonly between?: readonly Role[];
  readonly from?: Role;
  readonly to?: Role;
}

export const selectorProperties: Readonly<Record<string, Schema>> = {
  host: rolesSchema,
  between: {
    type: 'array',
    items: roleSchema,
    minItems: 2,
    maxItems: 2,
    description: 'the two hosts, such as [leader, follower[0]]',
  },
  from: roleSchema,
  to: roleSchema,
};

export function selectorRoles({ host, between, from, to }: PathSelector): readonly Role[] {
  return [
    ...(host === undefined ? [] : rolesOf(host)),
    ...(between ?? []),
    ...[from, to].filter((role) => role !== undefined),
  ];
}

/** Returns a validation error for the selector, or undefined if it is valid. */
export function validateSelector({ host, between, from, to }: PathSelector): string | undefined {
  const given = [host !== undefined, between !== undefined, from !== undefined || to !== undefined];
  const count = given.filter(Boolean).length;
  const remedy = 'use exactly one of `host: leader`, `between: [leader, follower[0]]` or `from` and `to`';
  if (count !== 1) return `has ${count === 0 ? 'no' : 'more than one'} path selector; ${remedy}`;
  const [a, b] = between ?? [from, to];
  return a !== undefined && b !== undefined && isSameHost(a, b)
    ? `selects the path from ${roleText(a)} to itself; specify two different hosts`
    : undefined;
}

/** Reports whether both roles always name the same single host. A name from `as` may stand for a group. */
export function isSameHost(a: Role, b: Role): boolean {
  const isSingle =
    typeof a === 'string'
      ? /^(?:(?:\w+-)?leader|outside|\w+\[\d+\]|(?:server|agent)-\d+)$/.test(a)
      : 'pod' in a;
  return isSingle && roleText(a) === roleText(b);
}

/** The path type of a fault target. */
type PathOf<W extends { path: (...hosts: never[]) => unknown }> = ReturnType<W['path']>;

/** Returns the hosts that the selector names and the paths that it selects. */
export function selectPaths<H extends TargetHost, W extends FaultTarget<H>>(
  selector: PathSelector,
  context: Pick<TargetContext<H>, 'hosts'> & { readonly world: W & FaultTarget<H> },
): { readonly hosts: readonly H[]; readonly paths: readonly PathOf<W>[] } {
  const { world } = context;
  const between = (from: readonly H[], to: readonly H[]): readonly PathOf<W>[] =>
    from.flatMap((a) =>
      to.filter((b) => (b.machine ?? b) !== (a.machine ?? a)).map((b) => world.path(a, b) as PathOf<W>),
    );
  const others = (group: readonly H[]): readonly H[] =>
    world.hosts.filter((host) => !group.some((one) => (one.machine ?? one) === (host.machine ?? host)));
  if (selector.host !== undefined) {
    const hosts = hostsOf(selector.host, context);
    return {
      hosts,
      paths: [...between(hosts, [...others(hosts), ...hosts]), ...between(others(hosts), hosts)],
    };
  }
  if (selector.between !== undefined) {
    const [a, b] = selector.between.map((role) => context.hosts(role)) as [readonly H[], readonly H[]];
    return { hosts: [...a, ...b], paths: [...new Set([...between(a, b), ...between(b, a)])] };
  }
  const from = selector.from === undefined ? undefined : context.hosts(selector.from);
  const to = selector.to === undefined ? undefined : context.hosts(selector.to);
  const paths = between(from ?? world.hosts, to ?? world.hosts);
  return { hosts: [...(from ?? []), ...(to ?? [])], paths };
}
