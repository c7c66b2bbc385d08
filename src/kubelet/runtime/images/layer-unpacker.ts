/**
 * Turns a layer's archive into a directory for overlayfs.
 *
 * The host's tar never sees the original archive. The agent reads its headers, applies them in memory
 * (layer-tree.ts), and pipes a normalized archive to tar. tar makes the system calls that Node.js lacks, such
 * as mknod and setxattr.
 */

import { byteStringOf } from '../../../base/protobuf.ts';
import { parentOf } from '../../../platform/durable-directory.ts';
import type { Platform } from '../../../platform/platform.ts';
import { removeIfExists } from '../files.ts';
import { explainMissingId, readIdMaps } from '../isolation/id-maps.ts';
import { RuntimeError } from '../runtime.ts';
import { ArchiveFile } from './archive-file.ts';
import { indexPathOf, readMergedTree, writeLayerIndex } from './layer-index.ts';
import type { LayerTools, ToolResult } from './layer-tools.ts';
import { LayerTree } from './layer-tree.ts';
import { InvalidLayerError } from './tar-format.ts';
import { readTarEntries } from './tar-reader.ts';
import { writeTar } from './tar-writer.ts';

export interface LayerUnpacker extends Pick<Platform, 'disk' | 'logger' | 'random'> {
  readonly tools: LayerTools;
  /** Stops the unpacking when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** The program that decompresses a format, with its Debian package and the magic numbers of that format. */
export interface Decompressor {
  readonly program: string;
  readonly options?: readonly string[];
  readonly packageName: string;
  readonly magic: readonly string[];
}

const decompressors: readonly Decompressor[] = [
  { program: 'gzip', packageName: 'gzip', magic: ['\x1f\x8b\x08'] },
  // A zstd stream may start with a skippable frame, which has one of 16 magic numbers.
  {
    program: 'zstd',
    packageName: 'zstd',
    // By default, zstd rejects a window above 128 MiB. 2 GiB is the largest that it can write.
    options: ['--long=31'],
    magic: ['\x28\xb5\x2f\xfd', ...[...'PQRSTUVWXYZ[\\]^_'].map((first) => `${first}\x2a\x4d\x18`)],
  },
  { program: 'xz', packageName: 'xz-utils', magic: ['\xfd7zXZ\0'] },
  { program: 'bzip2', packageName: 'bzip2', magic: [...'123456789'].map((level) => `BZh${level}1AY&SY`) },
];
const magicBytesMax = 10;
const commandNotFound = 127;

/** Identifies the compression of a file by its first bytes, because media types and file names can be wrong. */
export function findDecompressor(start: Uint8Array): Decompressor | undefined {
  const text = byteStringOf(start.subarray(0, magicBytesMax));
  return decompressors.find(({ magic }) => magic.some((each) => text.startsWith(each)));
}

/**
 * Unpacks the archive `blob` into the directory `layer`, which must not exist. The directory appears only
 * when it is complete and durable. `lower` has the directories of the layers below, starting with the top
 * one. Rejects with 'ImagePull'.
 */
export async function unpackLayer(
  unpacker: LayerUnpacker,
  blob: string,
  layer: string,
  lower: readonly string[],
): Promise<void> {
  const { disk, random, tools } = unpacker;
  await tools.removeTree(draftOf(layer));
  // The programs that a killed process has started may still write to their paths, so each attempt has its own.
  const draft = `${draftOf(layer)}/${random.bytes(4).toHex()}`;
  await disk.makeDirectory(`${draft}/root`);
  try {
    const archive = await decompress(unpacker, blob, `${draft}/layer.tar`);
    await extract(unpacker, archive, { layer, root: `${draft}/root` }, lower);
    // Removed before the sync, so that most of it is never written to the disk.
    await removeIfExists(disk, `${draft}/layer.tar`);
    const finish = 'chmod 755 "$1" && sync -f "$1"';
    requireSuccess(await tools.run(['sh', '-c', finish, 'drydock-unpack', `${draft}/root`]));
    await disk.rename(`${draft}/root`, layer);
    await disk.syncDirectory(parentOf(layer));
  } catch (error) {
    if (!(error instanceof InvalidLayerError)) throw error;
    throw unpackError(error.message);
  } finally {
    await tools.removeTree(draftOf(layer));
  }
}

/** Removes a layer and its index. Idempotent. */
export async function removeLayer({ disk, tools }: LayerUnpacker, layer: string): Promise<void> {
  const draft = draftOf(layer);
  await tools.removeTree(draft);
  if (await disk.exists(layer)) {
    // Rename first, because the next pull would mistake a partly removed directory for a complete layer.
    await disk.rename(layer, draft);
    await disk.syncDirectory(parentOf(layer));
    await tools.removeTree(draft);
  }
  await removeIfExists(disk, indexPathOf(layer));
}

function draftOf(layer: string): string {
  return `${layer}.draft`;
}

/** Returns the path of the uncompressed archive: `target`, or `blob` if that is not compressed. */
async function decompress(
  { disk, tools, signal }: LayerUnpacker,
  blob: string,
  target: string,
): Promise<string> {
  const file = await disk.open(blob, 'read');
  const decompressor = findDecompressor(await file.read(0, magicBytesMax).finally(() => file.close()));
  if (decompressor === undefined) return blob;
  const { program, options = [], packageName } = decompressor;
  const script = 'from=$1 to=$2; shift 2; exec "$@" -dc <"$from" >"$to"';
  const result = await tools.run(['sh', '-c', script, 'drydock-unpack', blob, target, program, ...options], {
    signal,
  });
  if (result.exitCode === commandNotFound && result.stderr.includes(program)) {
    throw unpackError(
      `it is compressed with ${program}, which is not on PATH: install the package ${packageName}`,
    );
  }
  requireSuccess(result);
  return target;
}

async function extract(
  { disk, logger, tools, signal }: LayerUnpacker,
  archivePath: string,
  { layer, root }: { readonly layer: string; readonly root: string },
  lower: readonly string[],
): Promise<void> {
  await using file = await disk.open(archivePath, 'read');
  const archive = new ArchiveFile(file, await file.size());
  const ids = await readIdMaps(disk);
  const tree = new LayerTree({ keepsDevices: tools.isRoot && ids.isInitial });
  for await (const entry of readTarEntries(archive)) {
    signal?.throwIfAborted();
    tree.add(entry);
  }
  const entries = tree.list(await readMergedTree(disk, tree.dependsOnLowerLayers() ? lower : []));
  const options = [
    '--extract',
    '--file=-',
    `--directory=${root}`,
    '--preserve-permissions',
    tools.isRoot && !ids.hasOneUser ? '--numeric-owner' : '--no-same-owner',
    '--xattrs',
    '--xattrs-include=*',
    '--warning=no-timestamp',
  ];
  const result = await tools.run(['tar', ...options], { input: writeTar(entries, archive), signal });
  if (
    result.exitCode !== 0 &&
    !ids.isInitial &&
    /Cannot change ownership.*Invalid argument/.test(result.stderr)
  )
    throw unpackError(`${result.stderr.split('; ', 1).join('')}; ${explainMissingId(ids)}`);
  requireSuccess(result);
  // For example, the file system does not support an extended attribute. containerd also continues then.
  if (result.stderr !== '') logger.warn('unpacked a layer with warnings', { layer, problem: result.stderr });
  await writeLayerIndex(disk, layer, entries);
}

function requireSuccess({ exitCode, stderr }: ToolResult): void {
  if (exitCode !== 0) throw unpackError(stderr || `exit code ${exitCode}`);
}

function unpackError(problem: string): RuntimeError {
  return new RuntimeError('ImagePull', `cannot unpack a layer: ${problem}`);
}
