import { decodeChunks } from '../../../../src/base/decode-text.ts';
import { readBytes } from './bytes.ts';
import { unreadable } from './files.ts';

/** The greatest length of a line, a quoted cell or an object of a dump, in characters. */
export const recordLengthMax = 4 * 2 ** 20;

/** Binary formats in which traces are distributed, by their first bytes. */
const binaryFormats: readonly (readonly [offset: number, magic: string, cause: string])[] = [
  [257, 'ustar', 'it is a tar archive; extract it first'],
  [4, '1AY&SY', 'it is compressed with bzip2; decompress it, or use gzip or zip'],
  [0, '\xfd7zXZ', 'it is compressed with xz; decompress it, or use gzip or zip'],
  [0, '\x28\xb5\x2f\xfd', 'it is compressed with zstd; decompress it, or use gzip or zip'],
  [0, '\x1f\x8b', 'it is compressed twice; extract it first'],
  [0, 'PAR1', 'it is a Parquet file; export it as CSV'],
  [0, 'SQLite format 3', 'it is an SQLite database; export its tables as CSV'],
];

/** Yields the text of a file in chunks. @throws UserError */
export function* readText(path: string, content?: Iterable<Uint8Array>): Generator<string> {
  let isFirst = true;
  for (const text of decodeChunks(`the trace ${path}`, unlessBinary(path, content ?? readBytes(path)))) {
    if (isFirst && text.slice(0, 512).includes('\0'))
      throw unreadable(
        path,
        'it has NUL characters, as UTF-16 without a byte order mark does; save it as UTF-8',
      );
    isFirst = false;
    yield text;
  }
}

function* unlessBinary(path: string, chunks: Iterable<Uint8Array>): Generator<Uint8Array> {
  let isFirst = true;
  for (const chunk of chunks) {
    const start = isFirst ? String.fromCharCode(...chunk.subarray(0, 512)) : '';
    const binary = binaryFormats.find(([offset, magic]) => start.startsWith(magic, offset));
    if (binary !== undefined) throw unreadable(path, binary[2]);
    isFirst = false;
    yield chunk;
  }
}

/** Yields the lines of a file. LF, CRLF and CR end a line, in any mixture. @throws UserError */
export function* readLines(path: string, chunks: Iterable<string> = readText(path)): Generator<string> {
  let rest = '';
  for (const chunk of chunks) {
    const text = rest + chunk;
    // The LF that belongs to a final CR may be in the next chunk.
    const held = text.endsWith('\r') ? '\r' : '';
    const lines = text.slice(0, text.length - held.length).split(text.includes('\r') ? /\r\n?|\n/ : '\n');
    rest = lines.pop()! + held;
    if (rest.length > recordLengthMax) throw unreadable(path, `a line exceeds ${recordLengthMax} characters`);
    yield* lines;
  }
  // DOS programs end a file with Ctrl-Z.
  const last = rest.replace('\r', '').replace('\x1a', '');
  if (last !== '') yield last;
}

/** The format of a file is inferred from this many lines at its start. */
const sampleLinesMax = 1000;
const sampleLengthMax = 262_144;

/** Returns the first lines of a file. The last one may be cut short. */
export function sampleLines(path: string): readonly string[] {
  let text = '';
  for (const chunk of readText(path)) {
    text += chunk;
    if (text.length >= sampleLengthMax) break;
  }
  return text.split(/\r\n?|\n/, sampleLinesMax);
}

/** Copies a substring, because V8 keeps the whole chunk in memory for as long as a long slice of it lives. */
export function detached(text: string): string {
  return text.length < 13 ? text : Buffer.from(text).toString();
}
