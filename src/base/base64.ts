/** Encodes as unpadded base64 with the URL-safe alphabet (RFC 4648 §5). */
export function encodeBase64Url(bytes: Uint8Array): string {
  return bytes.toBase64({ alphabet: 'base64url', omitPadding: true });
}

/** Decodes base64 in either alphabet, with or without padding. Returns undefined for invalid input or white space. */
export function decodeBase64(text: string): Uint8Array | undefined {
  const letters = text.replace(/={1,2}$/, '');
  if (letters.length % 4 === 1 || /[^\w+/-]/.test(letters)) return undefined;
  // Padded input must consist of whole four-character groups.
  if (letters !== text && text.length % 4 !== 0) return undefined;
  return Uint8Array.fromBase64(letters.replaceAll('-', '+').replaceAll('_', '/'));
}

/** Removes CR and LF, which Go's decoder ignores. Kustomize and the `base64` command wrap long values. */
export function unwrapBase64(text: string): string {
  return text.replaceAll(/[\r\n]/g, '');
}
