import { gunzipSync } from 'node:zlib';

import { decodeText } from '../../../src/base/decode-text.ts';
import { readInputBytes } from '../../../src/host/files/input-file.ts';

const contentBytesMax = 256 * 2 ** 20;

/** Reads a file of manifests, which may be gzipped. Returns undefined if it does not exist. */
export function readManifestText(path: string): string | undefined {
  const bytes = readInputBytes(path);
  if (bytes === undefined) return undefined;
  return decodeText(path, bytes[0] === 0x1f && bytes[1] === 0x8b ? decompress(path, bytes) : bytes);
}

function decompress(path: string, bytes: Buffer): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: contentBytesMax });
  } catch (error) {
    throw new Error(`cannot decompress ${path}: ${(error as Error).message}`, { cause: error });
  }
}
