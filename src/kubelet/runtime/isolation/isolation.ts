/**
 * isolation/: how far the embedded runtime keeps a container apart from the host and its neighbours. The strongest level that the
 * host allows is found by trying it, and published on the node.
 *
 * | level             | needs                   | gives                                                                        |
 * |-------------------|-------------------------|------------------------------------------------------------------------------|
 * | `namespaces`      | root                    | own files, processes, host name; images; cgroup limits; users; capabilities  |
 * | `user-namespaces` | a kernel that lets it   | own files, processes, host name; images; no limits, no other users           |
 * | `process`         | nothing                 | a folder, an address and a log                                               |
 *
 * Invariants
 *   I1  What a level cannot give is refused by name (mounts, images, users) or published on the node (limits): never left out in silence.
 *   I2  Nothing of a container's environment or image runs with the host's rights: they take effect after the rights are gone.
 */

import type { ChildProcess, KeptProcess, LaunchSpec } from '../../../platform/processes.ts';
import type {
  ContainerConfig,
  ContainerResources,
  ContainerStats,
  ExecOptions,
  PodSandboxConfig,
  RuntimeVersion,
} from '../runtime.ts';
import type { SeccompFilter } from '../seccomp/seccomp.ts';

export const isolationLevels = ['namespaces', 'user-namespaces', 'process'] as const;
export type IsolationLevel = (typeof isolationLevels)[number];

export interface Isolation {
  readonly level: IsolationLevel;
  /** In one sentence, for people: what containers get here, and what not. */
  readonly description: string;
  readonly withholds: NonNullable<RuntimeVersion['withholds']>;
  /** Whether containers can have fewer system calls than the host's programs. */
  readonly filtersCalls: boolean;
  /** Whether containers can have files of their own. */
  readonly takesImages: boolean;
  /** What the container asks for and would not get, in words; empty: nothing. Rejects when it cannot be understood. */
  refusals(config: ContainerConfig): Promise<readonly string[]>;
  /** How to launch it; if it wants a terminal, as a child of `script`. */
  prepare(container: ContainerPlan): Promise<PreparedContainer>;
  /** Starts another program where a running one is. */
  exec(container: ContainerPlace, program: KeptProcess, options: ExecOptions): Promise<ChildProcess>;
  /** `stop` is the signal that its image wants for a good end; `kill` cannot be refused. */
  signal(container: ContainerPlace, program: KeptProcess, how: 'stop' | 'kill'): Promise<void>;
  stats(
    containers: ReadonlyMap<string, { readonly place: ContainerPlace; readonly program: KeptProcess }>,
  ): Promise<readonly Omit<ContainerStats, 'atMillis'>[]>;
  update(container: ContainerPlace, resources: ContainerResources): Promise<void>;
  /** Takes away what is left of an ended container, and tells whether it had used up its memory. */
  finish(container: ContainerPlace): Promise<{ readonly isOutOfMemory: boolean }>;
  /** Takes away what its containers shared. */
  removePod(config: PodSandboxConfig): Promise<void>;
}

/** All that decides how a container looks from inside. */
export interface ContainerPlan {
  readonly id: string;
  readonly pod: PodSandboxConfig;
  /** Of the pod; undefined: the host's. */
  readonly networkPath: string | undefined;
  /** Image layers as folders, the top one first; undefined: the host's own files. */
  readonly layers: readonly string[] | undefined;
  /** Image volumes. `config.mounts` does not contain them. */
  readonly imageMounts?: readonly ImageMount[];
  readonly command: readonly [string, ...string[]];
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  /** The container's alone, until its end is written down. */
  readonly runFolder: string;
  /** A directory that the pod's containers of image "host" share, at the same path as on the host. */
  readonly workFolder: string;
  readonly stopSignal: string;
  /** `user`, `user:group`, numbers or names; empty: root. */
  readonly user: string;
  /** Of the pod. */
  readonly ip: string;
  readonly config: ContainerConfig;
}

/** A read-only volume with the content of an image. */
export interface ImageMount {
  readonly containerPath: string;
  /** Layer directories, the top one first. The list may be empty. */
  readonly layers: readonly string[];
  /** A relative path of a directory in the merged layers, without symbolic links or `..`. Empty for the root. */
  readonly subPath: string;
}

export interface PreparedContainer {
  readonly launch: Omit<LaunchSpec, 'folder'>;
  readonly place: ContainerPlace;
}

/** What is remembered of a running container, for whoever comes in later. */
export interface ContainerPlace {
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  readonly stopSignal: string;
  /** The name of its cgroup, where it has one. */
  readonly cgroup?: string;
  /** What its programs may do at most, as setpriv takes it. */
  readonly boundingSet?: string;
  readonly noNewPrivileges?: boolean;
  readonly filter?: SeccompFilter;
  readonly runFolder?: string;
  /** Where the tools are inside it. Absent if an older release started it: then they are in /dev/.tools. */
  readonly toolsPath?: string;
  readonly input?: ContainerConfig['input'];
  /** Its program is a child of `script`. */
  readonly terminal?: boolean;
}
