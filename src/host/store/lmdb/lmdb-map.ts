/**
 * Sizes the memory map of an LMDB file, which takes address space but no memory. When the file outgrows its map, lmdb
 * adds one of twice the file's size, and keeps the old ones for their readers. If a map fails, lmdb crashes with
 * SIGSEGV, so the address space is checked before each one.
 */

import { DiskError } from '../../../platform/errors.ts';
import { ownLimits } from '../../../platform/os/process/own-limits.ts';

const mebibyte = 1024 * 1024;
/** Most stores never outgrow this. */
const mapBytesDefault = 1024 * mebibyte;
/** An allowance for the pages that a transaction rewrites besides those of its own data. */
const transactionOverheadBytes = 64 * mebibyte;
/** The address space that the maps leave to the rest of the process. */
const spareBytes = 256 * mebibyte;

/** Returns the size of the first map of a file. @throws DiskError */
export function chooseMapBytes(directory: string, fileBytes: number): number {
  const availableBytes = requireAddressSpace(directory, fileBytes + 2 * transactionOverheadBytes);
  const bytes = Math.min(Math.max(mapBytesDefault, 2 * fileBytes), availableBytes);
  return Math.floor(bytes / mebibyte) * mebibyte;
}

/** The part of LMDB's statistics that describes the map. */
export interface MapStats {
  readonly mapSize: number;
  readonly pageSize: number;
  readonly lastPageNumber: number;
}

/** Checks that the map can grow, if a transaction with `bytes` of data may need that. @throws DiskError */
export function checkMapGrowth(directory: string, stats: MapStats, bytes: number): void {
  // Pages can be half empty.
  const fileBytes = (stats.lastPageNumber + 1) * stats.pageSize + 2 * bytes + transactionOverheadBytes;
  let addedBytes = 0;
  for (let mapBytes = stats.mapSize; mapBytes <= fileBytes; mapBytes *= 2) addedBytes += 2 * mapBytes;
  if (addedBytes > 0) requireAddressSpace(directory, addedBytes);
}

/** Returns the address space that is available for maps. @throws DiskError if it is less than `bytes` */
function requireAddressSpace(directory: string, bytes: number): number {
  const availableBytes = ownLimits.freeAddressSpaceBytes() - spareBytes;
  if (bytes <= availableBytes) return availableBytes;
  const missing = Math.ceil((bytes - availableBytes) / mebibyte);
  const message = `cannot map the database ${directory}: the process needs at least ${missing} MiB more address space than its limit allows; raise or remove the limit (\`ulimit -v\`, or LimitAS in systemd) and restart this member`;
  throw new DiskError('EOTHER', directory, message);
}
