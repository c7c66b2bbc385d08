import { mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { encodeUtf8 } from '../../base/bytes.ts';

/**
 * Fits an event (a line of JSON) into `bytesMax`, dropping its request and response objects if necessary.
 * Returns undefined if it is still too long.
 */
export function truncateEvent(line: string, bytesMax: number): string | undefined {
  if (bytesOf(line) <= bytesMax) return line;
  const {
    requestObject: _sent,
    responseObject: _response,
    annotations,
    ...event
  } = JSON.parse(line) as JsonMap;
  const marked = { ...mapOf(annotations), 'audit.k8s.io/truncated': 'true' };
  const short = JSON.stringify({ ...event, annotations: marked });
  return bytesOf(short) <= bytesMax ? short : undefined;
}

export function bytesOf(text: string): number {
  return encodeUtf8(text).length;
}
