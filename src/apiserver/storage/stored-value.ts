import { DefinitionDeduplicator } from '../../api/custom/deduplicator.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { escapeJsonLikeGo } from '../../api/formats/json.ts';
import {
  hasBigint,
  restoreIntegers,
  roundIntegers,
  stringifyJson,
} from '../../api/formats/large-integers.ts';
import { decodeProtobufObject, encodeProtobuf, schemaTypeOfObject } from '../../api/formats/protobuf.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { badRequest } from '../../api/meta/errors.ts';
import { PodDeduplicator } from '../../api/pods/deduplicator.ts';
import { canonicalize, withoutEmptyLists } from '../../api/schema/canonical.ts';
import { parseExactJson } from '../../api/schema/json-reader.ts';
import { startsWithMagic } from '../../api/schema/protobuf-envelope.ts';
import type { ApiObject, ObjectMeta } from '../../api/types/meta.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { hasStoredBeta, inStableVersion, stableVersionOf } from './beta-versions.ts';
import type { Described } from './object-usage.ts';

/** The encoding for writes (`--storage-media-type`). Both encodings can always be read. */
export type StorageMediaType = 'application/json' | 'application/vnd.kubernetes.protobuf';

/** The stored integers of each decoded object that has a rounded one. */
const exactForms = new WeakMap<object, ApiObject>();

/** Returns `value` with bigints in place of the rounded integers that it shares with the object `decoded`. */
export function exactOf<T extends object>(value: T, decoded: object = value): T {
  const exact = exactForms.get(decoded);
  return exact === undefined ? value : restoreIntegers(value, exact);
}

/** The inverse of `exactOf`. Returns undefined if `decoded` has no rounded integer. */
export function roundedOf<T extends object>(value: T, decoded: object): T | undefined {
  const exact = exactForms.get(decoded);
  return exact && roundIntegers(value, exact);
}

/** Lets `converted` stand for `decoded` in `exactOf`. All versions of a built-in kind have their int64 fields in the same places. */
export function shareExactForm(decoded: ApiObject, converted: ApiObject): ApiObject {
  const exact = exactForms.get(decoded);
  if (exact !== undefined) exactForms.set(converted, exact);
  return converted;
}

/**
 * Encodes one resource's objects as store values: JSON, or protobuf in Kubernetes' envelope. A value never
 * contains the resourceVersion, which is the key's revision.
 *
 * kube-apiserver may have stored a typed field beyond 2^53. Components compute with the decoded object, which has the
 * nearest number there. Responses, admission reviews and later writes have the stored integer.
 */
export class ValueCodec {
  readonly resource: Described;
  readonly #storedAs: Resource['storedAs'];
  readonly #strategy: Resource['strategy'] | undefined;
  /** Whether stored JSON can be sent to clients without conversion. */
  readonly #isVerbatim: boolean;
  readonly #isCustom: boolean;
  readonly #isProtobuf: boolean;
  readonly #deduplicator: PodDeduplicator | DefinitionDeduplicator;

  constructor(resource: Partial<Resource>, mediaType: StorageMediaType) {
    const { storedAs, isCustom, strategy, kind, group = '' } = resource;
    this.resource = resource;
    this.#storedAs = storedAs;
    this.#strategy = strategy;
    this.#deduplicator =
      kind === 'CustomResourceDefinition' ? new DefinitionDeduplicator() : new PodDeduplicator();
    this.#isVerbatim = storedAs === undefined && !hasStoredBeta(group);
    this.#isCustom = isCustom === true;
    // Custom resources have no protobuf schema.
    this.#isProtobuf = mediaType !== 'application/json' && !this.#isCustom;
  }

  /**
   * Like `write`, for an object that replaces the decoded object `previous`.
   *
   * @throws ApiError if a rounded integer of `previous` was moved or copied to another field
   */
  rewrite(object: ApiObject, previous: ApiObject | undefined): ReturnType<ValueCodec['write']> {
    const exact = previous && exactForms.get(previous);
    if (exact === undefined) return this.write(object);
    const restored = restoreIntegers(object, exact, (rounded) => {
      throw badRequest(
        `this change would round a stored integer beyond 2^53 to ${rounded}: first set that field to a smaller value`,
      );
    });
    return { value: this.encode(restored) };
  }

  encode(object: ApiObject): Uint8Array {
    return this.write(object).value;
  }

  /**
   * Like `encode`, but also returns the object that decoding the value would give (without resourceVersion),
   * if that is known without decoding.
   */
  write(object: ApiObject): { readonly value: Uint8Array; readonly object?: ApiObject } {
    const stored = this.#storedAs?.toStored(object) ?? object;
    const bare = { ...stored, metadata: inOrder(stored.metadata, '') };
    const value = bare as unknown as JsonMap;
    if (this.#isProtobuf) return { value: encodeProtobuf(value, schemaTypeOfObject(stored)) };
    const text = storedJsonOf(value);
    // Drop empty lists, as kube-apiserver's protobuf storage does. Few objects have any, so only those are
    // traversed.
    if (!this.#isCustom && text.includes(':[]')) {
      const cleaned = withoutEmptyLists(value, schemaTypeOfObject(stored));
      return { value: encodeUtf8(storedJsonOf(cleaned)) };
    }
    const bytes = encodeUtf8(text);
    if (this.#storedAs !== undefined) return { value: bytes };
    return { value: bytes, object: bare };
  }

  /**
   * Decodes the object at `revision`, which is 0 if it has not been written. Throws AssertionError for a
   * value that no API server wrote.
   */
  decode(value: Uint8Array, revision: number): ApiObject {
    const isProtobuf = startsWithMagic(value);
    const { stored, exact } = isProtobuf ? readProtobuf(value) : this.#parse(value);
    const object = this.#storedAs?.fromStored(stored) ?? stored;
    // kube-apiserver applies defaults when it reads, and relies on that when it writes.
    const decoded = withResourceVersion(
      isProtobuf ? (this.#strategy?.applyDefaults(object) ?? object) : object,
      revision,
    );
    if (exact !== undefined) exactForms.set(decoded, restoreIntegers(decoded, exact));
    return decoded;
  }

  hasLargeInteger(object: ApiObject): boolean {
    return (this.#isCustom || kindsWithRawJson.has(object.kind)) && hasBigint(object);
  }

  #parse(value: Uint8Array): Parsed {
    const text = decodeUtf8(value);
    if (this.#isCustom) return { stored: parseExactJson(text) as ApiObject };
    const object = inStableVersion(JSON.parse(text) as ApiObject);
    this.#deduplicator.deduplicate(object);
    if (!mayBeLargeInteger.test(text)) return { stored: object };
    const exact = inStableVersion(parseExactJson(text) as ApiObject);
    if (!hasBigint(exact)) return { stored: object };
    // Typed fields, such as a schema's `maximum`, must be numbers again. That fails for an int64 field beyond 2^53.
    const canonical = canonicalize(exact, schemaTypeOfObject(exact));
    return canonical.ok
      ? { stored: canonical.value.value as unknown as ApiObject }
      : { stored: object, exact };
  }

  /**
   * Returns the pieces of the object's JSON at `revision`, by splicing the stored text without
   * parsing it. Returns undefined if that is not possible.
   */
  jsonPiecesOf(value: Uint8Array, revision: number): readonly Uint8Array[] | undefined {
    if (!this.#isVerbatim || startsWithMagic(value)) return undefined;
    const at = afterUid(value);
    if (at === undefined) return undefined;
    const version = revision === 0 ? '' : `,"resourceVersion":"${revision}"`;
    const end = value.at(-1) === newline ? value.length - 1 : value.length;
    return [value.subarray(0, at), encodeUtf8(version), value.subarray(at, end)];
  }
}

interface Parsed {
  readonly stored: ApiObject;
  /** The same object with bigints. It is set only if `stored` has a rounded integer. */
  readonly exact?: ApiObject;
}

function readProtobuf(value: Uint8Array): Parsed {
  let isRounded = false;
  const stored = decodeProtobufObject(value, stableVersionOf, (integer) => {
    isRounded = true;
    return Number(integer);
  });
  return isRounded
    ? { stored, exact: decodeProtobufObject(value, stableVersionOf, (integer) => integer) }
    : { stored };
}

/** The built-in kinds that have fields of arbitrary JSON, in which 64-bit integers are kept exactly. */
const kindsWithRawJson: ReadonlySet<string> = new Set([
  'ControllerRevision',
  'CustomResourceDefinition',
  'DeviceClass',
  'ResourceClaim',
  'ResourceClaimTemplate',
]);
const mayBeLargeInteger = /[:[,]-?\d{16}/;

/**
 * The JSON text in which an object is stored and served. Go controllers compare the data of a
 * ControllerRevision byte for byte with their own encoding, so it has Go's escapes.
 */
export function storedJsonOf(object: Partial<ApiObject>): string {
  const text = stringifyJson(object);
  return object.kind === 'ControllerRevision' ? escapeJsonLikeGo(text) : text;
}

const newline = 10;
const uidStart = encodeUtf8('"uid":"');
/** Only names of bounded length precede the UID, so a server always writes it within this many bytes. */
const uidSearchMax = 2_048;
const uidCharacters = 36;
const quote = 34;

/**
 * Returns the offset after the UID, where `resourceVersion` belongs in Kubernetes' field order. No earlier
 * value can contain a quote.
 */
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

/** Returns `object` with `revision` as its resourceVersion, or with none if it is 0. */
export function withResourceVersion(object: ApiObject, revision: number): ApiObject {
  const resourceVersion = revision === 0 ? '' : String(revision);
  return { ...object, metadata: inOrder(object.metadata, resourceVersion) };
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
 * Returns metadata with the given resourceVersion, in Kubernetes' field order and without empty fields. Equal
 * objects then have equal bytes, which makes no-op updates detectable.
 */
function inOrder(metadata: ObjectMeta, resourceVersion: string): ObjectMeta {
  const ordered: Record<string, unknown> = {};
  const given = metadata as unknown as Readonly<Record<string, unknown>>;
  for (const field of metadataOrder) {
    const value = field === 'resourceVersion' ? resourceVersion : given[field];
    if (value !== undefined && value !== '') ordered[field] = value;
  }
  return ordered as unknown as ObjectMeta;
}
