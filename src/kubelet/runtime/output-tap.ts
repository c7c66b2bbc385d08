import type { OutputStream } from '../../platform/processes.ts';

/** An attached client that receives a container's output as it is copied to the log. */
export interface OutputReader {
  readonly output: (stream: OutputStream, bytes: Uint8Array) => void;
  /** True while the reader applies backpressure. */
  isBusy: boolean;
}

/**
 * Delivers a container's output to attached clients. A slow client slows the process, as a real terminal
 * does, and the backlog waits on disk. After the process exits, backpressure is ignored, because the
 * remaining output is bounded by the shim's spool (S3 in shim.ts).
 */
export class OutputTap {
  readonly #readers = new Set<OutputReader>();
  #changed = Promise.withResolvers<void>();
  #hasExited = false;

  get mustWait(): boolean {
    return !this.#hasExited && [...this.#readers].some(({ isBusy }) => isBusy);
  }

  add(reader: OutputReader): void {
    this.#readers.add(reader);
  }

  remove(reader: OutputReader): void {
    this.#readers.delete(reader);
    this.#changed.resolve();
  }

  resume(reader: OutputReader): void {
    reader.isBusy = false;
    this.#changed.resolve();
  }

  end(): void {
    this.#hasExited = true;
    this.#changed.resolve();
  }

  async whenReady(): Promise<void> {
    while (this.mustWait) {
      this.#changed = Promise.withResolvers();
      await this.#changed.promise;
    }
  }

  write(stream: OutputStream, bytes: Uint8Array): void {
    if (bytes.length > 0) for (const { output } of this.#readers) output(stream, bytes);
  }
}
