/**
 * Finds out whether this machine can run hosts in namespaces, and names what it lacks.
 *
 * Invariant: `ids` is a mapping with which the namespaces have just been created. Without one, `missing` has
 * the cause.
 */

import { closeSync, openSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { findUserNamespaceRemedies } from '../../kubelet/runtime/isolation/choose-isolation.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import type { Cgroup } from './cgroups.ts';
import { failureOf, findProgram, isInstalled, outputOf } from './commands.ts';
import {
  cgroupRemedy,
  controllerRemedy,
  installRemedy,
  moduleRemedy,
  thisMachine,
  tunRemedy,
} from './remedies.ts';
import {
  hasOtherUsers,
  IdMappingError,
  readSubordinateIds,
  singleIdMapping,
  spawnInUserNamespace,
  subordinateIdService,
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

const requiredPrograms = ['unshare', 'nsenter', 'pivot_root', 'mount', 'ip'];
export const loopbackCost =
  "the cluster uses the loopback mode, in which pods share this machine's ports and must listen on $POD_IP, Service names need root, and pods that a NetworkPolicy restricts do not run";
const subordinateIdCount = 65_536;
const subordinateIdMin = 100_000;

/** Does everything that a host needs of the kernel. A container often forbids the mounts. */
const probeCommand = [
  ...'unshare --net --mount --pid --fork --mount-proc sh -ec'.split(' '),
  "mount -n -t sysfs sysfs /sys; printf 'link add type bridge\\nlink add type veth\\n' | ip -batch -",
];

/** What hosts can do without, except for the cause. A remedy inspects the machine when it is read. */
export const optionalParts = {
  gateway: {
    what: 'slirp4netns or pasta',
    cost: 'pods cannot reach the outside, and nodes pull images only from this machine, so use a registry on localhost or `drydock image import`',
    get remedy() {
      if (isInstalled('slirp4netns') || isInstalled('pasta')) {
        if (!canOpenTun()) return tunRemedy();
        if (isInstalled('slirp4netns')) return 'update slirp4netns, or remove the cause that it reports';
      }
      return installRemedy(['slirp4netns']);
    },
  },
  nftables: {
    what: 'nftables',
    cost: 'pods that a NetworkPolicy restricts do not run, and host ports do not work',
    get remedy() {
      return isInstalled('nft') ? moduleRemedy(['nf_tables']) : installRemedy(['nft', 'conntrack']);
    },
  },
  runtime: {
    what: 'runc',
    cost: 'containers are not a security boundary',
    get remedy() {
      return installRemedy(['runc']);
    },
  },
  cgroups: {
    what: 'delegated cgroups',
    cost: 'CPU and memory limits are not enforced',
    get remedy() {
      return cgroupRemedy(userName());
    },
  },
} as const satisfies Record<string, Omit<Missing, 'cause'>>;

function canOpenTun(): boolean {
  try {
    closeSync(openSync('/dev/net/tun', 'r+'));
    return true;
  } catch {
    return false;
  }
}

/** Names the controllers for limits that the cluster's cgroups lack. */
export function missingControllers(cgroups: readonly Cgroup[], machine = thisMachine): readonly Missing[] {
  const present = new Set(
    cgroups.flatMap(({ directory, controllers }) =>
      (controllers ?? machine.read(join(directory, 'cgroup.controllers'))).split(/[\s,]/),
    ),
  );
  const absent = ['cpu', 'memory'].filter((name) => !present.has(name));
  return absent.map((name) => ({
    what: `the cgroup controller ${name}`,
    cause: `${dirname(cgroups[0]!.directory)} does not have it`,
    cost: `${name === 'cpu' ? 'CPU' : name} limits are not enforced`,
    remedy: controllerRemedy(name, machine),
  }));
}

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
  const absent = requiredPrograms.filter((program) => !hasFullProgram(program));
  if (absent.length > 0) return unsupported(`not installed: ${absent.join(', ')}`, installRemedy(absent));
  const widest = widestIdMapping();
  let failure = await tryNamespaces(widest);
  if (failure === undefined && hasOtherUsers(widest)) return { ids: widest, missing: [] };
  const mappingFailure = failure instanceof IdMappingError && hasOtherUsers(widest) ? failure : undefined;
  if (mappingFailure !== undefined) failure = await tryNamespaces(singleIdMapping());
  if (failure === undefined) return { ids: singleIdMapping(), missing: [missingIds(mappingFailure)] };
  if (/Unknown device type|Operation not supported/.test(failure.message))
    return unsupported(failure.message, moduleRemedy(['bridge', 'veth']));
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

/** The versions of BusyBox, which Alpine has by default, lack flags that hosts need. */
function hasFullProgram(program: string): boolean {
  const path = findProgram(program);
  return path !== undefined && (program === 'pivot_root' || basename(realpathSync(path)) !== 'busybox');
}

/** `failure` is set if the user has subordinate IDs, but mapping them failed. */
function missingIds(failure: Error | undefined): Missing {
  const service = subordinateIdService();
  const absent = ['newuidmap', ...(service === undefined ? [] : ['getsubids'])].filter(
    (program) => !isInstalled(program),
  );
  const steps = absent.length === 0 ? [] : [installRemedy(absent)];
  let cause =
    absent.length === 0
      ? failure?.message
      : `${absent.join(' and ')} ${absent.length > 1 ? 'are' : 'is'} not installed`;
  if (failure === undefined && service === undefined) {
    cause = `/etc/subuid or /etc/subgid has none for ${userName()}`;
    const taken = ['/etc/subuid', '/etc/subgid'].flatMap(readSubordinateIds);
    const first = Math.max(subordinateIdMin, ...taken.map((range) => range.first + range.count));
    // usermod rejects a user who is not in /etc/passwd.
    steps.push(`echo ${userName()}:${first}:${subordinateIdCount} | sudo tee -a /etc/subuid /etc/subgid`);
  } else if (cause === undefined) {
    cause = `the service ${service} of /etc/nsswitch.conf has none for ${userName()}`;
    steps.push(`have them assigned there, in FreeIPA with \`ipa subid-generate --owner=${userName()}\``);
  }
  return {
    what: 'subordinate IDs',
    cause,
    cost: 'pods that need a user or group other than root do not start',
    remedy: steps.join(' && ') || 'run drydock where programs may be setuid, as newuidmap is',
  };
}
