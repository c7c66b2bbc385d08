import type { ContainerHandle, ImageMount } from './isolation/isolation.ts';
import type { ContainerConfig, PodSandbox, RuntimeContainer } from './runtime.ts';

/**
 * The embedded runtime's record of a container. It is persisted, except for the fields that are needed only
 * to start it.
 */
export interface ContainerRecord {
  readonly id: string;
  readonly sandboxId: string;
  readonly name: string;
  readonly attempt: number;
  readonly image: string;
  readonly imageRef: string;
  /** The IDs of the images that the container mounts as volumes. */
  readonly volumeImageRefs?: readonly string[];
  /** The root of the HostLogs that have the container's log. If absent, the log is in the sandbox's directory. */
  readonly logRoot?: string;
  readonly createdAtMillis: number;
  state: RuntimeContainer['state'];
  /** The host's boot in which the container was started, if it is known. */
  bootId?: string | undefined;
  startedAtMillis?: number;
  finishedAtMillis?: number;
  exitCode?: number;
  reason?: string;
  message?: string;
  user?: RuntimeContainer['user'];
  /** The handle for exec and signals, set while Running. `place` is its stored name in state.json. */
  place?: ContainerHandle;
  /** Set while Created: the configuration to start the container with. */
  config?: ContainerConfig;
  /** Set while Created: the image volumes, which `config.mounts` does not contain. */
  imageMounts?: readonly ImageMount[];
}

/** The content of a sandbox's `state.json`. */
export interface StoredSandbox extends Omit<PodSandbox, 'state'> {
  state: PodSandbox['state'];
  readonly containers: ContainerRecord[];
}

export interface SandboxRecord extends StoredSandbox {
  /** The pod's network namespace, if the pod network gave it one. */
  readonly namespacePath: string | undefined;
  /** The latest write of `state.json`. The next write waits for it. */
  saving: Promise<void>;
}

export function publicContainer(container: ContainerRecord): RuntimeContainer {
  const {
    bootId: _bootId,
    place: _place,
    config: _config,
    imageMounts: _mounts,
    volumeImageRefs: _refs,
    logRoot: _logRoot,
    ...visible
  } = container;
  return visible;
}

export function publicSandbox({ id, config, state, ip, createdAtMillis }: SandboxRecord): PodSandbox {
  return { id, config, state, ip, createdAtMillis };
}
