import type { ContainerPlace, ImageMount } from './isolation/isolation.ts';
import type { ContainerConfig, PodSandbox, RuntimeContainer } from './runtime.ts';

/** What the embedded runtime knows of a container; without what is only needed to start it, this is on disk. */
export interface ContainerRecord {
  readonly id: string;
  readonly sandboxId: string;
  readonly name: string;
  readonly attempt: number;
  readonly image: string;
  readonly imageRef: string;
  /** The ids of the images that it mounts as volumes. */
  readonly volumeImageRefs?: readonly string[];
  readonly createdAtMillis: number;
  state: RuntimeContainer['state'];
  startedAtMillis?: number;
  finishedAtMillis?: number;
  exitCode?: number;
  reason?: string;
  message?: string;
  /** While Running: where its program is, for others that shall see what it sees. */
  place?: ContainerPlace;
  /** While Created. */
  config?: ContainerConfig;
  /** While Created: the image volumes, which `config.mounts` does not contain. */
  imageMounts?: readonly ImageMount[];
}

/** `state.json` of a sandbox. */
export interface StoredSandbox extends Omit<PodSandbox, 'state'> {
  state: PodSandbox['state'];
  readonly containers: ContainerRecord[];
}

export interface SandboxRecord extends StoredSandbox {
  /** Writes take their turn. */
  saving: Promise<void>;
}

export function publicContainer(container: ContainerRecord): RuntimeContainer {
  const {
    place: _place,
    config: _config,
    imageMounts: _mounts,
    volumeImageRefs: _refs,
    ...visible
  } = container;
  return visible;
}

export function publicSandbox({ id, config, state, ip, createdAtMillis }: SandboxRecord): PodSandbox {
  return { id, config, state, ip, createdAtMillis };
}
