/**
 * Creates the directories of a pod's volumes, and finishes those that a crash has interrupted.
 *
 * Invariants:
 * - The marker is created before `create` runs, and removed only after that has succeeded.
 * - `create` never runs for a directory that has content.
 */

import { fnv1a64 } from '../../base/hash.ts';
import type { Platform } from '../../platform/platform.ts';

/**
 * Creates a pod's directories once. That takes several steps, so a marker exists while they run. It distinguishes a
 * directory that a crash left unfinished from one whose mode a container or the operator has chosen.
 */
export class NewDirectories {
  /** Rejects with a VolumeError if the runtime forbids a path. Absent if it forbids none. */
  readonly check: ((path: string) => Promise<void>) | undefined;
  readonly #platform: Platform;
  readonly #podDirectory: string;

  constructor(platform: Platform, podDirectory: string, check?: NewDirectories['check']) {
    this.check = check;
    this.#platform = platform;
    this.#podDirectory = podDirectory;
  }

  /** Calls `create`, which must be idempotent, if `path` is missing or unfinished. */
  async ensure(path: string, create: () => Promise<void>): Promise<void> {
    const { disk, files } = this.#platform;
    // The name cannot collide with a volume's, because those have no dots.
    const marker = `${this.#podDirectory}/unfinished.${fnv1a64(path).toString(16)}`;
    const found = await files.describe(path, 'shown');
    if (found !== undefined) {
      if (found.type !== 'directory' || !(await disk.exists(marker))) return;
      // A power failure can bring a marker back.
      if ((await disk.list(path)).length > 0) return;
    }
    if (this.check !== undefined) await this.check(path);
    await disk.makeDirectory(marker);
    await create();
    await files.removeDirectory(marker);
  }
}
