import { emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { stringifyJson } from '../formats/large-integers.ts';
import type { Json } from '../meta/discovery.ts';
import type { ServedResource } from '../meta/resource.ts';

/** The two maps of a document that grow with the served resources. */
export type Section = 'paths' | 'schemas';

/** Some entries of a section. No two parts of a section have the same key. */
export interface Part {
  /** Set if the entries depend only on this resource, so that they outlast changes of other resources. */
  readonly resource?: ServedResource;
  build(): Json;
}

/** An OpenAPI document whose parts have not been built. A whole one can have tens of megabytes. */
export type Outline = Readonly<Record<Section, readonly Part[]>>;

/** Encodes a document as `start`, the parts of the paths, `middle`, the parts of the schemas, and `end`. */
export interface Encoding {
  readonly contentType: string;
  /** The length of the separator with which a part begins. The first part of a section is sent without it. */
  readonly separatorBytes: number;
  part(section: Section, entries: Json): Uint8Array;
  /** Takes the encoded length of each section. */
  envelope(
    lengths: Readonly<Record<Section, number>>,
  ): Readonly<Record<'start' | 'middle' | 'end', Uint8Array>>;
}

const info = { title: 'Kubernetes', version: 'unversioned' };
export const v2Head = { swagger: '2.0', info };

export const v2Json = jsonEncoding(v2Head, '},"definitions":{', '}}\n');
export const v3Json = jsonEncoding({ openapi: '3.0.0', info }, '},"components":{"schemas":{', '}}}\n');

function jsonEncoding(head: Json, middle: string, end: string): Encoding {
  return {
    contentType: 'application/json',
    separatorBytes: 1,
    part(_, entries) {
      const text = stringifyJson(entries).slice(1, -1);
      return text === '' ? emptyBytes : encodeUtf8(`,${text}`);
    },
    envelope: () => ({
      start: encodeUtf8(`${JSON.stringify(head).slice(0, -1)},"paths":{`),
      middle: encodeUtf8(middle),
      end: encodeUtf8(end),
    }),
  };
}
