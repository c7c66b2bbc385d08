/** Base64 as Go's encoding/json uses it for []byte: the standard alphabet, with padding. */

import { unwrapBase64 } from '../../base/base64.ts';
import { err, ok, type Result } from '../../base/result.ts';

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** Returns the offset of the first invalid character, or -1 if `text` is valid base64. */
export function base64Problem(text: string): number {
  const bare = text.replace(/={1,2}$/, '');
  for (let i = 0; i < bare.length; i++) if (!alphabet.includes(bare[i]!)) return i;
  return text.length % 4 === 0 && bare.length % 4 !== 1 ? -1 : text.length - (text.length % 4);
}

/** Returns base64 without its line breaks, or Go's error, whose offset counts them. */
export function canonicalBase64(text: string): Result<string, string> {
  const joined = unwrapBase64(text);
  let offset = base64Problem(joined);
  if (offset === -1) return ok(joined);
  for (let i = 0; i <= offset; i++) if (text[i] === '\r' || text[i] === '\n') offset++;
  return err(`illegal base64 data at input byte ${offset}`);
}

/** Returns the decoded length in bytes of valid base64. */
export function base64Length(text: string): number {
  return (text.length / 4) * 3 - (text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0);
}
