/**
 * The last steps before a container's command, the same for its first process and for `exec`: drop
 * privileges, install the seccomp filter, set the environment.
 *
 * The container's variables reach these steps as `E0=NAME=VALUE`, `E1=...`. Under those names they cannot
 * affect the tools that still have the host's privileges (I2 in isolation.ts), and they do not appear in any
 * process list.
 */

import { lastStepArguments } from '../seccomp/loader.ts';
import type { SeccompFilter } from '../seccomp/loader.ts';
import { quote, quoteAll } from '../../../base/shell.ts';

export interface Privileges {
  /** Whether the container has its own user namespace, as at the level `user-namespaces`. */
  readonly hasUserNamespace: boolean;
  /** Whether root is the only user, in the container's user namespace or in the agent's. */
  readonly hasOneUser: boolean;
  /** The capability bounding set, in the syntax of setpriv. */
  readonly boundingSet: string;
  readonly noNewPrivileges: boolean;
  readonly filter: SeccompFilter | undefined;
  /** The system call number of capset(2). Undefined if perl, which calls it, is unavailable. */
  readonly capset: number | undefined;
}

/** Where a container finds the tools that start its processes. Volumes may cover /dev, but not this path. */
export const toolsPath = '/.drydock';

/** The programs of the host that run inside containers. */
export const toolNames = [
  'mount',
  'umount',
  'mkdir',
  'chown',
  'realpath',
  'setpriv',
  'env',
  'sleep',
  'perl',
] as const;

/**
 * Returns the shell words that run a tool inside a container with its own loader and libraries. The loader is called
 * through a link with the tool's name, because the Rust coreutils choose their function by the executed path.
 */
export function tool(name: (typeof toolNames)[number]): string {
  return `${toolsPath}/loaders/${name} --library-path ${toolsPath} ${toolsPath}/${name}`;
}

/** Encodes variables as `E0`, `E1` and so on. Later entries override earlier ones with the same name. */
export function encodeEnvironment(variables: readonly (readonly [string, string])[]): Record<string, string> {
  return Object.fromEntries(variables.map(([name, value], i) => [`E${i}`, `${name}=${value}`]));
}

/**
 * Returns the shell words that precede `program` and its arguments. They use the variables uid, gid and
 * groups.
 *
 * Installing a filter requires either CAP_SYS_ADMIN or no_new_privs. So it comes last if no_new_privs is set,
 * and otherwise first. In the second case the profile must allow the calls of setpriv, as it must allow those
 * of runc. The last step is perl if it is available and no filter is installed yet, and env otherwise.
 */
export function finalSteps(privileges: Privileges, variableCount: number, program: string): string {
  const { hasUserNamespace, hasOneUser, boundingSet, noNewPrivileges, filter } = privileges;
  // With no_new_privs, file capabilities apply only if the previous program had them as permitted
  // capabilities, as runc does. Ambient capabilities carry them to the last step, which clears the ambient
  // set again.
  const capset =
    noNewPrivileges && !hasUserNamespace && boundingSet.startsWith('-all,') ? privileges.capset : undefined;
  const setpriv = [
    tool('setpriv'),
    ...(hasOneUser ? [] : ['--reuid="$uid" --regid="$gid" --groups="$groups"']),
    quoteAll([
      ...(noNewPrivileges ? ['--no-new-privs'] : []),
      `--bounding-set=${boundingSet}`,
      ...(capset === undefined
        ? ['--inh-caps=-all']
        : [`--inh-caps=${boundingSet}`, `--ambient-caps=${boundingSet}`]),
    ]),
  ];
  const perl = (options: Parameters<typeof lastStepArguments>[0]): string =>
    `${tool('perl')} ${quoteAll(lastStepArguments(options, `${toolsPath}/last-step.pl`))}`;
  if (filter === undefined ? privileges.capset !== undefined : noNewPrivileges) {
    return [...setpriv, perl({ filter, capset, variableCount })].join(' ');
  }
  const references = Array.from({ length: variableCount }, (_unused, i) => `\${E${i}}`);
  return [
    ...(filter === undefined ? [] : [perl({ filter })]),
    ...setpriv,
    // The Rust coreutils split the value of -S only if it is in the same argument.
    `${tool('env')} ${quote(`-S-i -- ${references.join(' ')}`)}`,
    // env would mistake a program whose name contains `=` for a variable, and one that starts with `-`
    // for an option.
    ...(/^-|=/.test(program) ? [`${tool('setpriv')} --`] : []),
  ].join(' ');
}
