import { encodeUtf8 } from '../../base/bytes.ts';
import type { HttpResponse } from '../../platform/http.ts';

export function textResponse(status: number, body: string): HttpResponse {
  return { status, headers: { 'content-type': 'text/plain; charset=utf-8' }, body: encodeUtf8(body) };
}

export function jsonResponse(value: unknown): HttpResponse {
  const body = encodeUtf8(`${JSON.stringify(value)}\n`);
  return { status: 200, headers: { 'content-type': 'application/json' }, body };
}
