import type { JsonMap } from '../../src/api/formats/json.ts';
import type { Encoding, Outline, Part } from '../../src/api/openapi/outline.ts';
import { PartCache } from '../../src/apiserver/discovery/part-cache.ts';
import { SlicedDocument } from '../../src/apiserver/discovery/sliced-document.ts';
import { readAllBytes } from '../../src/base/bytes.ts';
import { finish } from '../../src/base/sliced.ts';
import { runAtOnce } from '../../src/platform/step-pacer.ts';

/** Builds a whole section of an OpenAPI document. */
export function entriesOf(parts: readonly Part[]): JsonMap {
  return Object.assign({}, ...parts.map((part) => part.build()));
}

/** Returns the bytes that a server sends for a document. */
export function encodeOutline(outline: Outline, encoding: Encoding): Promise<Uint8Array> {
  const document = new SlicedDocument(encoding, new PartCache(Infinity));
  document.update(outline);
  return readAllBytes(finish(document.version({ willSend: true })).respond({}, runAtOnce).body);
}
