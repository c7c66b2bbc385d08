import { decodeUtf8, gatherBytes } from '../base/bytes.ts';
import type { HttpResponse } from '../platform/http.ts';
import type { Address } from '../platform/network.ts';

/** What the server is told by others: verdicts, and patches of one object. */
const answerBytesMax = 3 * 1024 * 1024;

/** Where an URL leads; undefined when it is none of https. */
export function httpsTarget(url: string): { readonly address: Address; readonly path: string } | undefined {
  const match = /^https:\/\/(\[[^\]]+\]|[^/:?#]+)(?::(\d+))?([^#]*)$/.exec(url);
  if (match === null) return undefined;
  const host = match[1]!.replace(/^\[|\]$/g, '');
  return { address: { host, port: Number(match[2] ?? 443) }, path: match[3] || '/' };
}

/** As much of a body as an answer may have. */
export async function answerText(body: HttpResponse['body'], bytesMax = answerBytesMax): Promise<string> {
  return decodeUtf8(await gatherBytes(body, bytesMax));
}
