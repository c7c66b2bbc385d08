import type { Container, PodSpec } from '../../api/types/pod.ts';
import type { ContainerUser, SeLinuxOptions } from '../../api/types/pod.ts';
import { compareStrings } from '../../base/order.ts';
import type { Address } from '../../platform/network.ts';
import type { ChildProcess, ProcessSpec, ListenerOwner } from '../../platform/processes.ts';
import type { RuntimeFeatures } from './features.ts';

/**
 * The kubelet's interface to a container runtime. It follows CRI's RuntimeService and part of its
 * ImageService, so that pod workers treat the embedded runtime and a CRI runtime alike.
 *
 * Every method may reject with a RuntimeError or a DiskError. The runtime chooses all IDs.
 */
export interface Runtime {
  version(): Promise<RuntimeVersion>;
  /** Reports whether the runtime accepts `ContainerConfig.cdiDevices`. If not, the kubelet reads the CDI specs. */
  resolvesCdi?(): Promise<boolean>;

  /**
   * Creates the pod's sandbox, with its directory and address. A second call for the same UID returns the
   * same ID.
   */
  runPodSandbox(config: PodSandboxConfig): Promise<string>;
  /** Kills the sandbox's containers and releases its address. Idempotent. */
  stopPodSandbox(sandboxId: string): Promise<void>;
  /** Stops the sandbox and removes it with all its containers and logs. Idempotent. */
  removePodSandbox(sandboxId: string): Promise<void>;
  /** Returns all sandboxes, sorted by ID. */
  listPodSandbox(): Promise<readonly PodSandbox[]>;
  /** Returns the path of the sandbox's network namespace, or undefined if it has none or does not exist. */
  networkPath(sandboxId: string): Promise<string | undefined>;
  /**
   * Reports whether it is the container's pod that listens on `address`. It returns undefined, or is absent, unless that
   * is the address of a pod which shares the host's ports without `hostNetwork`.
   */
  findListenerOwner?(containerId: string, address: Address): Promise<ListenerOwner | undefined>;

  /**
   * Returns the reference of an image, pulling it if it is not present. Rejects with 'ImagePull' on failure.
   */
  pullImage(image: string, options?: PullOptions): Promise<string>;
  /** Returns the images that use disk space on this node, sorted by ID. */
  listImages(): Promise<readonly RuntimeImage[]>;
  /** Removes an image by ID, tag or digest. Idempotent. */
  removeImage(image: string): Promise<void>;
  /** Returns the location and size of the image store, or undefined if there is none. */
  imageFsInfo(): Promise<ImageFilesystem | undefined>;
  /** Rejects with 'InvalidArgument' if no volume may use or create this path of the node. Absent if all may. */
  readonly checkHostPath?: ((path: string) => Promise<void>) | undefined;
  /**
   * Creates a container. Rejects with 'Unsupported' and names the setting if the runtime cannot provide part
   * of `config`.
   */
  createContainer(sandboxId: string, config: ContainerConfig): Promise<string>;
  /**
   * Changes the limits of a created or running container. Omitted limits are unchanged. Rejects with
   * 'NotFound' if the container has exited, and with 'Unsupported' if the runtime does not enforce limits.
   */
  updateContainerResources(containerId: string, resources: ContainerResources): Promise<void>;
  /**
   * Starts a created container. Rejects with 'StartFailed' if its process cannot start, and the container is
   * then Exited.
   */
  startContainer(containerId: string): Promise<void>;
  /**
   * Sends the stop signal, then SIGKILL after `timeoutMillis` (immediately for 0). Resolves when the
   * container has exited. A later call may shorten the timeout but never extends it.
   */
  stopContainer(containerId: string, timeoutMillis: number): Promise<void>;
  /** Removes an exited container and its log. Idempotent. Rejects with 'InvalidArgument' if it is running. */
  removeContainer(containerId: string): Promise<void>;
  /** Returns the containers of one sandbox or of all, sorted by sandbox, name and attempt. */
  listContainers(sandboxId?: string): Promise<readonly RuntimeContainer[]>;
  /** Returns one container. Rejects with 'NotFound' if it does not exist. */
  containerStatus(containerId: string): Promise<RuntimeContainer>;
  /**
   * Streams the container's output from its log, until the end or until `signal` aborts. Rejects with
   * 'NotFound' if the container does not exist.
   */
  containerLogs(containerId: string, options: LogOptions, signal: AbortSignal): AsyncIterable<Uint8Array>;
  /** Returns the resource usage of running containers, in no particular order. */
  containerStats(): Promise<readonly ContainerStats[]>;

  /**
   * Runs a command in a container. Rejects with 'NotFound' if the container is not running. If the command
   * cannot start, either this call or `exited` rejects with 'StartFailed', because some runtimes find out
   * only later.
   */
  exec(containerId: string, options: ExecOptions): Promise<ContainerProcess>;
  /**
   * Attaches to a container's main process: to its output from now on, and to its stdin if
   * `ContainerConfig.input` is set. Rejects with 'NotFound' if the container is not running. `exited`
   * resolves when the process exits, and `signal` only detaches.
   */
  attach(containerId: string, options: AttachOptions): Promise<ContainerProcess>;

  /**
   * Calls `changed` with the UID of each pod whose containers change state. Returns a function that
   * unsubscribes.
   */
  subscribe(changed: (podUid: string) => void): () => void;
  /** Called when the agent exits. Stops only the containers that cannot run without the agent. */
  shutdown(): Promise<void>;
}

export interface RuntimeVersion {
  readonly runtimeName: string;
  readonly runtimeVersion: string;
  /**
   * Parts of ContainerConfig that the runtime accepts but does not enforce: limits, which nearly every pod
   * sets, and the security settings that only add privileges. The runtime rejects all other unsupported settings.
   */
  readonly unenforced?: readonly ('resources' | 'security')[];
  readonly features?: RuntimeFeatures | undefined;
}

export interface RuntimeImage {
  /** The digest of the image's config, `sha256:…`. */
  readonly id: string;
  readonly tags: readonly string[];
  /** References by manifest digest, `NAME@sha256:…`. */
  readonly digests: readonly string[];
  readonly sizeBytes: number;
  /** The runtime itself needs the image, so it must not be removed. */
  readonly pinned: boolean;
}

export interface ImageFilesystem {
  /** A directory on the file system that holds the images. */
  readonly path: string;
  readonly usedBytes: number;
}

export interface PullOptions {
  /** Contact the registry even if the image is present. */
  readonly always?: boolean;
  /** Never contact a registry, and reject if the image is not present. */
  readonly never?: boolean;
  /** The pod's credentials. */
  readonly keyring?: Keyring;
  /** Called before the image is requested from its registry. */
  readonly pulling?: () => Promise<void> | void;
  /** Ends the pull, which then rejects with 'ImagePull'. Other pulls of the image continue. Use one per pull. */
  readonly signal?: AbortSignal;
}

/** Returns the credentials to try for a repository, in order. `registry` is a host with an optional port. */
export type Keyring = (registry: string, repository: string) => readonly RegistryCredentials[];

/** Credentials for a private registry. */
export interface RegistryCredentials {
  readonly username?: string;
  readonly password?: string;
  /** An OAuth 2 refresh token to use instead of the username and password. */
  readonly identityToken?: string;
  /** A bearer token to use instead of the username and password. */
  readonly registryToken?: string;
}

/** The number of UIDs and of GIDs in a pod's user namespace. */
export const idsPerPod = 65_536;

export interface PodSandboxConfig {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The pod's hostname. Defaults to its name. */
  readonly hostname?: string;
  /** The namespaces that the pod shares with the host. A host-network pod has the node's address. */
  readonly host?: { readonly network?: boolean; readonly pid?: boolean; readonly ipc?: boolean };
  /** Whether the pod's containers share one PID namespace. */
  readonly sharesProcesses?: boolean;
  /** Set only together with `sharesProcesses`. */
  readonly hasPrivilegedContainer?: boolean;
  /** If set, the pod has a user namespace, whose root has this UID and GID on the host. */
  readonly firstHostId?: number;
  readonly seLinuxOptions?: SeLinuxOptions;
  /** The handler of the pod's RuntimeClass. A runtime rejects one that it does not have. */
  readonly runtimeHandler?: string;
  /** The content of the pod's resolv.conf. Defaults to the host's. */
  readonly dns?: {
    readonly servers: readonly string[];
    readonly searches: readonly string[];
    readonly options: readonly string[];
  };
  readonly hostPorts?: readonly HostPort[];
  /** The pod's cgroup, such as `/kubepods/burstable/podUID`. */
  readonly cgroupParent?: string;
  /**
   * Kernel parameters to set in the pod's network and IPC namespaces, by dotted name
   * (`net.ipv4.tcp_syncookies`). The kubelet passes only names that are safe or allowed, and none for a
   * namespace shared with the host. The values are untrusted text. They override the runtime's defaults. A
   * runtime that cannot set one rejects the sandbox or its containers with 'Unsupported'.
   */
  readonly sysctls?: Readonly<Record<string, string>>;
  /** What the pod was granted when the sandbox was created. The runtime only stores it. */
  readonly grant?: ResourceGrant;
}

/** The resources of a pod's containers, by name, and those of the pod as a whole. */
export interface ResourceGrant {
  readonly containers: Readonly<Record<string, NonNullable<Container['resources']>>>;
  readonly pod?: NonNullable<PodSpec['resources']>;
}

/** A port on the node that is forwarded to the pod. */
export interface HostPort {
  readonly protocol: 'TCP' | 'UDP' | 'SCTP';
  readonly hostIP?: string;
  readonly hostPort: number;
  readonly containerPort: number;
}

export interface PodSandbox {
  readonly id: string;
  readonly config: PodSandboxConfig;
  /** A stopped sandbox is NotReady and has released its address. */
  readonly state: 'Ready' | 'NotReady';
  /** Empty if the sandbox never had an address. */
  readonly ip: string;
  readonly createdAtMillis: number;
}

export interface ContainerConfig {
  readonly name: string;
  /** 0 for the first start, incremented on each restart. */
  readonly attempt: number;
  readonly image: string;
  /** Overrides the image's entrypoint, unless empty. */
  readonly command: readonly string[];
  /** Overrides the image's arguments. If empty, those apply unless `command` is set. */
  readonly args?: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory?: string;
  /**
   * The signal for a graceful stop, such as `SIGQUIT` or `SIGRTMIN+3`. Defaults to the image's, then to
   * SIGTERM.
   */
  readonly stopSignal?: string;
  /**
   * Keeps stdin open for attached clients, either until the first one detaches or always. By default, stdin
   * is empty.
   */
  readonly input?: 'once' | 'always';
  /** Whether the main process gets a TTY. */
  readonly terminal?: boolean;
  readonly mounts?: readonly Mount[];
  readonly devices?: readonly Device[];
  /** Qualified names such as `example.com/gpu=0`. */
  readonly cdiDevices?: readonly string[];
  /** A device plugin's data for the OCI or CRI runtime. */
  readonly annotations?: Readonly<Record<string, string>>;
  readonly hooks?: readonly OciHook[];
  readonly resources?: ContainerResources;
  readonly security?: ContainerSecurity;
  /** The ID of a running container of the pod, whose PID namespace this one joins. */
  readonly targetId?: string;
}

/** A device of the host that the container may open. */
export interface Device {
  readonly hostPath: string;
  /** An absolute path in the container. */
  readonly containerPath: string;
  /** The access that the devices controller grants: some of `r`, `w` and `m` (mknod). */
  readonly permissions: string;
  /** Attributes that replace those of the host's node. With a type and numbers, that node need not exist. */
  readonly overrides?: Partial<DeviceNode>;
  /** At the level `oci`, the node belongs to the container's user and group, if those are numbers other than 0. */
  readonly isOwnedByUser?: boolean;
}

export interface DeviceNode {
  /** `b` or `c`. */
  readonly type: string;
  readonly major: number;
  readonly minor: number;
  readonly fileMode: number;
  readonly uid: number;
  readonly gid: number;
}

/** A program that the OCI runtime runs at a stage of the container's lifecycle, such as `createContainer`. */
export interface OciHook {
  readonly stage: string;
  readonly path: string;
  readonly args: readonly string[];
  readonly env: readonly string[];
  /** In seconds. */
  readonly timeout: number;
}

/** A host file or directory to mount into the container. */
export interface Mount {
  /** An absolute path that exists. Empty if `image` is set, as in CRI. */
  readonly hostPath: string;
  /** Mounts the content of an image instead of a host path. Such a mount is always read-only. */
  readonly image?: MountImage;
  /** An absolute path in the container. */
  readonly containerPath: string;
  readonly readOnly: boolean;
  /** Makes the mounts below the path read-only too. */
  readonly recursiveReadOnly?: boolean;
  /** Further mount options, such as `nosuid`. */
  readonly flags?: readonly string[];
  /**
   * Whether later mounts below the path propagate from the host to the container (rslave) or in both
   * directions (rshared). By default they do not propagate (rprivate).
   */
  readonly propagation?: 'HostToContainer' | 'Bidirectional';
  /**
   * A runtime that cannot mount passes the host path in an environment variable of this name instead. If
   * unset, such a runtime rejects the container.
   */
  readonly fallbackVariable?: string;
  /** `DEVICE:INODE` of a subPath that an agent without root cannot pin. The start fails if another file is mounted. */
  readonly identity?: string;
}

/** The source of an image volume. */
export interface MountImage {
  /** The reference that `pullImage` returned. */
  readonly imageRef: string;
  /**
   * A directory of the image to mount instead of its root: a relative path without `..`. The runtime resolves
   * symbolic links within the image, and rejects the container with 'InvalidArgument' if the path is missing.
   */
  readonly subPath?: string;
}

/** The container's cgroup settings. An omitted resource is not limited. */
export interface ContainerResources {
  /** The CPU weight relative to other containers: 1024 per requested core, and at least 2. */
  readonly cpuShares?: number;
  /** The CPU time allowed per 100 ms period. */
  readonly cpuQuotaMicros?: number;
  readonly memoryLimitBytes?: number;
  readonly oomScoreAdjust?: number;
}

/** The container's securityContext, merged over its pod's. */
export interface ContainerSecurity {
  readonly privileged?: boolean;
  /** A UID, or a name in the image's /etc/passwd. Defaults to the image's user. */
  readonly user?: number | string;
  readonly group?: number;
  readonly supplementalGroups?: readonly number[];
  readonly readOnlyRoot?: boolean;
  readonly noNewPrivileges?: boolean;
  /** Capability names without the `CAP_` prefix, or `ALL`. */
  readonly addCapabilities?: readonly string[];
  readonly dropCapabilities?: readonly string[];
  /** Rejects the container if its user resolves to root. */
  readonly mustNotBeRoot?: boolean;
  /** `RuntimeDefault` or `Localhost/PROFILE`. By default, system calls are not filtered. */
  readonly seccompProfile?: string;
  /** Leaves out the groups that the image's /etc/group lists for the user. */
  readonly hasStrictGroups?: boolean;
  /** Leaves all of /proc and /sys visible, and /proc writable. */
  readonly hasUnmaskedProc?: boolean;
  /** Replaces the runtime's default profile. Without `localhostProfile`, the container is unconfined. */
  readonly appArmorProfile?: { readonly localhostProfile?: string };
  readonly seLinuxOptions?: SeLinuxOptions;
}

export interface RuntimeContainer {
  readonly id: string;
  readonly sandboxId: string;
  readonly name: string;
  readonly attempt: number;
  readonly image: string;
  readonly imageRef: string;
  readonly state: 'Created' | 'Running' | 'Exited';
  /** The creation time. It and the following times are on the wall clock. */
  readonly createdAtMillis: number;
  readonly startedAtMillis?: number;
  readonly finishedAtMillis?: number;
  /** Present when Exited. */
  readonly exitCode?: number;
  /** Present when Exited: for example Completed, Error, OOMKilled, StartError or ContainerStatusUnknown. */
  readonly reason?: string;
  readonly message?: string;
  /** Absent unless the runtime has the feature `supplementalGroupsPolicy`. */
  readonly user?: ContainerUser | undefined;
}

/** Compares containers in the order of `listContainers`. */
export function compareContainers(a: RuntimeContainer, b: RuntimeContainer): number {
  return compareStrings(a.sandboxId, b.sandboxId) || compareStrings(a.name, b.name) || a.attempt - b.attempt;
}

export interface ContainerStats {
  readonly containerId: string;
  /** Cumulative CPU time since the container started. */
  readonly cpuUsageNanos: number;
  /** Memory in use that cannot be reclaimed. */
  readonly workingSetBytes: number;
  /** Details of the memory in use. Absent if not measured. */
  readonly memory?: { readonly usageBytes: number; readonly rssBytes: number; readonly cacheBytes?: number };
  /** The enforcement of the CPU limit. Absent if not measured, or if no period of a limit has elapsed. */
  readonly throttling?: {
    readonly periods: number;
    readonly throttledPeriods: number;
    readonly throttledNanos: number;
  };
  /** The number of processes and threads. Absent if not measured. */
  readonly processCount?: number;
  /** Disk usage of the container's writable layer. It may be a few seconds old. Absent if not measured. */
  readonly writableLayer?: FilesystemUsage;
  /** Disk usage of the container's log, including rotated files. Absent if not measured. */
  readonly logs?: FilesystemUsage;
  /** The wall-clock time of the measurement. */
  readonly atMillis: number;
}

export interface FilesystemUsage {
  readonly usedBytes: number;
  readonly inodesUsed?: number;
}

export interface LogOptions {
  /** Keep streaming until the container exits. */
  readonly follow: boolean;
  /** Return only this many lines from the end. */
  readonly tailLines?: number;
  /** Return only lines written at or after this wall-clock time. */
  readonly sinceMillis?: number;
  /** Prefix each line with its timestamp. */
  readonly timestamps: boolean;
  readonly limitBytes?: number;
}

export interface ExecOptions extends Required<Pick<ProcessSpec, 'output' | 'interactive'>> {
  readonly command: readonly [string, ...string[]];
  /** Whether to allocate a TTY. */
  readonly terminal: boolean;
}

export interface AttachOptions extends Pick<ExecOptions, 'output' | 'interactive'> {
  /** Must match `ContainerConfig.terminal`. */
  readonly terminal: boolean;
  /** Whether the client sends input. */
  readonly input: boolean;
}

/**
 * A process reached through `exec` or `attach`. If the runtime cannot deliver signals, `signal` only
 * disconnects and the process may keep running.
 */
export interface ContainerProcess extends Pick<ChildProcess, 'exited' | 'pipes' | 'signal'> {
  /** Resizes the process's terminal, if it has one. */
  resize(size: TerminalSize): void;
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

export type RuntimeErrorCode =
  | 'NotFound'
  | 'InvalidArgument'
  | 'ImagePull'
  | 'StartFailed'
  | 'NoAddress'
  | 'Unsupported'
  /** The runtime did not respond or failed internally. The call can be retried. */
  | 'Unavailable';

export class RuntimeError extends Error {
  override readonly name = 'RuntimeError';
  readonly code: RuntimeErrorCode;

  constructor(code: RuntimeErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
