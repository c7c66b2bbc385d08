import { compareStrings } from '../../base/order.ts';
import type { ChildProcess, ProcessSpec } from '../../platform/processes.ts';

/**
 * The container runtime as the kubelet sees it, in the verbs of CRI (RuntimeService and what is needed
 * of ImageService), so that an embedded runtime and a CRI socket are the same to a pod worker.
 *
 * Every method may reject with a RuntimeError or a DiskError. Ids are chosen by the runtime.
 */
export interface Runtime {
  version(): Promise<RuntimeVersion>;

  /** Makes the pod's place (folder, address). A second call for the same uid returns the same id. */
  runPodSandbox(config: PodSandboxConfig): Promise<string>;
  /** Kills what runs in it and frees its address. Idempotent. */
  stopPodSandbox(sandboxId: string): Promise<void>;
  /** Stops it and forgets it with all its containers and logs. Idempotent. */
  removePodSandbox(sandboxId: string): Promise<void>;
  /** In order of id. */
  listPodSandbox(): Promise<readonly PodSandbox[]>;
  /** The file by which a sandbox's network namespace is entered; undefined where there is none, or no such sandbox. */
  networkPath(sandboxId: string): Promise<string | undefined>;

  /**
   * Makes an image ready and returns its reference: that which is here already, or else the registry's. Rejects with 'ImagePull' when it
   * cannot.
   */
  pullImage(image: string, options?: PullOptions): Promise<string>;
  /** Those that take room on this node, in order of id. */
  listImages(): Promise<readonly RuntimeImage[]>;
  /** By id, tag or digest. Idempotent. */
  removeImage(image: string): Promise<void>;
  /** Where the images are, and what they take; undefined where they take nothing. */
  imageFsInfo(): Promise<ImageFilesystem | undefined>;
  /** Rejects with 'Unsupported', naming the part of `config`, when it cannot give the container what that asks for. */
  createContainer(sandboxId: string, config: ContainerConfig): Promise<string>;
  /**
   * Changes the limits of a container that is created or runs; what is not named stays. Rejects with 'NotFound' when it has ended, with
   * 'Unsupported' where nothing is limited.
   */
  updateContainerResources(containerId: string, resources: ContainerResources): Promise<void>;
  /** Rejects with 'StartFailed' when the program cannot be started; the container is then Exited. */
  startContainer(containerId: string): Promise<void>;
  /**
   * Its stop signal, then SIGKILL when `timeoutMillis` have passed; SIGKILL at once for 0. Resolves when it has
   * ended. A later call may shorten the wait, never lengthen it.
   */
  stopContainer(containerId: string, timeoutMillis: number): Promise<void>;
  /** Forgets an ended container and its log. Idempotent. Rejects with 'InvalidArgument' while it runs. */
  removeContainer(containerId: string): Promise<void>;
  /** In order of sandbox, name and attempt. */
  listContainers(): Promise<readonly RuntimeContainer[]>;
  /** Rejects with 'NotFound'. */
  containerStatus(containerId: string): Promise<RuntimeContainer>;
  /** The log's lines as the container wrote them. Rejects with 'NotFound'. Ends when `signal` aborts. */
  containerLogs(containerId: string, options: LogOptions, signal: AbortSignal): AsyncIterable<Uint8Array>;
  /** What running containers use, in no order. */
  containerStats(): Promise<readonly ContainerStats[]>;

  /**
   * Runs another program where a running container is. Rejects with 'NotFound' when it does not run. When the program cannot be
   * started, either this or its `exited` rejects with 'StartFailed': not every runtime knows at once.
   */
  exec(containerId: string, options: ExecOptions): Promise<ContainerProcess>;
  /**
   * Talks to a running container's own program: what it writes from now on, and its input if `ContainerConfig.input` says that it has one.
   * Rejects with 'NotFound' when it does not run. `exited` resolves when it has ended; `signal` only leaves it.
   */
  attach(containerId: string, options: AttachOptions): Promise<ContainerProcess>;

  /** Told the uid of the pod whose containers changed state. Returns the way to stop listening. */
  subscribe(changed: (podUid: string) => void): () => void;
  /** The agent ends: stops the containers that cannot go on without it, and no others. */
  shutdown(): Promise<void>;
}

export interface RuntimeVersion {
  readonly runtimeName: string;
  readonly runtimeVersion: string;
  /**
   * Parts of a container's config that are taken and not kept, because nearly every pod has them and most can do without: the node
   * says so. Whatever else a runtime cannot do it refuses.
   */
  readonly withholds?: readonly ('resources' | 'security')[];
}

export interface RuntimeImage {
  /** `sha256:…` of its config. */
  readonly id: string;
  readonly tags: readonly string[];
  /** `NAME@sha256:…` of its manifest. */
  readonly digests: readonly string[];
  readonly sizeBytes: number;
  /** The runtime itself needs it: not for removal. */
  readonly pinned: boolean;
}

export interface ImageFilesystem {
  /** A folder on it. */
  readonly path: string;
  readonly usedBytes: number;
}

export interface PullOptions {
  /** Ask the registry although an image of that name is here. */
  readonly always?: boolean;
  /** Ask no registry: rejects when it is not here. */
  readonly never?: boolean;
  readonly credentials?: RegistryCredentials;
}

/** What a registry asks of who wants an image that is not everybody's. */
export interface RegistryCredentials {
  readonly username?: string;
  readonly password?: string;
  /** Instead of both. */
  readonly registryToken?: string;
}

export interface PodSandboxConfig {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** What the pod calls itself. Default: its name. */
  readonly hostname?: string;
  /** Which of the host's own namespaces it stays in; on the host's network it has the node's address. */
  readonly host?: { readonly network?: boolean; readonly pid?: boolean; readonly ipc?: boolean };
  /** Of its resolv.conf. Default: the host's. */
  readonly dns?: {
    readonly servers: readonly string[];
    readonly searches: readonly string[];
    readonly options: readonly string[];
  };
  readonly hostPorts?: readonly HostPort[];
  /** Where its cgroups are, as `/kubepods/burstable/podUID`. */
  readonly cgroupParent?: string;
  /**
   * Kernel parameters to set in the pod's network and IPC namespaces, by dotted name (`net.ipv4.tcp_syncookies`).
   * The kubelet passes only names from its list of safe sysctls, and none for a namespace shared with the host.
   * The values are untrusted text. They override the runtime's defaults. A runtime that cannot set one rejects
   * the sandbox or its containers with 'Unsupported'.
   */
  readonly sysctls?: Readonly<Record<string, string>>;
}

/** A port of the node that leads to the pod. */
export interface HostPort {
  readonly protocol: 'TCP' | 'UDP' | 'SCTP';
  readonly hostIP?: string;
  readonly hostPort: number;
  readonly containerPort: number;
}

export interface PodSandbox {
  readonly id: string;
  readonly config: PodSandboxConfig;
  /** NotReady once stopped: it has no address any more. */
  readonly state: 'Ready' | 'NotReady';
  /** Empty where it never had one. */
  readonly ip: string;
  readonly createdAtMillis: number;
}

export interface ContainerConfig {
  readonly name: string;
  /** 0 for the first start, one more for each restart. */
  readonly attempt: number;
  readonly image: string;
  /** Instead of the image's own entrypoint; empty: that. */
  readonly command: readonly string[];
  /** Instead of the image's own arguments; empty: those, unless there is a command. */
  readonly args?: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory?: string;
  /** Asks it to end, as `SIGQUIT` or `SIGRTMIN+3`. Default: what the image says, or SIGTERM. */
  readonly stopSignal?: string;
  /** Whether its program reads what those write who `attach`: until the first of them leaves, or always. Default: its input is empty. */
  readonly input?: 'once' | 'always';
  /** Whether its program is before a terminal. */
  readonly terminal?: boolean;
  readonly mounts?: readonly Mount[];
  readonly resources?: ContainerResources;
  readonly security?: ContainerSecurity;
}

/** A file or folder of the host that the container sees at another place. */
export interface Mount {
  /** An absolute path that exists. Empty if `image` is set, as in CRI. */
  readonly hostPath: string;
  /** Mounts the content of an image instead of a host path. Such a mount is always read-only. */
  readonly image?: MountImage;
  /** Absolute. */
  readonly containerPath: string;
  readonly readOnly: boolean;
  /**
   * Whether later mounts below the path propagate from the host to the container (rslave) or in both directions
   * (rshared). By default they do not propagate (rprivate).
   */
  readonly propagation?: 'HostToContainer' | 'Bidirectional';
  /**
   * A runtime that cannot mount tells the container here, in a variable of this name, where the file is. Without a name it refuses
   * the container.
   */
  readonly insteadVariable?: string;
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

/** What the container's cgroup gets; what is not named is not limited. */
export interface ContainerResources {
  /** Relative to other containers: 1024 for each core that was asked for, at least 2. */
  readonly cpuShares?: number;
  /** CPU time within each 100 ms. */
  readonly cpuQuotaMicros?: number;
  readonly memoryLimitBytes?: number;
  readonly oomScoreAdjust?: number;
}

/** The securityContext of the container over that of its pod. */
export interface ContainerSecurity {
  readonly privileged?: boolean;
  /** Number, or a name of the image's /etc/passwd. Default: the image's. */
  readonly user?: number | string;
  readonly group?: number;
  readonly supplementalGroups?: readonly number[];
  readonly readOnlyRoot?: boolean;
  readonly noNewPrivileges?: boolean;
  /** Without `CAP_`; ALL for all. */
  readonly addCapabilities?: readonly string[];
  readonly dropCapabilities?: readonly string[];
  /** Refuse a user that turns out to be root. */
  readonly mustNotBeRoot?: boolean;
  /** Which system calls there are: `RuntimeDefault`, or `Localhost/PROFILE`. Default: all. */
  readonly seccompProfile?: string;
}

export interface RuntimeContainer {
  readonly id: string;
  readonly sandboxId: string;
  readonly name: string;
  readonly attempt: number;
  readonly image: string;
  readonly imageRef: string;
  readonly state: 'Created' | 'Running' | 'Exited';
  /** Wall clock. */
  readonly createdAtMillis: number;
  readonly startedAtMillis?: number;
  readonly finishedAtMillis?: number;
  /** Present when Exited. */
  readonly exitCode?: number;
  /** Present when Exited: Completed, Error, StartError, ContainerStatusUnknown. */
  readonly reason?: string;
  readonly message?: string;
}

/** The order of `listContainers`. */
export function compareContainers(a: RuntimeContainer, b: RuntimeContainer): number {
  return compareStrings(a.sandboxId, b.sandboxId) || compareStrings(a.name, b.name) || a.attempt - b.attempt;
}

export interface ContainerStats {
  readonly containerId: string;
  /** CPU time since it was started. */
  readonly cpuUsageNanos: number;
  /** Memory that cannot be taken from it without harm. */
  readonly workingSetBytes: number;
  /** Its processes with their threads; absent where they are not counted. */
  readonly processCount?: number;
  /** Disk usage of the container's writable layer. It may be a few seconds old. Absent if not measured. */
  readonly writableLayer?: FilesystemUsage;
  /** Disk usage of the container's log, including rotated files. Absent if not measured. */
  readonly logs?: FilesystemUsage;
  /** When this was so, by the wall clock. */
  readonly atMillis: number;
}

export interface FilesystemUsage {
  readonly usedBytes: number;
  readonly inodesUsed?: number;
}

export interface LogOptions {
  /** Wait for more until the container ends. */
  readonly follow: boolean;
  /** Only the last lines. */
  readonly tailLines?: number;
  /** Only lines written at or after this wall clock time. */
  readonly sinceMillis?: number;
  /** Begin each line with its time. */
  readonly timestamps: boolean;
  readonly limitBytes?: number;
}

export interface ExecOptions extends Required<Pick<ProcessSpec, 'output' | 'talks'>> {
  readonly command: readonly [string, ...string[]];
  /** Whether the program shall believe that a person sits before it. */
  readonly terminal: boolean;
}

export interface AttachOptions extends Pick<ExecOptions, 'output' | 'talks'> {
  /** As the container's config says. */
  readonly terminal: boolean;
  /** Whether he who attaches writes, too. */
  readonly input: boolean;
}

/** A program that `exec` has started; killed, it may go on where the runtime can only leave it. */
export interface ContainerProcess extends Pick<ChildProcess, 'exited' | 'pipes' | 'signal'> {
  /** How large its terminal is; without one nothing happens. */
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
  /** The runtime itself did not answer, or failed: worth another try. */
  | 'Unavailable';

export class RuntimeError extends Error {
  override readonly name = 'RuntimeError';
  readonly code: RuntimeErrorCode;

  constructor(code: RuntimeErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
