import type { JsonMap } from '../../api/formats/json.ts';
import { escapeJsonLikeGo } from '../../api/formats/json.ts';
import { stringifyJson } from '../../api/formats/large-integers.ts';
import { decodeProtobufObject, encodeProtobuf, schemaTypeOfObject } from '../../api/formats/protobuf.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { canonicalize, withoutEmptyLists } from '../../api/schema/canonical.ts';
import { parseExactJson } from '../../api/schema/json-reader.ts';
import { startsWithMagic } from '../../api/schema/protobuf-envelope.ts';
import type { ApiObject, ObjectMeta } from '../../api/types/meta.ts';
import { concatBytes, decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { hasStoredBeta, inStableVersion, stableVersionOf } from './beta-versions.ts';

/** `--storage-media-type`: how values are written. Both are always read. */
export type StorageMediaType = 'application/json' | 'application/vnd.kubernetes.protobuf';

/**
 * How one resource's objects are values in the store: JSON, or protobuf in Kubernetes' envelope, never with a
 * resourceVersion, which is always the key's revision.
 */
export class ValueCodec {
  readonly #storedAs: Resource['storedAs'];
  readonly #strategy: Resource['strategy'] | undefined;
  /** Whether stored JSON is what clients are shown. */
  readonly #isVerbatim: boolean;
  readonly #isCustom: boolean;
  readonly #isProtobuf: boolean;

  constructor({ storedAs, isCustom, strategy, group = '' }: Partial<Resource>, mediaType: StorageMediaType) {
    this.#storedAs = storedAs;
    this.#strategy = strategy;
    this.#isVerbatim = storedAs === undefined && !hasStoredBeta(group);
    this.#isCustom = isCustom === true;
    // Nothing says what fields of custom resources are in protobuf.
    this.#isProtobuf = mediaType !== 'application/json' && !this.#isCustom;
  }

  encode(object: ApiObject): Uint8Array {
    return this.write(object).value;
  }

  /** The same, and what reading the value would give but for the resourceVersion, where that is known without reading it. */
  write(object: ApiObject): { readonly value: Uint8Array; readonly object?: ApiObject } {
    const stored = this.#storedAs?.toStored(object) ?? object;
    const bare = { ...stored, metadata: inOrder({ ...stored.metadata, resourceVersion: '' }) };
    const value = bare as unknown as JsonMap;
    if (this.#isProtobuf) return { value: encodeProtobuf(value, schemaTypeOfObject(stored)) };
    const text = storedJsonOf(value);
    // The real server keeps protobuf. Few objects have such lists, and only those are looked through.
    if (!this.#isCustom && text.includes(':[]')) {
      const cleaned = withoutEmptyLists(value, schemaTypeOfObject(stored));
      return { value: encodeUtf8(storedJsonOf(cleaned)) };
    }
    return { value: encodeUtf8(text), ...(this.#storedAs === undefined && { object: bare }) };
  }

  /** The object at `revision`; 0 = it has none yet. @throws AssertionError for what no API server wrote */
  decode(value: Uint8Array, revision: number): ApiObject {
    const isProtobuf = startsWithMagic(value);
    const stored = isProtobuf ? decodeProtobufObject(value, stableVersionOf) : this.#parse(decodeUtf8(value));
    const object = this.#storedAs?.fromStored(stored) ?? stored;
    // kube-apiserver fills in defaults as it reads, and counts on that when it writes.
    return withResourceVersion(
      isProtobuf ? (this.#strategy?.applyDefaults(object) ?? object) : object,
      revision,
    );
  }

  #parse(text: string): ApiObject {
    if (this.#isCustom) return parseExactJson(text) as ApiObject;
    const object = inStableVersion(JSON.parse(text) as ApiObject);
    if (!kindsWithRawJson.has(object.kind) || !mayBeLargeInteger.test(text)) return object;
    // Typed fields, such as a schema's `maximum`, must be numbers again. That fails if kube-apiserver stored an
    // int64 field beyond 2^53, and then the object is rounded.
    const exact = inStableVersion(parseExactJson(text) as ApiObject);
    const canonical = canonicalize(exact, schemaTypeOfObject(exact));
    return canonical.ok ? (canonical.value.value as unknown as ApiObject) : object;
  }

  /**
   * The JSON of the object at `revision` and a newline, made from the stored text without reading it; undefined when that
   * cannot be done.
   */
  textOf(value: Uint8Array, revision: number): Uint8Array | undefined {
    if (!this.#isVerbatim || startsWithMagic(value)) return undefined;
    const at = afterUid(value);
    if (at === undefined) return undefined;
    const version = revision === 0 ? '' : `,"resourceVersion":"${revision}"`;
    const end = value.at(-1) === newline ? value.length - 1 : value.length;
    return concatBytes([value.subarray(0, at), encodeUtf8(version), value.subarray(at, end), newlineBytes]);
  }
}

/** The built-in kinds that have fields of arbitrary JSON, in which 64-bit integers are kept exactly. */
const kindsWithRawJson: ReadonlySet<string> = new Set([
  'ControllerRevision',
  'CustomResourceDefinition',
  'DeviceClass',
  'ResourceClaim',
  'ResourceClaimTemplate',
]);
const mayBeLargeInteger = /\d{16}/;

/**
 * The JSON text in which an object is stored and served. Go controllers compare the data of a ControllerRevision
 * byte for byte with their own encoding, so it has Go's escapes.
 */
export function storedJsonOf(object: Partial<ApiObject>): string {
  const text = stringifyJson(object);
  return object.kind === 'ControllerRevision' ? escapeJsonLikeGo(text) : text;
}

const newline = 10;
const newlineBytes = new Uint8Array([newline]);
const uidStart = encodeUtf8('"uid":"');
/** What stands before it is bounded by the lengths of names: a text without it here is no object of a server. */
const uidSearchMax = 2_048;
const uidCharacters = 36;
const quote = 34;

/** Where `resourceVersion` stands in Kubernetes' order: after the uid. No value before it can hold a quote. */
function afterUid(text: Uint8Array): number | undefined {
  const last = Math.min(text.length, uidSearchMax);
  for (let at = text.indexOf(quote); at >= 0 && at < last; at = text.indexOf(quote, at + 1)) {
    if (!startsAt(text, uidStart, at)) continue;
    const end = at + uidStart.length + uidCharacters;
    return text[end] === quote ? end + 1 : undefined;
  }
  return undefined;
}

function startsAt(text: Uint8Array, word: Uint8Array, at: number): boolean {
  for (let i = 0; i < word.length; i++) if (text[at + i] !== word[i]) return false;
  return true;
}

/** `object` at that revision; 0 = none yet. */
export function withResourceVersion(object: ApiObject, revision: number): ApiObject {
  const resourceVersion = revision === 0 ? '' : String(revision);
  return { ...object, metadata: inOrder({ ...object.metadata, resourceVersion }) };
}

const metadataOrder = [
  'name',
  'generateName',
  'namespace',
  'uid',
  'resourceVersion',
  'generation',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
  'labels',
  'annotations',
  'ownerReferences',
  'finalizers',
  'managedFields',
] as const satisfies readonly (keyof ObjectMeta)[];

/**
 * Metadata in the order in which Kubernetes writes it, without empty parts: equal objects are then equal
 * bytes, and writing one back is seen to change nothing.
 */
function inOrder(metadata: ObjectMeta): ObjectMeta {
  const ordered: Record<string, unknown> = {};
  const given = metadata as unknown as Readonly<Record<string, unknown>>;
  for (const field of metadataOrder) {
    if (given[field] !== undefined && given[field] !== '') ordered[field] = given[field];
  }
  return ordered as unknown as ObjectMeta;
}
