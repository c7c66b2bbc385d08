/**
 * Turns the bytes of a user's file into text. A byte order mark selects UTF-8, UTF-16LE or UTF-16BE, and is not
 * part of the text. Anything else is UTF-8. Invalid bytes are an error, because a replaced or guessed character
 * would silently change a name.
 */

import { UserError } from './user-error.ts';

export class InvalidTextError extends UserError {}

/** `name` is the file's name in the error. @throws InvalidTextError (exit code 2) */
export function decodeText(name: string, bytes: Uint8Array): string {
  return decoderFor(name, bytes)(bytes, false);
}

/** Like `decodeText`, for a file that is read in chunks. A character may span two of them. */
export function* decodeChunks(name: string, chunks: Iterable<Uint8Array>): Generator<string> {
  let decode: Decode | undefined;
  for (const chunk of chunks) {
    decode ??= decoderFor(name, chunk);
    yield decode(chunk, true);
  }
  // This fails if the file ends within a character.
  decode?.(new Uint8Array(0), false);
}

type Decode = (bytes: Uint8Array, hasMore: boolean) => string;

function decoderFor(name: string, start: Uint8Array): Decode {
  const mark = ((start[0] ?? 0) << 8) | (start[1] ?? 0);
  const encoding = mark === 0xfffe ? 'UTF-16LE' : mark === 0xfeff ? 'UTF-16BE' : 'UTF-8';
  const decoder = new TextDecoder(encoding, { fatal: true });
  return (bytes, hasMore) => {
    try {
      return decoder.decode(bytes, { stream: hasMore });
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      throw new InvalidTextError(
        `cannot read ${name}: it is not valid ${encoding}; save it as UTF-8, or convert it from its encoding, as in \`iconv -f WINDOWS-1252 -t UTF-8\``,
        { exitCode: 2, cause: error },
      );
    }
  };
}
