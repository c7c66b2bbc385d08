import type { Mount } from '../runtime.ts';
import type { CgroupView, CgroupWrite } from './cgroups.ts';
import type { HostImage } from './host-image.ts';
import type { IsolationBase } from './isolation-base.ts';
import type { ImageMount } from './isolation.ts';
import type { PodResources } from './pod-namespaces.ts';
import { toolsPath, type Privileges } from './privileges.ts';

/**
 * The inputs from which the mount tables (container-mounts.ts) and scripts (container-script.ts), or the
 * OCI bundle, are generated.
 */
export interface ContainerSpec {
  readonly base: IsolationBase;
  /** The container's run directory, with symbolic links resolved. */
  readonly runDirectory: string;
  /** The empty directory on which the container's root is assembled. */
  readonly root: string;
  /** The source name of the root's mount, by which the container's processes can be recognized. */
  readonly rootSource: string;
  /** The layer directories, top layer first. Undefined for the image "host". */
  readonly layers: readonly string[] | undefined;
  /** Set for the image "host". */
  readonly hostImage: HostImage | undefined;
  readonly hostname: string;
  /** The namespaces that the container shares with the host. */
  readonly shares: { readonly pid: boolean; readonly ipc: boolean };
  readonly networkPath: string | undefined;
  /** The PID namespace of the container that this one debugs. */
  readonly targetPidPath: string | undefined;
  /** Undefined in a user namespace: then each container has its own IPC namespace and /dev/shm. */
  readonly pod: PodResources | undefined;
  readonly cgroup: ContainerCgroup | undefined;
  readonly oomScoreAdjust: number | undefined;
  /** Sorted so that a mount comes after the mounts that contain it. */
  readonly volumes: readonly Volume[];
  readonly hasTerminal: boolean;
  readonly isPrivileged: boolean;
  /** Whether the container requests CAP_MKNOD. */
  readonly canCreateDevices: boolean;
  readonly readOnlyRoot: boolean;
  readonly mustNotBeRoot: boolean;
  readonly privileges: Privileges;
  /** `user` or `user:group`, as numbers or names. */
  readonly user: string;
  readonly supplementalGroups: readonly number[];
  readonly hasStrictGroups: boolean;
  /** An absolute path in the container. */
  readonly workingDirectory: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly command: readonly [string, ...string[]];
}

interface ContainerCgroup {
  /** The name of the cgroup below the root. */
  readonly path: string;
  /** Whether the kernel offers the memory controller. */
  readonly hasMemory: boolean;
  readonly isUnified: boolean;
  readonly directories: readonly string[];
  readonly views: readonly CgroupView[];
  readonly delegation: readonly CgroupWrite[];
  readonly limits: readonly CgroupWrite[];
  readonly cpuQuota: CgroupWrite | undefined;
}

export interface HostVolume extends Pick<
  Mount,
  'hostPath' | 'containerPath' | 'readOnly' | 'propagation' | 'identity'
> {
  readonly isDirectory: boolean;
  /** Whether the start script creates `hostPath` as a copy of the image's `VOLUME`. */
  readonly isDeclared?: boolean;
  /** Whether it is one of `ContainerConfig.devices`. */
  readonly isGrantedDevice?: boolean;
  /** The restrictions of the host's mount, such as `nosuid`. A mount that adds a flag must repeat them. */
  readonly flags: readonly string[];
  /** The mounts below `hostPath` on which devices can be opened, as suffixes of that path. */
  readonly deviceSubmounts: readonly string[];
}

export type Volume = HostVolume | ImageMount;

/** Where volumes are mounted before `pivot_root`. They are bound to their final places afterwards. */
export const stagePath = `${toolsPath}/stage`;

/** The empty file, in the run directory, that covers the masked files of the image "host". */
export const maskFile = 'host/mask';

export function isFileVolume(volume: Volume): boolean {
  return 'isDirectory' in volume && !volume.isDirectory;
}

export function hasBidirectionalVolume({ volumes }: ContainerSpec): boolean {
  return volumes.some((volume) => 'propagation' in volume && volume.propagation === 'Bidirectional');
}
