/**
 * Records the directories that persistent volumes have used on this node, so that no pod starts on an empty directory
 * in place of a missing disk. The records are outside the volumes, because programs such as initdb need those empty.
 */

import { mapOf } from '../../api/formats/json.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { fnv1a64 } from '../../base/hash.ts';
import type { Disk } from '../../platform/disk.ts';
import { makeDurableDirectory, parentOf } from '../../platform/durable-directory.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import {
  listIfExists,
  readDurableFile,
  readFileIfExists,
  removeIfExists,
  writeFileAtomically,
} from '../runtime/files.ts';
import { findMountOf, readMountTable } from '../runtime/isolation/mount-table.ts';
import { quote } from '../../base/shell.ts';
import { VolumeError, type VolumeDirectory } from './volume.ts';

/** Identifies a directory. Device numbers cannot, because they change between boots. */
interface Location {
  readonly mountPoint: string;
  readonly inode: string;
}

/** The owner of a directory in which volumes are provisioned. */
const provisioner = 'provisioner';
const provisionedName = /^pvc-[0-9a-f-]+$/;

export class UsedDirectories {
  readonly #platform: Platform;
  readonly #directory: string;
  /** Serializes the writes, because pods share records. */
  #writing: Promise<unknown> = Promise.resolve();

  constructor(platform: Platform, directory: string) {
    this.#platform = platform;
    this.#directory = directory;
  }

  /** Rejects with a VolumeError if the volume has been used, by its record or by `isUsed`, and its data is missing. */
  async check(volume: VolumeDirectory, isUsed = false): Promise<void> {
    const { path } = volume;
    const recorded = await this.#read(volume);
    if (!(await this.#platform.disk.exists(path))) {
      if (recorded !== undefined || isUsed) throw this.#missing(path, 'the directory does not exist');
      return;
    }
    if (recorded === undefined) return;
    const found = await this.#locate(path);
    this.#requireMounted(path, recorded, found);
    if (isSame(recorded, found)) return;
    // Another directory with files is a copy that the operator has made.
    if ((await this.#platform.disk.list(path)).every((name) => name === 'lost+found'))
      throw this.#missing(path, 'an empty directory has taken its place');
  }

  /** Rejects with a VolumeError if a new volume at `path` would not be on the disk of the earlier ones beside it. */
  async checkParent(path: string): Promise<void> {
    const parent = parentOf(path);
    const recorded = await this.#read({ path: parent, owner: provisioner });
    if (recorded === undefined) return;
    let existing = parent;
    while (existing !== parentOf(existing) && !(await this.#platform.disk.exists(existing)))
      existing = parentOf(existing);
    this.#requireMounted(parent, recorded, await this.#locate(existing));
  }

  /** Records a directory durably. Call it before a container can write there. Other types of file are ignored. */
  async record(volume: VolumeDirectory): Promise<void> {
    const { disk, files } = this.#platform;
    if ((await files.describe(volume.path))?.type !== 'directory') return;
    const found = await this.#locate(volume.path);
    const recorded = await this.#read(volume);
    if (recorded !== undefined && isSame(recorded, found)) return;
    const bytes = encodeUtf8(JSON.stringify({ version: 1, ...volume, ...found }));
    const write = async (): Promise<void> => {
      // A new directory must not be lost in a power failure that its record survives.
      await syncParents(disk, volume.path);
      await makeDurableDirectory(disk, this.#directory);
      await writeFileAtomically(disk, this.#directory, fileNameOf(volume.path), bytes);
    };
    this.#writing = this.#writing.then(write, write);
    await this.#writing;
  }

  recordParent(path: string): Promise<void> {
    return this.record({ path: parentOf(path), owner: provisioner });
  }

  /** Returns the paths of the provisioned volumes that exist on this node. */
  async listProvisioned(): Promise<readonly string[]> {
    const { disk } = this.#platform;
    const paths: string[] = [];
    for (const file of await listIfExists(disk, this.#directory)) {
      const bytes = await readFileIfExists(disk, `${this.#directory}/${file}`);
      const { owner, path } = bytes === undefined ? {} : parseRecord(bytes);
      if (owner !== provisioner || typeof path !== 'string') continue;
      for (const name of await listIfExists(disk, path))
        if (provisionedName.test(name)) paths.push(`${path}/${name}`);
    }
    return paths;
  }

  forget(path: string): Promise<void> {
    return removeIfExists(this.#platform.disk, this.#fileOf(path));
  }

  /** Files below a mount point do not count, because they are often an old copy from before the disk was added. */
  #requireMounted(path: string, { mountPoint }: Location, found: Location): void {
    const above = found.mountPoint === '/' ? '/' : `${found.mountPoint}/`;
    if (mountPoint !== found.mountPoint && mountPoint.startsWith(above))
      throw this.#missing(path, `no disk is mounted on ${mountPoint}`);
  }

  #missing(path: string, cause: string): VolumeError {
    return new VolumeError(
      `the volume data in ${path} is missing: ${cause}. Mount its disk, or put the directory back. To continue without that data, run \`rm -f ${quote(this.#fileOf(path))}; mkdir -p ${quote(path)}\` on the node`,
    );
  }

  async #locate(path: string): Promise<Location> {
    const { disk, files } = this.#platform;
    const resolved = await files.resolve(path);
    const identity = await files.withPinned(resolved, async (file) => file.identity);
    return {
      mountPoint: findMountOf(await readMountTable(disk), resolved)?.path ?? '/',
      inode: identity.slice(identity.indexOf(':') + 1),
    };
  }

  async #read({ path, owner }: VolumeDirectory): Promise<Location | undefined> {
    const bytes = await readDurableFile(this.#platform.disk, this.#fileOf(path));
    if (bytes === undefined) return undefined;
    const { mountPoint, inode, owner: recordedOwner } = parseRecord(bytes);
    if (typeof mountPoint === 'string' && typeof inode === 'string')
      return recordedOwner === owner ? { mountPoint, inode } : undefined;
    // A damaged record still shows that the directory was used.
    return { mountPoint: '/', inode: '' };
  }

  #fileOf(path: string): string {
    return `${this.#directory}/${fileNameOf(path)}`;
  }
}

/** A damaged record has no fields. */
function parseRecord(bytes: Uint8Array): Readonly<Record<string, unknown>> {
  try {
    return mapOf(JSON.parse(decodeUtf8(bytes)));
  } catch (error) {
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}

async function syncParents(disk: Disk, path: string): Promise<void> {
  for (let child = path; child !== parentOf(child); child = parentOf(child)) {
    try {
      await disk.syncDirectory(parentOf(child));
    } catch (error) {
      // The kubelet has created nothing in a directory that it cannot read, or whose file system has no fsync.
      if (!(error instanceof DiskError) || !['EACCES', 'EOTHER'].includes(error.code)) throw error;
    }
  }
}

function fileNameOf(path: string): string {
  return `${fnv1a64(path).toString(16)}.json`;
}

function isSame(a: Location, b: Location): boolean {
  return a.mountPoint === b.mountPoint && a.inode === b.inode;
}
