import { concatBytes, encodeUtf8 } from '../../base/bytes.ts';
import { formatLogTime } from './log-format.ts';
import type { LogEntry } from './log-format.ts';
import { LogCursor } from './log-cursor.ts';
import type { LogSource } from './log-cursor.ts';
import type { LogOptions } from './runtime.ts';

const followPollMillis = 200;

/** Reads a container's log, oldest file first. Stops at the end of the log or when `signal` aborts. */
export async function* readContainerLog(
  source: LogSource,
  options: LogOptions,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, void> {
  const { writer, clock } = source;
  const output = new LogOutput(options);
  const cursor = await LogCursor.open(source);
  try {
    for (;;) {
      const entries = await cursor.next();
      if (entries === undefined || signal.aborted) break;
      output.addHistory(entries);
      yield* output.take();
      if (output.full) return;
    }
    output.endHistory();
    yield* output.take();
    if (!options.follow || writer === undefined) return;

    while (!signal.aborted && !output.full) {
      // Sampled before the read, so that everything written before the close is read.
      const { closed } = writer;
      const entries = await cursor.next();
      if (entries !== undefined) {
        output.add(entries);
        yield* output.take();
      } else if (closed || !(await clock.sleep(followPollMillis, signal))) {
        return;
      }
    }
  } finally {
    await cursor.close();
  }
}

/** Filters and formats log entries according to LogOptions. */
class LogOutput {
  readonly #options: LogOptions;
  #tail: LogEntry[] = [];
  #chunks: Uint8Array[] = [];
  #bytesLeft: number;
  #lineOpen = false;

  constructor(options: LogOptions) {
    this.#options = options;
    this.#bytesLeft = options.limitBytes ?? Number.MAX_SAFE_INTEGER;
  }

  /** True once `limitBytes` have been output. */
  get full(): boolean {
    return this.#bytesLeft === 0;
  }

  addHistory(entries: readonly LogEntry[]): void {
    const { tailLines } = this.#options;
    if (tailLines === undefined) {
      this.add(entries);
    } else if (tailLines > 0) {
      this.#tail = [...this.#tail, ...entries.filter((entry) => this.#isSelected(entry))].slice(-tailLines);
    }
  }

  endHistory(): void {
    this.add(this.#tail);
    this.#tail = [];
  }

  add(entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      if (!this.#isSelected(entry)) continue;
      if (this.#options.timestamps && !this.#lineOpen)
        this.#write(encodeUtf8(`${formatLogTime(entry.timeMillis)} `));
      this.#write(entry.content);
      if (!entry.partial) this.#write(Uint8Array.of(0x0a));
      this.#lineOpen = entry.partial;
    }
  }

  /** Returns the output accumulated since the last call, as at most one chunk. */
  take(): Uint8Array[] {
    if (this.#chunks.length === 0) return [];
    const chunk = concatBytes(this.#chunks);
    this.#chunks = [];
    return [chunk];
  }

  #isSelected(entry: LogEntry): boolean {
    return this.#options.sinceMillis === undefined || entry.timeMillis >= this.#options.sinceMillis;
  }

  #write(bytes: Uint8Array): void {
    const piece = bytes.length > this.#bytesLeft ? bytes.subarray(0, this.#bytesLeft) : bytes;
    this.#bytesLeft -= piece.length;
    if (piece.length > 0) this.#chunks.push(piece);
  }
}
