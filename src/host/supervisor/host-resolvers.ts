/** Keeps the /etc/resolv.conf of each host in namespaces in step with the search domains of the machine's. */

import { closeSync, constants, fstatSync, openSync, unwatchFile, watchFile, writeSync } from 'node:fs';
import { join } from 'node:path';

import { resolverLinesOf } from '../../kubelet/pod/sandbox-config.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { makeDirectory } from '../files/atomic-file.ts';
import { readTextIfExists } from '../files/config-file.ts';

const machineFile = '/etc/resolv.conf';
const pollMillis = 250;

/** Calls `changed` when the machine's file, or the target of that link, changes. Returns the function that stops it. */
export function watchMachineResolver(changed: () => void): () => void {
  watchFile(machineFile, { interval: pollMillis, persistent: false }, changed);
  return () => unwatchFile(machineFile, changed);
}

/** Writes the file on the disk of a host, which may be running. @throws DiskError */
export function writeHostResolver(disk: string, nameserver: string): void {
  const lines = resolverLinesOf(readTextIfExists(machineFile) ?? '');
  // As in glibc, the last of the two keywords applies.
  const [, ...domains] = lines.findLast(([keyword]) => keyword === 'search' || keyword === 'domain') ?? [];
  const text = `nameserver ${nameserver}\n${domains.length > 0 ? `search ${domains.join(' ')}\n` : ''}`;
  const path = join(disk, 'resolv.conf');
  makeDirectory(disk);
  try {
    // A mount does not follow a rename, and a reader must not find the file empty. So one write covers the old text.
    const file = openSync(path, constants.O_WRONLY | constants.O_CREAT | constants.O_NOFOLLOW, 0o644);
    try {
      writeSync(file, text.padEnd(fstatSync(file).size, '\n'));
    } finally {
      closeSync(file);
    }
  } catch (error) {
    throw diskError(error, 'write', path);
  }
}
