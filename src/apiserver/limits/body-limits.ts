import { nestingMax } from '../../api/formats/nesting.ts';
import { badRequest, requestEntityTooLarge } from '../../api/meta/errors.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { startsWithMagic } from '../../api/schema/protobuf-envelope.ts';
import { measureJson, countProtobufValues, countValues } from '../../api/schema/value-count.ts';
import { requestBodyBytesMax } from '../../platform/http.ts';
import type { HttpRequest } from '../../platform/http.ts';
import type { ResourceRequest } from '../requests/request-info.ts';
import type { EncodedObject } from '../serialization/encoded-object.ts';
import { mediaTypeOf } from '../serialization/negotiation.ts';
import { growthStep, statusValuesMaxOf, tooManyValues, valuesMaxOf } from './object-limits.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { readYaml } from '../../api/yaml/request-body.ts';
import { decodeUtf8 } from '../../base/bytes.ts';

/** The limits of one request's body, which depend on what the request is for. */
export interface BodyLimits {
  readonly bytesMax: number;
  readonly valuesMax: number;
  /** The object that the request changes. A body may be as large as this, whatever `valuesMax` is. */
  readonly stored?: EncodedObject | undefined;
  /** The resource whose status the request writes. A body may then have a full status beside `stored`. */
  readonly statusOf?: Resource | undefined;
}

/** For reviews, options and other bodies that are not stored. A review may list thousands of groups. */
export const messageLimits: BodyLimits = { bytesMax: 256 * 1024, valuesMax: 10_000 };

const messageSubresources: ReadonlySet<string | undefined> = new Set([
  'binding',
  'eviction',
  'scale',
  'token',
]);

/** What a body may have beyond its object's limit: a status, managedFields, or the directives of a patch. */
const extraValuesMax = 10_000;
/** A JSON patch may have 10,000 operations, and each has four values of its own. */
const jsonPatchValuesMin = 50_000;
/** More values than fit into a stored object. */
const countedValuesMax = 800_000;

/** Returns the limits of a request for a stored resource. For `isController`, see controller-users.ts. */
export function bodyLimitsOf(
  { verb, subresource }: ResourceRequest,
  resource: Resource,
  stored: EncodedObject | undefined,
  isController: boolean,
): BodyLimits {
  const hasObject = verb === 'create' || verb === 'update' || verb === 'patch';
  if (!hasObject || messageSubresources.has(subresource)) return { ...messageLimits, stored };
  if (isController) return { bytesMax: requestBodyBytesMax, valuesMax: countedValuesMax, stored };
  const statusOf = subresource === 'status' ? resource : undefined;
  return {
    bytesMax: requestBodyBytesMax,
    valuesMax: valuesMaxOf(resource) + extraValuesMax,
    stored,
    statusOf,
  };
}

/** For a resource that is not known yet, because its definition may have been created a moment ago. */
export const customLimits: BodyLimits = {
  bytesMax: requestBodyBytesMax,
  valuesMax: valuesMaxOf({ kind: '', isCustom: true }) + extraValuesMax,
};

/** Checks a body before it is decoded. Throws ApiError RequestEntityTooLarge. */
export function checkBody(request: HttpRequest, { bytesMax, valuesMax, stored, statusOf }: BodyLimits): void {
  if (request.body.length > bytesMax) throw requestEntityTooLarge(bytesMax);
  const isJsonPatch = mediaTypeOf(request.headers['content-type']) === 'application/json-patch+json';
  const max = isJsonPatch ? Math.max(valuesMax, jsonPatchValuesMin) : valuesMax;
  const count = upperBoundOfValues(request, max);
  if (count <= max || count <= roundTripValuesMax(stored?.object, max)) return;
  if (statusOf !== undefined && stored !== undefined) {
    const others = countValues({ ...stored.object, status: undefined });
    if (count <= others + statusValuesMaxOf(statusOf, stored.object)) return;
  }
  // Input that nests too deeply gets 400 at any size, as from the decoders.
  if (startsLikeJson(request.body) && measureJson(request.body).depthMax > nestingMax)
    throw badRequest(`the body of this request exceeded max depth of ${nestingMax}`);
  throw tooManyValues('the body of this request', max);
}

/** Returns the limit for a client that sends back what it has read, with some changes. */
function roundTripValuesMax(stored: ApiObject | undefined, valuesMax: number): number {
  return Math.max(countValues(stored) + growthStep, valuesMax + countValues(stored?.metadata.managedFields));
}

/** Reports whether a body that is only forwarded, and therefore not limited, may be decoded all the same. */
export function isCheapToDecode(request: HttpRequest): boolean {
  return upperBoundOfValues(request, customLimits.valuesMax) <= customLimits.valuesMax;
}

/** Returns the number of values in a body, or an estimate if that shows that there are at most `max`. */
function upperBoundOfValues({ body, headers }: HttpRequest, max: number): number {
  const isYaml = mediaTypeOf(headers['content-type']).endsWith('yaml');
  const mayHaveAliases = isYaml && body.includes(anchorMark) && body.includes(aliasMark);
  if (body.length <= max && !mayHaveAliases) return body.length;
  if (!isYaml)
    return startsWithMagic(body) ? countProtobufValues(body, countedValuesMax) : measureJson(body).count;
  // YAML must be parsed to be counted. Its parser has limits of its own, but its fast path for JSON has none.
  const jsonCount = startsLikeJson(body) ? measureJson(body).count : 0;
  if (jsonCount > max) return jsonCount;
  const read = readYaml(decodeUtf8(body));
  return read.ok ? countValues(read.value.value) : 0;
}

const [anchorMark, aliasMark] = ['&'.charCodeAt(0), '*'.charCodeAt(0)];

function startsLikeJson(body: Uint8Array): boolean {
  const first = String.fromCharCode(body.find((code) => code > 0x20 && code < 0x80) ?? 0);
  return first === '{' || first === '[';
}
