/** Base64 as Go's encoding/json uses it for []byte: the standard alphabet, with padding. */

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** Returns the offset of the first invalid character, or -1 if `text` is valid base64. */
export function base64Problem(text: string): number {
  const bare = text.replace(/={1,2}$/, '');
  for (let i = 0; i < bare.length; i++) if (!alphabet.includes(bare[i]!)) return i;
  return text.length % 4 === 0 && bare.length % 4 !== 1 ? -1 : text.length - (text.length % 4);
}

/** Returns the decoded length in bytes of valid base64. */
export function base64Length(text: string): number {
  return (text.length / 4) * 3 - (text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0);
}
