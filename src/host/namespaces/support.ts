/**
 * Finds out whether this machine can run hosts in namespaces, and names what it lacks.
 *
 * Invariant: `ids` is a mapping with which the namespaces have just been created. Without one, `missing` has
 * the cause.
 */

import { UserError } from '../../base/user-error.ts';
import { findUserNamespaceRemedies } from '../../kubelet/runtime/isolation/choose-isolation.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { failureOf, isInstalled, outputOf } from './commands.ts';
import {
  hasOtherUsers,
  IdMappingError,
  readSubordinateIds,
  singleIdMapping,
  spawnInUserNamespace,
  userName,
  widestIdMapping,
  type IdMapping,
} from './user-namespace.ts';

/** Something that the machine lacks. The field names appear in the JSON output of `drydock local`. */
export interface Missing {
  readonly what: string;
  readonly cause: string;
  /** What does not work without it. */
  readonly cost: string;
  readonly remedy: string;
}

export interface NamespaceSupport {
  /** The widest mapping that works. Undefined if hosts cannot run in namespaces at all. */
  readonly ids: IdMapping | undefined;
  readonly missing: readonly Missing[];
}

const requiredPackages = {
  unshare: 'util-linux',
  nsenter: 'util-linux',
  pivot_root: 'util-linux',
  mount: 'mount',
  ip: 'iproute2',
};
export const loopbackCost =
  "the cluster uses the loopback mode, in which pods share this machine's ports and addresses, also on the LAN, Service names need root, and pods that a NetworkPolicy restricts do not run";
const subordinateIdCount = 65_536;
const subordinateIdMin = 100_000;

/** Does everything that a host needs of the kernel. A container often forbids the mounts. */
const probeCommand = [
  ...'unshare --net --mount --pid --fork --mount-proc sh -ec'.split(' '),
  "mount -n -t sysfs sysfs /sys; printf 'link add type bridge\\nlink add type veth\\n' | ip -batch -",
];

export function installCommand(...packages: readonly string[]): string {
  return `sudo apt install ${[...new Set(packages)].join(' ')}`;
}

/** What hosts can do without, except for the cause. */
export const optionalParts = {
  gateway: {
    what: 'slirp4netns or pasta',
    cost: 'pods cannot reach the outside, and nodes pull images only from this machine, so use a registry on localhost or `drydock image import`',
    remedy: installCommand('slirp4netns'),
  },
  nftables: {
    what: 'nftables',
    cost: 'pods that a NetworkPolicy restricts do not run, and host ports do not work',
    remedy: installCommand('nftables', 'conntrack'),
  },
  runtime: {
    what: 'runc',
    cost: 'containers are not a security boundary',
    remedy: installCommand('runc'),
  },
  cgroups: {
    what: 'delegated cgroups',
    cost: 'CPU and memory limits are not enforced',
    remedy: `${installCommand('dbus-user-session')}, and log in again; this needs systemd and cgroup v2`,
  },
} as const satisfies Record<string, Omit<Missing, 'cause'>>;

/** drydock does not include kubectl. */
export function missingKubectl(): readonly Missing[] {
  if (isInstalled('kubectl')) return [];
  const remedy = 'download it from https://kubernetes.io/docs/tasks/tools/';
  return [
    { what: 'kubectl', cause: 'it is not on the PATH', cost: 'you need it to use the cluster', remedy },
  ];
}

/** Tries to create the namespaces of a host, with the user's subordinate IDs and then without them. */
export async function probeNamespaces(): Promise<NamespaceSupport> {
  const absent = Object.entries(requiredPackages).filter(([program]) => !isInstalled(program));
  if (absent.length > 0) {
    const cause = `not installed: ${absent.map(([program]) => program).join(', ')}`;
    return unsupported(cause, installCommand(...absent.map(([, name]) => name)));
  }
  const widest = widestIdMapping();
  let failure = await tryNamespaces(widest);
  if (failure === undefined && hasOtherUsers(widest)) return { ids: widest, missing: [] };
  const mappingFailure = failure instanceof IdMappingError && hasOtherUsers(widest) ? failure : undefined;
  if (mappingFailure !== undefined) failure = await tryNamespaces(singleIdMapping());
  if (failure === undefined) return { ids: singleIdMapping(), missing: [missingIds(mappingFailure)] };
  const remedies = await findUserNamespaceRemedies(createOsPlatform({ hostname: 'drydock' }));
  return unsupported(
    failure.message,
    remedies.join('; ') ||
      'run drydock outside a container, on a kernel with user namespaces, bridge and veth',
  );
}

async function tryNamespaces(ids: IdMapping): Promise<UserError | undefined> {
  try {
    const failure = failureOf(await outputOf(await spawnInUserNamespace(ids, probeCommand)));
    return failure === undefined ? undefined : new UserError(failure);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return error;
  }
}

function unsupported(cause: string, remedy: string): NamespaceSupport {
  return { ids: undefined, missing: [{ what: 'user namespaces', cause, cost: loopbackCost, remedy }] };
}

/** `failure` is set if the user has subordinate IDs, but mapping them failed. */
function missingIds(failure: Error | undefined): Missing {
  const taken = ['/etc/subuid', '/etc/subgid'].flatMap(readSubordinateIds);
  const first = Math.max(subordinateIdMin, ...taken.map((range) => range.first + range.count));
  const range = `${first}-${first + subordinateIdCount - 1}`;
  const isMapperInstalled = isInstalled('newuidmap');
  const commands = [
    ...(isMapperInstalled ? [] : [installCommand('uidmap')]),
    ...(failure === undefined
      ? [`sudo usermod --add-subuids ${range} --add-subgids ${range} ${userName()}`]
      : []),
  ];
  const mappingCause = isMapperInstalled ? failure?.message : 'newuidmap is not installed';
  return {
    what: 'subordinate IDs',
    cause: (failure && mappingCause) ?? `/etc/subuid or /etc/subgid has none for ${userName()}`,
    cost: 'pods that need a user or group other than root do not start',
    remedy: commands.join(' && ') || 'run drydock where programs may be setuid, as newuidmap is',
  };
}
