import { decodeUtf8, readAllBytes } from '../base/bytes.ts';
import { cleanPath } from '../base/paths.ts';
import type { HttpResponse } from '../platform/http.ts';
import type { Address } from '../platform/network.ts';

/** The default size limit for responses of other servers, which hold a decision or a patch of one object. */
const responseBytesMax = 3 * 1024 * 1024;

/** Splits an https URL into an address and a path. Returns undefined for any other URL. */
export function httpsTarget(url: string): { readonly address: Address; readonly path: string } | undefined {
  const match = /^https:\/\/(\[[^\]]+\]|[^/:?#]+)(?::(\d+))?([^#]*)$/.exec(url);
  if (match === null) return undefined;
  const host = match[1]!.replace(/^\[|\]$/g, '');
  return { address: { host, port: Number(match[2] ?? 443) }, path: match[3] || '/' };
}

/**
 * Returns the path that kube-apiserver requests from a webhook: without empty, `.` and `..` segments, as after Go's
 * `path.Join`. envtest relies on this, because it registers URLs such as `https://127.0.0.1:9443//validate`.
 */
export function webhookPath(pathAndQuery: string): string {
  const [path = ''] = pathAndQuery.split('?', 1);
  return `${cleanPath(path)}${pathAndQuery.slice(path.length)}`;
}

/** Reads at most `bytesMax` of a response body as text. */
export async function readResponseText(
  body: HttpResponse['body'],
  bytesMax = responseBytesMax,
): Promise<string> {
  return decodeUtf8(await readAllBytes(body, bytesMax));
}
