import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';

import { must } from '../../../base/assert.ts';
import type { HttpResponse } from '../../http.ts';

/** Returns the headers with one string per name. */
export function flatHeaders(headers: IncomingHttpHeaders): Readonly<Record<string, string>> {
  // Node has already joined all other headers.
  const cookies = headers['set-cookie'];
  return (cookies === undefined ? headers : { ...headers, 'set-cookie': cookies.join(', ') }) as Readonly<
    Record<string, string>
  >;
}

/** Returns the status and headers of a response. */
export function headOf(message: Pick<IncomingMessage, 'statusCode' | 'headers'>): Omit<HttpResponse, 'body'> {
  const { 'set-cookie': cookies, ...headers } = message.headers;
  return {
    status: must(message.statusCode),
    headers: flatHeaders(headers),
    ...(cookies !== undefined && { cookies }),
  };
}

/** Returns the values of the repeated headers, or undefined if there are none. */
export function repeatedHeaders(
  message: IncomingMessage,
): Readonly<Record<string, readonly string[]>> | undefined {
  const { rawHeaders, headers } = message;
  // `rawHeaders` alternates names and values.
  if (rawHeaders.length === 2 * Object.keys(headers).length) return undefined;
  const all = Object.entries(message.headersDistinct as Record<string, string[]>);
  return Object.fromEntries(all.filter(([, values]) => values.length > 1));
}
