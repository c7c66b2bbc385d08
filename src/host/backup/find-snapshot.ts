/** Resolves the argument of `drydock snapshot restore` to a local file. */

import { existsSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';

import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { makeDirectory } from '../files/atomic-file.ts';
import { usageError } from '../options.ts';
import { SnapshotBucket } from './snapshot-bucket.ts';
import { defaultSnapshotDirectory } from './snapshot-directory.ts';
import type { SnapshotSettings } from './snapshot-settings.ts';

const downloadFile = 'snapshot.download';

/**
 * Calls `use` with the file for `argument`, and with its name for messages. The argument is a path, an `s3://` URL,
 * or the name of a snapshot in the server's snapshot directory or bucket. A download is deleted afterwards.
 *
 * @throws UserError, DiskError
 */
export async function withSnapshotFile<T>(
  argument: string,
  dataDirectory: string,
  { directory = defaultSnapshotDirectory(dataDirectory), s3 }: Pick<SnapshotSettings, 'directory' | 's3'>,
  use: (path: string, label: string) => Promise<T>,
): Promise<T> {
  const [, bucket, key] = /^s3:\/\/([\w.-]+)\/(.+)$/.exec(argument) ?? [];
  if (argument.startsWith('s3://') && (key === undefined || s3 === undefined)) {
    throw usageError(
      key === undefined
        ? `invalid snapshot "${argument}": expected s3://BUCKET/KEY, as in \`drydock snapshot list\``
        : `cannot download ${argument}: specify --etcd-s3, --etcd-s3-bucket and the other S3 settings of the servers`,
    );
  }
  const isName = key === undefined && basename(argument) === argument && !existsSync(argument);
  const inDirectory = join(directory, argument);
  if (isName && existsSync(inDirectory)) return await use(inDirectory, inDirectory);
  if (s3 === undefined || (key === undefined && !isName)) return await use(argument, argument);
  if (bucket !== undefined && bucket !== s3.bucket)
    throw usageError(`cannot download ${argument}: --etcd-s3-bucket is ${s3.bucket}`);

  // The data directory is used because /tmp is often small. Its file system must hold the restored data anyway.
  const isNewDirectory = !existsSync(dataDirectory);
  const path = join(dataDirectory, downloadFile);
  makeDirectory(dataDirectory);
  try {
    const platform = createOsPlatform({ hostname: 'restore' });
    const source = await SnapshotBucket.open(platform, key === undefined ? s3 : { ...s3, folder: '' });
    return await use(path, await source.download(key ?? argument, path));
  } finally {
    rmSync(path, { force: true });
    if (isNewDirectory && readdirSync(dataDirectory).length === 0) rmdirSync(dataDirectory);
  }
}
