import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';

import { must } from '../../base/assert.ts';
import { appended } from '../../base/lists.ts';
import type { HttpResponse } from '../http.ts';

/** Headers as one string per name. */
export function flatHeaders(headers: IncomingHttpHeaders): Readonly<Record<string, string>> {
  // Node has joined all others already.
  const cookies = headers['set-cookie'];
  return (cookies === undefined ? headers : { ...headers, 'set-cookie': cookies.join(', ') }) as Readonly<
    Record<string, string>
  >;
}

/** An answer's head. */
export function headOf(message: Pick<IncomingMessage, 'statusCode' | 'headers'>): Omit<HttpResponse, 'body'> {
  const { 'set-cookie': cookies, ...headers } = message.headers;
  return {
    status: must(message.statusCode),
    headers: flatHeaders(headers),
    ...(cookies !== undefined && { cookies }),
  };
}

/** The values of the headers that came more than once; undefined = none did. */
export function repeatedHeaders(
  message: IncomingMessage,
): Readonly<Record<string, readonly string[]>> | undefined {
  const { rawHeaders, headers } = message;
  // Names and values take turns.
  if (rawHeaders.length === 2 * Object.keys(headers).length) return undefined;
  // Not `headersDistinct`: in Node 20.19 it throws for a header called `constructor`.
  const all = new Map<string, string[]>();
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i]!.toLowerCase();
    all.set(name, appended(all.get(name), rawHeaders[i + 1]!));
  }
  return Object.fromEntries([...all].filter(([, values]) => values.length > 1));
}
