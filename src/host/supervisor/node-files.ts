/**
 * Decides which of the machine's files a node of a cluster in namespaces has. Servers run no pods, and see the machine.
 *
 * Invariant: unless a declared mount contains them, a node has no key of the CA, no token of the cluster, and no
 * directory of another host. The volumes of the default class are common to all nodes.
 */

import { accessSync, constants, existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';

import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import {
  findMountOf,
  isWithin,
  readMountTable,
  type HostMount,
} from '../../kubelet/runtime/isolation/mount-table.ts';
import type { MountOwner } from '../../kubelet/runtime/oci/mount-owner.ts';
import type { Disk } from '../../platform/disk.ts';
import { disksDirectory, mountOwnerVariable } from '../data-directory.ts';
import { makeDirectory } from '../files/atomic-file.ts';
import { findProgram } from '../namespaces/commands.ts';
import {
  followLinks,
  mirrorPaths,
  systemPaths,
  type MachineFiles,
  type Mount,
  type PrivateRoot,
} from '../namespaces/private-root.ts';
import type { Missing } from '../namespaces/support.ts';
import { hasOtherUsers, type IdMapping } from '../namespaces/user-namespace.ts';
import { packageDirectory } from '../program.ts';
import { hasOciRuntime } from '../runtime/node-runtime.ts';
import type { ClusterDefinition } from './cluster-definition.ts';
import type { SavedPlan } from './cluster-plan.ts';
import { hostCompileCache } from './host-compile-cache.ts';

/** An agent runs these from wherever the PATH has them. The basic utilities are in the system's directories. */
const programs = ['runc', 'crun', 'nft', 'conntrack', 'ip', 'perl', 'zstd', 'xz', 'pigz'];
const certificateVariables = ['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE', 'SSL_CERT_DIR'];
/** A declared mount must neither cover nor be inside one of these. */
const reservedPaths = [
  ...systemPaths,
  ...'/proc /sys /dev /run/drydock /run/machine /run/netns /run/proc'.split(' '),
  ...'/var/lib/kubelet /var/log/containers /var/log/pods'.split(' '),
];
/** The kernel does not learn of the changes that the other side of such a file system makes. */
const remoteFileSystems = /^(9p|cifs|drvfs|fuse\.sshfs|nfs4?|smb3|vboxsf|virtiofs)$/;

/** Returns a function that gives the private root of a node. `stores` are further writable paths. @throws UserError */
export async function planNodeRoots(
  disk: Disk,
  dataDirectory: string,
  { definition, namespaces }: SavedPlan,
  stores: readonly string[] = [],
): Promise<{ readonly rootOf: (name: string) => PrivateRoot; readonly missing: readonly Missing[] }> {
  const table = await readMountTable(disk);
  const readOnly = [
    ...neededPaths(definition),
    ...(await pathsInSettingFiles(definition)),
    ...[hostCompileCache() ?? []].flat(),
  ];
  const volumes = join(dataDirectory, 'volumes');
  makeDirectory(volumes);
  const rootOf = (name: string): PrivateRoot => {
    const own = [join(dataDirectory, name), join(dataDirectory, disksDirectory, name)];
    for (const directory of own) makeDirectory(directory);
    const needed = mirrorPaths(readOnly, [...own, volumes, ...stores]);
    const declared = declaredMounts(definition, needed);
    const isDeclared = (path: string): boolean => declared.some(({ target }) => isWithin(path, target));
    const mounts = needed.mounts.filter(({ target, isReadOnly }) => !isReadOnly || !isDeclared(target));
    // An agent recognizes a local cluster by this file, which has the cluster's token.
    const emptyFiles = [join(realpathSync(dataDirectory), 'cluster.json')];
    return { mounts: [...declared, ...mounts], links: needed.links, emptyFiles, table };
  };
  const limits = (definition?.mounts ?? []).flatMap((mount) => limitsOf(mount, table));
  return { rootOf, missing: [...limits, ...missingOwner(definition, must(namespaces).ids)] };
}

/** Returns the variable with which an agent lets the user's own UID write to the mounts. Root needs none. */
export function mountEnvironment({ definition }: SavedPlan): NodeJS.ProcessEnv {
  const [uid, gid] = [process.getuid!(), process.getgid!()];
  const targets = definition?.mounts.map(({ target }) => target) ?? [];
  const owner: MountOwner = { uid, gid, targets };
  return { [mountOwnerVariable]: uid === 0 || targets.length === 0 ? undefined : JSON.stringify(owner) };
}

function missingOwner(definition: ClusterDefinition | undefined, ids: IdMapping): readonly Missing[] {
  const uid = process.getuid!();
  if (uid === 0 || definition?.mounts.some(({ isReadOnly }) => !isReadOnly) !== true) return [];
  const [runtime = 'embedded'] = definition.agent['runtime'] ?? [];
  const needs = [
    ...(hasOtherUsers(ids) ? [] : ['subordinate IDs']),
    ...(hasOciRuntime() ? [] : ['runc or crun']),
    ...(['embedded', 'auto', 'oci'].includes(runtime) ? [] : ['the default of agent.runtime']),
  ];
  if (needs.length === 0) return [];
  const cost = `a container with \`runAsUser: ${uid}\` cannot write to the mounts`;
  const remedy = 'supply that, or run the container as root, whose files also belong to you';
  return [{ what: 'your UID in mounts', cause: `it needs ${needs.join(' and ')}`, cost, remedy }];
}

/** Returns the programs and the files of settings that an agent reads. A checkout may contain a cluster's data. */
function neededPaths(definition: ClusterDefinition | undefined): readonly string[] {
  const bin = dirname(process.execPath);
  const ofAgent = new Set(Object.values(definition?.agent ?? {}).flat());
  return [
    ...['package.json', 'dist', 'node_modules'].map((name) => join(packageDirectory, name)),
    // npm may have put the dependencies beside the package.
    ...(/^.*?\/node_modules(?=\/)/.exec(packageDirectory) ?? []),
    process.execPath,
    ...(basename(bin) === 'bin' ? [bin, join(bin, '../lib'), join(bin, '../libexec')] : []),
    ...programs.flatMap((name) => findProgram(name) ?? []),
    ...certificateVariables.flatMap((name) => process.env[name]?.match(/^\/.+/) ?? []),
    ...(definition?.paths.filter((path) => ofAgent.has(path)) ?? []),
  ];
}

async function pathsInSettingFiles(definition: ClusterDefinition | undefined): Promise<readonly string[]> {
  const { 'private-registry': registries = [], 'kubelet-config': configs = [] } = definition?.agent ?? {};
  if (registries.length + configs.length === 0) return [];
  const { YamlField } = await import('../files/yaml-field.ts');
  return [
    ...registries
      .flatMap((path) => YamlField.read(path).field('configs').fields())
      .flatMap((config) => config.field('tls').filePaths('ca_file', 'cert_file', 'key_file')),
    ...configs.flatMap((path) => YamlField.read(path).filePaths('resolvConf')),
  ];
}

/** Returns the declared mounts with the targets that they have on a node. */
export function mountsOnNode(
  definition: ClusterDefinition | undefined,
  { links }: MachineFiles,
): readonly Mount[] {
  return (definition?.mounts ?? []).map((mount) => ({ ...mount, target: followLinks(mount.target, links) }));
}

function declaredMounts(definition: ClusterDefinition | undefined, files: MachineFiles): readonly Mount[] {
  return mountsOnNode(definition, files).map(({ source, target, isReadOnly }) => {
    if (!existsSync(source))
      throw new UserError(`${definition!.path}: cannot mount ${source}: it does not exist`, { exitCode: 2 });
    return { source: realpathSync(source), target, isReadOnly };
  });
}

/** Rejects a mount that would hide what a node needs, or whose mount point cannot be created. @throws UserError */
export function checkMounts(dataDirectory: string, definition: ClusterDefinition): void {
  if (definition.mounts.length === 0) return;
  const needed = mirrorPaths(neededPaths(definition), [existingPartOf(dataDirectory)]);
  const data = followLinks(dataDirectory, needed.links);
  const mounts = declaredMounts(definition, needed);
  const shared = needed.mounts.filter(({ isReadOnly }) => isReadOnly).map(({ target }) => target);
  for (const [i, mount] of mounts.entries()) {
    const { source, target } = mount;
    const reject = (cause: string): never => {
      const message = `invalid target ${definition.mounts[i]!.target} of a mount: ${cause}; choose another target, such as /mnt/${basename(source)}`;
      throw new UserError(`${definition.path}: ${message}`, { exitCode: 2 });
    };
    if (target === '/') reject('it is the root of the node');
    if (isWithin(target, data)) reject("it is in the cluster's directory");
    // A mount at its own path has the files that it covers.
    const clash = [...reservedPaths, ...(source === target ? [] : [data, ...shared])].find(
      (path) => isWithin(path, target) || isWithin(target, path),
    );
    if (clash !== undefined) reject(`the node needs its ${clash}`);
    const outer = mounts
      .filter((other) => other !== mount && isWithin(target, other.target))
      .toSorted((a, b) => b.target.length - a.target.length)[0];
    const point = outer && join(outer.source, relative(outer.target, target));
    if (point !== undefined && (!existsSync(point) || realpathSync(point) !== point))
      reject(`it is in the mount ${outer!.target}, and ${point} is missing or a symbolic link`);
  }
}

function existingPartOf(path: string): string {
  return existsSync(path) ? path : existingPartOf(dirname(path));
}

/** Returns what the file system of a mount's source cannot do. */
function limitsOf({ source, isReadOnly }: Mount, table: readonly HostMount[]): readonly Missing[] {
  const limits: Missing[] = [];
  const type = findMountOf(table, realpathSync(source))?.type ?? '';
  if (remoteFileSystems.test(type))
    limits.push({
      what: `inotify for ${source}`,
      cause: `its file system is ${type}`,
      cost: 'pods get no events for changes that another machine or Windows makes',
      remedy: 'move it to a local file system',
    });
  try {
    if (!isReadOnly) accessSync(source, constants.W_OK);
  } catch (error) {
    limits.push({
      what: `write access to ${source}`,
      cause: (error as Error).message,
      cost: 'pods cannot write to this mount',
      remedy: 'make it writable for your user, or set `read-only: true`',
    });
  }
  return limits;
}
