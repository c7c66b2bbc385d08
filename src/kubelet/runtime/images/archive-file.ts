import { emptyBytes } from '../../../base/bytes.ts';
import type { DiskFile } from '../../../platform/disk.ts';
import { requireRange } from './tar-format.ts';

/**
 * Small reads fetch this much, so that the headers and small files that follow need no further system call.
 */
const readAheadBytes = 128 * 1024;

/** Random access to an uncompressed tar archive. */
export class ArchiveFile {
  readonly sizeBytes: number;
  readonly #file: Pick<DiskFile, 'read'>;
  #buffer = emptyBytes;
  #bufferOffset = 0;

  constructor(file: Pick<DiskFile, 'read'>, sizeBytes: number) {
    this.#file = file;
    this.sizeBytes = sizeBytes;
  }

  /** Returns exactly `length` bytes. The caller must not modify them. */
  async read(offset: number, length: number): Promise<Uint8Array> {
    requireRange(this.sizeBytes, { offset, length });
    if (offset < this.#bufferOffset || offset + length > this.#bufferOffset + this.#buffer.length) {
      this.#buffer = await this.#file.read(offset, Math.max(length, readAheadBytes));
      this.#bufferOffset = offset;
    }
    const from = offset - this.#bufferOffset;
    return this.#buffer.subarray(from, from + length);
  }
}
