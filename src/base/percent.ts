import { encodeUtf8, toHex } from './bytes.ts';

/** `text` with its %XX decoded; as it is when they are malformed. */
export function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    return text;
  }
}

/** `target` with %XX for all that a request line cannot hold: spaces, controls and what is not ASCII. */
export function percentEncoded(target: string): string {
  return target.replaceAll(/[^!-~]+/g, (run) =>
    toHex(encodeUtf8(run)).toUpperCase().replaceAll(/../g, '%$&'),
  );
}

/** `text` as one part of a path or a query. JSON can hold half of a character, for which `encodeURIComponent` throws. */
export function urlComponent(text: string): string {
  return encodeURIComponent(text.replaceAll(/\p{Surrogate}/gu, '\ufffd'));
}
