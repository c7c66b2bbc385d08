import { concatBytes, decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';

/**
 * An entry in the CRI log format, which has one per line: `2026-11-23T06:18:31.418000000Z stdout F hello`.
 * The tag F ends a line of output. The tag P marks a partial line that continues in the stream's next entry.
 */
export interface LogEntry {
  readonly timeMillis: number;
  readonly stream: 'stdout' | 'stderr';
  readonly partial: boolean;
  /** The content, without the trailing newline. */
  readonly content: Uint8Array;
}

/** A line, or a part of one. */
export type LogPiece = Pick<LogEntry, 'content' | 'partial'>;

const newline = 0x0a;
const space = 0x20;

/** Formats a time as CRI does: RFC 3339 with nine fractional digits. */
export function formatLogTime(timeMillis: number): string {
  return new Date(timeMillis).toISOString().replace('Z', '000000Z');
}

export function formatLogEntry(entry: LogEntry): Uint8Array {
  const head = `${formatLogTime(entry.timeMillis)} ${entry.stream} ${entry.partial ? 'P' : 'F'} `;
  return concatBytes([encodeUtf8(head), entry.content, Uint8Array.of(newline)]);
}

/**
 * Parses a line without its newline. Returns undefined if it is malformed, for example after a torn write.
 */
export function parseLogEntry(line: Uint8Array): LogEntry | undefined {
  const timeEnd = line.indexOf(space);
  const streamEnd = timeEnd < 0 ? -1 : line.indexOf(space, timeEnd + 1);
  const tagEnd = streamEnd < 0 ? -1 : line.indexOf(space, streamEnd + 1);
  if (tagEnd < 0) return undefined;
  const timeMillis = Date.parse(decodeUtf8(line.subarray(0, timeEnd)));
  const stream = decodeUtf8(line.subarray(timeEnd + 1, streamEnd));
  const tag = decodeUtf8(line.subarray(streamEnd + 1, tagEnd));
  if (Number.isNaN(timeMillis) || (tag !== 'F' && tag !== 'P')) return undefined;
  if (stream !== 'stdout' && stream !== 'stderr') return undefined;
  return { timeMillis, stream, partial: tag === 'P', content: line.subarray(tagEnd + 1) };
}

/** Splits a byte stream into lines. A line longer than `lineBytesMax` is returned in partial pieces. */
export class LineSplitter {
  readonly #lineBytesMax: number;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(lineBytesMax: number) {
    this.#lineBytesMax = lineBytesMax;
  }

  /** The number of buffered bytes that are waiting for a newline. */
  get restBytes(): number {
    return this.#rest.length;
  }

  push(bytes: Uint8Array): LogPiece[] {
    const pieces: LogPiece[] = [];
    let data = this.#rest.length === 0 ? bytes : concatBytes([this.#rest, bytes]);
    for (;;) {
      const end = data.indexOf(newline);
      if (end >= 0 && end <= this.#lineBytesMax) {
        pieces.push({ content: data.subarray(0, end), partial: false });
        data = data.subarray(end + 1);
      } else if (data.length > this.#lineBytesMax) {
        pieces.push({ content: data.subarray(0, this.#lineBytesMax), partial: true });
        data = data.subarray(this.#lineBytesMax);
      } else {
        break;
      }
    }
    this.#rest = data.slice();
    return pieces;
  }

  /** Returns what came after the last newline. */
  finish(): Uint8Array | undefined {
    const rest = this.#rest;
    this.#rest = new Uint8Array(0);
    return rest.length === 0 ? undefined : rest;
  }
}
