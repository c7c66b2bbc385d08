import { encodeUtf8 } from './bytes.ts';

/** Decodes the %XX escapes in `text`. Returns it unchanged if they are malformed. */
export function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    return text;
  }
}

/** Percent-encodes the characters that a request line cannot contain: spaces, controls and non-ASCII. */
export function percentEncoded(target: string): string {
  return target.replaceAll(/[^!-~]+/g, (run) =>
    encodeUtf8(run).toHex().toUpperCase().replaceAll(/../g, '%$&'),
  );
}

/**
 * Encodes `text` as a path segment or query value. Lone surrogates, which JSON allows but
 * `encodeURIComponent` rejects, become U+FFFD.
 */
export function urlComponent(text: string): string {
  if (/^[\w.-]*$/.test(text)) return text;
  return encodeURIComponent(text.replaceAll(/\p{Surrogate}/gu, '\ufffd'));
}
