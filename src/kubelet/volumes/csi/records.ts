/** The durable records of what drivers may have mounted (S1 in manager.ts). They contain no secrets. */

import { mapOf } from '../../../api/formats/json.ts';
import { sha256Hex } from '../../../api/storage/attachment-name.ts';
import { csiVolumeName } from '../../../api/storage/binding.ts';
import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../../base/bytes.ts';
import { makeDurableDirectory } from '../../../platform/durable-directory.ts';
import { readDurableFile, removeIfExists, writeFileAtomically } from '../../runtime/files.ts';
import type { CsiContext } from './context.ts';

const version = 1;

export interface VolumeRecord {
  readonly driver: string;
  readonly volumeHandle: string;
  /** Whether the volume belongs in the Node's `volumesInUse`. */
  readonly isAttachable: boolean;
  readonly stagingPath?: string | undefined;
  readonly targets: readonly { readonly podUid: string; readonly path: string }[];
}

/** Reads all records. An invalid one is reported and skipped, so that the other volumes keep working. */
export async function readRecords({
  platform: { disk, logger },
  recordDirectory,
}: CsiContext): Promise<readonly VolumeRecord[]> {
  await makeDurableDirectory(disk, recordDirectory);
  const records: VolumeRecord[] = [];
  for (const name of await disk.list(recordDirectory)) {
    if (!name.endsWith('.json')) continue;
    const path = `${recordDirectory}/${name}`;
    const record = parseRecord(decodeUtf8((await readDurableFile(disk, path)) ?? emptyBytes));
    if (record !== undefined && fileNameOf(record) === name) records.push(record);
    else logger.error('invalid CSI volume record, its volume may stay mounted until a reboot', { path });
  }
  return records;
}

/** Writes a record, or removes it if it has no paths. */
export async function saveRecord(
  { platform: { disk }, recordDirectory }: CsiContext,
  record: VolumeRecord,
): Promise<void> {
  const name = fileNameOf(record);
  if (record.stagingPath !== undefined || record.targets.length > 0)
    return await writeFileAtomically(
      disk,
      recordDirectory,
      name,
      encodeUtf8(JSON.stringify({ version, ...record })),
    );
  await removeIfExists(disk, `${recordDirectory}/${name}`);
  await disk.syncDirectory(recordDirectory);
}

function fileNameOf(record: VolumeRecord): string {
  return `${sha256Hex(csiVolumeName(record))}.json`;
}

function parseRecord(text: string): VolumeRecord | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined;
  }
  const { version: found, driver, volumeHandle, stagingPath = '', targets } = mapOf(parsed);
  if (found !== version || !Array.isArray(targets)) return undefined;
  const texts = [
    driver,
    volumeHandle,
    stagingPath,
    ...targets.map(mapOf).flatMap(({ podUid, path }) => [podUid, path]),
  ];
  return texts.every((each) => typeof each === 'string') ? (parsed as VolumeRecord) : undefined;
}
