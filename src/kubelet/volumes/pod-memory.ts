import type { Pod } from '../../api/types/pod.ts';
import type { Platform } from '../../platform/platform.ts';
import { removePodDirectory } from './removal.ts';

const component = 'pod restart';

/**
 * The directory of a pod's Secrets and memory-backed volumes. A pod that an earlier release started keeps its former
 * directory until it is removed, because its containers have mounted that.
 */
export class PodMemory {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #former: string | undefined;
  /** Set if the pod uses its former directory. */
  #formerOwner: number | undefined;
  #reported: string | undefined;

  constructor(platform: Platform, directory: string, former: string | undefined) {
    this.#platform = platform;
    this.#directory = directory;
    this.#former = former;
  }

  async locate(): Promise<string> {
    if (this.#former === undefined) return this.#directory;
    this.#formerOwner ??= (await this.#platform.files.describe(this.#former))?.user;
    return this.#formerOwner === undefined ? this.#directory : this.#former;
  }

  /** Reports the pod if a logout can delete files of its volume at `path`. The host never deletes those of root. */
  reportIfUnsafe({ metadata }: Pod, path: string, mayHaveUserFiles: boolean): void {
    if (this.#formerOwner === undefined || !path.startsWith(`${this.#former}/`)) return;
    if (this.#formerOwner === 0 && !mayHaveUserFiles) return;
    this.#reported = `${metadata.namespace ?? ''}/${metadata.name}`;
    this.#platform.lastingErrors?.publish({
      component,
      object: this.#reported,
      cause:
        'the pod has volumes in /dev/shm from before the upgrade, whose files a logout on the host can delete',
      remedy: 'replace the pod, for example with `kubectl rollout restart`',
      isImmediate: true,
    });
  }

  async remove(): Promise<void> {
    await removePodDirectory(this.#platform, this.#directory);
    if (this.#former !== undefined) await removePodDirectory(this.#platform, this.#former);
    this.#formerOwner = undefined;
    this.clearReport();
  }

  clearReport(): void {
    if (this.#reported !== undefined) this.#platform.lastingErrors?.clear(component, this.#reported);
    this.#reported = undefined;
  }
}
