import { decodeUtf8 } from '../base/bytes.ts';
import { readAll } from './server-pool.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';

export interface TextResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
}

/** Fetches a small document with GET. @throws NetworkError */
export async function httpGet(
  platform: Platform,
  address: Address,
  path: string,
  options: { readonly tls: 'mutual' | 'none'; readonly timeoutMillis: number; readonly isShared?: boolean },
): Promise<TextResponse> {
  const headers = options.isShared === true ? {} : { connection: 'close' };
  const request = { method: 'GET', path, headers, body: new Uint8Array(0) };
  const response = await platform.network.http.request(address, request, options);
  return { status: response.status, headers: response.headers, text: decodeUtf8(await readAll(response)) };
}

/** Like `httpGet`, but returns undefined on a network error. */
export async function tryHttpGet(
  ...parameters: Parameters<typeof httpGet>
): Promise<TextResponse | undefined> {
  try {
    return await httpGet(...parameters);
  } catch (error) {
    if (error instanceof NetworkError) return undefined;
    throw error;
  }
}
