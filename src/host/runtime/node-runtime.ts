import { delimiter, dirname, join } from 'node:path';

import { fnv1a64 } from '../../base/hash.ts';
import type { LogBounds } from '../../kubelet/runtime/container-log.ts';
import type { CriRuntime } from '../../kubelet/runtime/cri/cri-runtime.ts';
import { EmbeddedRuntime } from '../../kubelet/runtime/embedded-runtime.ts';
import { HiddenDirectory } from '../../kubelet/runtime/hidden-directory.ts';
import type { Registries } from '../../kubelet/runtime/images/registries.ts';
import type { CgroupDriver } from '../../kubelet/runtime/isolation/cgroups.ts';
import {
  chooseIsolation,
  isolationForStopping,
  type IsolationChoice,
} from '../../kubelet/runtime/isolation/choose-isolation.ts';
import { isolationLevels } from '../../kubelet/runtime/isolation/isolation.ts';
import { LoopbackNetwork } from '../../kubelet/runtime/loopback-network.ts';
import type { MountOwner } from '../../kubelet/runtime/oci/mount-owner.ts';
import type { Runtime } from '../../kubelet/runtime/runtime.ts';
import type { PodNetwork } from '../../kubelet/runtime/pod-network.ts';
import { DiskError, ProcessError } from '../../platform/errors.ts';
import { isProcessAlive } from '../../platform/os/process/process-stat.ts';
import type { Platform } from '../../platform/platform.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { isInstalled, requireSuccess, runCommand } from '../namespaces/commands.ts';
import { nodejsAnnotation, packageVersion } from '../program.ts';
import { hostImagePaths } from './host-image-paths.ts';
import { checkOciRuntime } from './oci-check.ts';
import type { RuntimeName } from './runtime-name.ts';
import { UserError } from '../../base/user-error.ts';
import { localHostVariable, mountOwnerVariable } from '../data-directory.ts';
import { passedProbesIn } from './passed-probes.ts';
import { sharedStoresOf } from '../images/cluster-link.ts';
import { openImages } from '../images/open-images.ts';

export interface NodeRuntime {
  readonly runtime: Runtime;
  readonly cgroupDriver: CgroupDriver | undefined;
  /** Labels and annotations that describe the runtime on the Node. */
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

/**
 * Describes a containerd node. Seccomp is assumed: containerd reports its absence only when creating a
 * container.
 */
export function containerdNode(runtime: CriRuntime): NodeRuntime {
  const description = 'containers are isolated by containerd';
  return {
    runtime,
    cgroupDriver: runtime.cgroupDriver,
    labels: { 'drydock.dev/isolation': 'containerd', 'drydock.dev/seccomp': 'true' },
    annotations: { 'drydock.dev/isolation': description, [nodejsAnnotation]: process.execPath },
  };
}

/**
 * Returns the PATH on which the runtime finds the host's programs. It adds the directories of `pivot_root`, which
 * Debian leaves out of a non-root user's PATH.
 */
export function hostToolPath(): string {
  return [process.env['PATH'] ?? '', '/usr/sbin', '/sbin'].join(delimiter);
}

/** Where the release archive has its OCI runtime, relative to its Node.js. */
export const bundledRuntime = join(dirname(process.execPath), '../libexec/runc');

export function hasOciRuntime(): boolean {
  return ['runc', 'crun', bundledRuntime].some(isInstalled);
}

/** Probes the host for the isolation of the embedded runtime. Rejects with a ProcessError. */
export async function chooseNodeIsolation(
  platform: Platform,
  {
    directory,
    choice,
    onlyStops,
    cpuQuotaMicrosMax,
  }: {
    readonly directory: string;
    readonly choice: RuntimeName;
    readonly onlyStops?: boolean;
    readonly cpuQuotaMicrosMax?: number | undefined;
  },
): Promise<IsolationChoice> {
  const owner = process.env[mountOwnerVariable];
  const level = isolationLevels.find((each) => each === choice);
  return await (onlyStops === true ? isolationForStopping : chooseIsolation)(platform, {
    directory: join(directory, 'isolation'),
    probeDirectory: await probeDirectoryOf(platform, directory),
    passedProbes: localHostVariable in process.env ? passedProbesIn(directory) : undefined,
    toolPath: hostToolPath(),
    bundledRuntime,
    cpuQuotaMicrosMax,
    mountOwner: owner === undefined ? undefined : (JSON.parse(owner) as MountOwner),
    ...hostImagePaths(directory),
    ...(level !== undefined && { level }),
  });
}

/** The space that the probe container needs, with a margin for pods that keep writing. */
const probeSpace = { bytes: 256 * 1024 * 1024, files: 2000 };

/** On a nearly full disk the probe runs in memory, because the agent must start in order to free the disk. */
async function probeDirectoryOf({ files }: Platform, directory: string): Promise<string | undefined> {
  if (process.getuid?.() !== 0 || (await files.describe(directory)) === undefined) return undefined;
  const { freeBytes, totalFiles, freeFiles } = await files.space(directory);
  const hasRoom = freeBytes >= probeSpace.bytes && (totalFiles === 0 || freeFiles >= probeSpace.files);
  return hasRoom ? undefined : `/run/drydock/probe-${fnv1a64(directory).toString(16)}`;
}

/** Opens the embedded runtime in an agent's data directory. */
export async function openNodeRuntime(
  platform: Platform,
  options: {
    readonly directory: string;
    readonly podCidr: string;
    readonly choice: RuntimeName;
    /** Skips the probes of the host, for a caller that starts no containers. */
    readonly onlyStops?: boolean;
    /** The result of `chooseNodeIsolation`, if the caller has started that already. */
    readonly isolation?: Promise<IsolationChoice> | undefined;
    readonly registries?: Registries | undefined;
    readonly logBounds?: LogBounds | undefined;
    /** The pod network. Defaults to a loopback network. */
    readonly network?: PodNetwork | undefined;
    readonly exposedPods?: 'confine' | 'stop' | undefined;
    /** The host's /var/log, if container logs belong there. */
    readonly logRoot?: string | undefined;
  },
): Promise<NodeRuntime> {
  const { directory, podCidr, logRoot } = options;
  // Make the Node.js binary that runs drydock available to pods, wherever it is installed.
  const programPath = [dirname(process.execPath), hostToolPath()].join(delimiter);
  try {
    const { isolation, rejections, problems } = await (options.isolation ??
      chooseNodeIsolation(platform, options));
    const network =
      options.network ?? (await LoopbackNetwork.open(platform.disk, join(directory, 'addresses'), podCidr));
    if (rejections.length > 0)
      platform.logger.info('stronger isolation is unavailable on this host', {
        reasons: rejections.join('; '),
      });
    for (const [feature, problem] of Object.entries(problems)) {
      // An agent without the machine's root is expected to have no limits, and its node reports that.
      const severity = feature === 'limits' && isolation.expectsCgroups !== true ? 'info' : 'warn';
      platform.logger[severity]('container runtime feature is unavailable', { feature, problem });
    }
    const [store] = sharedStoresOf(directory);
    const needsStore = store === undefined || isolation.supportsImages;
    if (!needsStore && options.onlyStops !== true) await coverStore(store);
    const images = needsStore
      ? await openImages(platform, directory, programPath, options.registries)
      : undefined;
    return {
      runtime: await EmbeddedRuntime.open(platform, {
        version: packageVersion(),
        directory,
        network,
        exposedPods: options.exposedPods,
        isolation,
        ...(images !== undefined && { images }),
        hidden: store !== undefined && needsStore ? new HiddenDirectory(platform, store) : undefined,
        programPath,
        logRoot,
        logBounds: options.logBounds,
      }),
      cgroupDriver: isolation.expectsCgroups === true ? 'cgroupfs' : undefined,
      labels: {
        'drydock.dev/isolation': isolation.level,
        'drydock.dev/seccomp': String(isolation.supportsSeccomp),
      },
      annotations: { 'drydock.dev/isolation': isolation.description, [nodejsAnnotation]: process.execPath },
    };
  } catch (error) {
    throw error instanceof ProcessError ? new UserError(error.message, { cause: error }) : error;
  }
}

/** Hides the shared image store on a node in namespaces whose pods are plain processes, and so see all its files. */
async function coverStore(store: string): Promise<void> {
  if (!(localHostVariable in process.env)) return;
  const command = ['mount', '-n', '-t', 'tmpfs', '-o', 'ro', 'tmpfs', store];
  requireSuccess(`hide the image store ${store} from pods`, await runCommand(command));
}

/** Names the agent's process and its isolation, for `drydock check`, whose own PATH may lead to another runtime. */
const isolationReport = 'isolation/report';

/** Records the OCI runtime of an agent that is starting, and warns if it is vulnerable. */
export function reportIsolation({ logger }: Platform, directory: string, { annotations }: NodeRuntime): void {
  const description = annotations['drydock.dev/isolation'] ?? '';
  const finding = checkOciRuntime(description);
  if (finding === undefined) return;
  const { found, remedy } = finding;
  if (remedy !== undefined) logger.warn('the OCI runtime is vulnerable', { problem: found, remedy });
  try {
    writeFileAtomically(join(directory, isolationReport), `${process.pid}\n${description}\n`);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    logger.warn('failed to record the OCI runtime', { problem: error.message });
  }
}

/** Describes the isolation of the agent in `directory`, if that agent is running and uses an OCI runtime. */
export function readRunningIsolation(directory: string): string | undefined {
  const [pid, description] = readTextIfExists(join(directory, isolationReport))?.split('\n') ?? [];
  return Number(pid) > 0 && isProcessAlive(Number(pid), '') ? description : undefined;
}
