import { mapOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { encodeUtf8 } from '../../base/bytes.ts';

/** The event, a line of JSON, within `bytesMax`, if need be without the objects in it; undefined when that does not do. */
export function shortened(line: string, bytesMax: number): string | undefined {
  if (bytesOf(line) <= bytesMax) return line;
  const {
    requestObject: _sent,
    responseObject: _answer,
    annotations,
    ...event
  } = JSON.parse(line) as JsonMap;
  const said = { ...mapOf(annotations), 'audit.k8s.io/truncated': 'true' };
  const short = JSON.stringify({ ...event, annotations: said });
  return bytesOf(short) <= bytesMax ? short : undefined;
}

export function bytesOf(text: string): number {
  return encodeUtf8(text).length;
}
