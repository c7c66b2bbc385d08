import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import type { Disk } from '../../platform/disk.ts';
import { listIfExists, readFileIfExists, writeFileAtomically } from '../runtime/files.ts';

/**
 * The subdirectory that holds the records. Its name cannot collide with a volume's, because those have no
 * dots.
 */
const directoryName = 'volume.images';

/**
 * Records which images a pod mounts as volumes, so that image garbage collection keeps them. The records are
 * files in the pod's directory, so they survive a restart of the kubelet and are removed with the pod's
 * volumes.
 */
export class VolumeImages {
  readonly #disk: Disk;
  readonly #directory: string;

  constructor(disk: Disk, podDirectory: string) {
    this.#disk = disk;
    this.#directory = `${podDirectory}/${directoryName}`;
  }

  /** `name` identifies one mount of one container. A later record with that name replaces the earlier one. */
  async record(name: string, imageRef: string): Promise<void> {
    await this.#disk.makeDirectory(this.#directory);
    await writeFileAtomically(this.#disk, this.#directory, `${name}.ref`, encodeUtf8(imageRef));
  }
}

/** Returns the recorded image references of all pods in `podsDirectory`. */
export async function listVolumeImages(disk: Disk, podsDirectory: string): Promise<readonly string[]> {
  const imageRefs: string[] = [];
  for (const uid of await listIfExists(disk, podsDirectory)) {
    const directory = `${podsDirectory}/${uid}/${directoryName}`;
    for (const name of await listIfExists(disk, directory)) {
      const bytes = await readFileIfExists(disk, `${directory}/${name}`);
      if (bytes !== undefined) imageRefs.push(decodeUtf8(bytes));
    }
  }
  return imageRefs;
}
