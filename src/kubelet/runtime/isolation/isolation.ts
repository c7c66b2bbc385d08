/**
 * Isolation determines how the embedded runtime separates a container from the host and from other
 * containers. The agent probes for the strongest level that the host supports, and publishes it on the Node.
 *
 * - `oci` requires root, and runc or crun. It provides what `namespaces` does, and also the devices controller,
 *   shared PID namespaces and RuntimeClasses.
 * - `namespaces` requires root. It provides a private file system, PIDs and hostname, images, cgroup limits,
 *   users and capabilities.
 * - `user-namespaces` requires unprivileged user namespaces. It provides a private file system, PIDs and
 *   hostname, and images, but no limits and no other users.
 * - `process` has no requirements. It provides only a directory, an address and a log.
 *
 * The root of a user namespace is sufficient for the first two levels. Containers then have the IDs of that
 * namespace, and limits only if cgroups are delegated to it.
 *
 * Invariants:
 * - I1: A feature that a level lacks is either rejected by name (mounts, images, users, seccomp) or published
 *   on the Node (limits). It is never ignored silently.
 * - I2: A container's environment and image take effect only after the host's privileges have been dropped.
 */

import type { ChildProcess, DetachedProcess, LaunchSpec } from '../../../platform/processes.ts';
import type { OciContainer } from '../oci/oci-program.ts';
import type {
  ContainerConfig,
  ContainerResources,
  ContainerStats,
  ExecOptions,
  PodSandboxConfig,
  RuntimeVersion,
} from '../runtime.ts';
import type { SeccompFilter } from '../seccomp/loader.ts';

export const isolationLevels = ['oci', 'namespaces', 'user-namespaces', 'process'] as const;
export type IsolationLevel = (typeof isolationLevels)[number];

export function requiresRoot(level: IsolationLevel): boolean {
  return level === 'oci' || level === 'namespaces';
}

export interface Isolation {
  readonly level: IsolationLevel;
  /** One sentence for users that describes what this level provides and lacks. */
  readonly description: string;
  readonly unenforced: NonNullable<RuntimeVersion['unenforced']>;
  readonly features?: RuntimeVersion['features'];
  /** Whether containers are in cgroups of their own, or should be because the agent is the machine's root. */
  readonly expectsCgroups?: boolean;
  /** Whether seccomp filters are supported. */
  readonly supportsSeccomp: boolean;
  /** Whether containers can have their own root file system. */
  readonly supportsImages: boolean;
  /**
   * Describes the features in `config` that this level cannot provide. Rejects if the configuration is
   * invalid.
   */
  unsupportedFeatures(config: ContainerConfig, pod: PodSandboxConfig): Promise<readonly string[]>;
  /**
   * Prepares the container and returns how to launch it. With a terminal, the process runs under script(1).
   */
  prepare(container: ContainerPlan): Promise<PreparedContainer>;
  /** Returns the likely cause of a container's failure, given the end of its log. Absent if the level knows none. */
  readonly explainFailure?: ((log: string) => string | undefined) | undefined;
  /** Creates the user namespace of a pod with `firstHostId`. Returns the path of a network namespace that it owns. */
  createUserNamespace?(pod: PodSandboxConfig): Promise<string>;
  /** Removes the user namespaces of all other pods. A crash can leave one whose sandbox was not yet persisted. */
  pruneUserNamespaces?(kept: readonly PodSandboxConfig[]): Promise<void>;
  /** Starts another process in a running container. */
  exec(container: ContainerHandle, program: DetachedProcess, options: ExecOptions): Promise<ChildProcess>;
  /** Signals the container. `stop` sends its graceful stop signal, and `kill` sends SIGKILL. */
  signal(container: ContainerHandle, program: DetachedProcess, action: 'stop' | 'kill'): Promise<void>;
  stats(
    containers: ReadonlyMap<string, { readonly handle: ContainerHandle; readonly program: DetachedProcess }>,
  ): Promise<readonly Omit<ContainerStats, 'atMillis'>[]>;
  update(container: ContainerHandle, resources: ContainerResources): Promise<void>;
  /** Cleans up after a container has exited, and reports whether it was OOM-killed. */
  finish(container: ContainerHandle): Promise<{ readonly isOutOfMemory: boolean }>;
  /** Removes the resources that the pod's containers shared. */
  removePod(config: PodSandboxConfig): Promise<void>;
}

/** Everything that determines a container's environment. */
export interface ContainerPlan {
  readonly id: string;
  readonly pod: PodSandboxConfig;
  /** The pod's network namespace, or undefined for the host's. */
  readonly networkPath: string | undefined;
  /** The image's layer directories, top layer first. Undefined to use the host's file system. */
  readonly layers: readonly string[] | undefined;
  /** The paths that the image declares with `VOLUME`. Only the level `oci` mounts them. */
  readonly declaredVolumes?: readonly string[];
  /** Image volumes. `config.mounts` does not contain them. */
  readonly imageMounts?: readonly ImageMount[];
  readonly command: readonly [string, ...string[]];
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  /** A directory private to the container, which exists until its exit is persisted. */
  readonly runDirectory: string;
  /** A directory that the pod's containers of image "host" share, at the same path as on the host. */
  readonly workDirectory: string;
  readonly stopSignal: string;
  /** `user` or `user:group`, as numbers or names. Empty means root. */
  readonly user: string;
  /** The pod's IP. */
  readonly ip: string;
  readonly config: ContainerConfig;
  /** The container of `config.targetId`. */
  readonly target?: { readonly handle: ContainerHandle; readonly program: DetachedProcess };
}

/** A read-only volume with the content of an image. */
export interface ImageMount {
  readonly containerPath: string;
  /** Layer directories, the top one first. The list may be empty. */
  readonly layers: readonly string[];
  /**
   * A relative path of a directory in the merged layers, without symbolic links or `..`. Empty for the root.
   */
  readonly subPath: string;
}

export interface PreparedContainer {
  readonly launch: Omit<LaunchSpec, 'directory'>;
  readonly handle: ContainerHandle;
}

/**
 * The state needed to exec into, signal and clean up a running container. It is persisted in state.json, so
 * the property names must not change.
 */
export interface ContainerHandle {
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  readonly stopSignal: string;
  /** The name of the container's cgroup, if it has one. */
  readonly cgroup?: string;
  /** `ContainerSpec.rootSource`, if neither a cgroup nor a PID namespace contains only the container's processes. */
  readonly rootSource?: string;
  /** Present if an OCI runtime started the container. Its privileges are then in its bundle. */
  readonly oci?: OciContainer;
  /** `PodSandboxConfig.firstHostId` of the container's pod. */
  readonly firstHostId?: number | undefined;
  /** The capability bounding set, in the syntax of setpriv. */
  readonly boundingSet?: string;
  readonly noNewPrivileges?: boolean;
  readonly filter?: SeccompFilter;
  /** The run directory of the container (`ContainerPlan.runDirectory`), with symbolic links resolved. */
  readonly runFolder?: string;
  /** The path of the tools in a container that scripts started. Without it, 0.7.0 restarts the pod after a downgrade. */
  readonly toolsPath?: string;
  readonly input?: ContainerConfig['input'];
  /** Whether the main process has a terminal, and so runs under script(1). */
  readonly terminal?: boolean;
}
