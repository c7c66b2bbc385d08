import { requestEntityTooLarge } from '../../api/meta/errors.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { startsWithMagic } from '../../api/schema/protobuf-envelope.ts';
import { countJsonValues, countProtobufValues, countValues } from '../../api/schema/value-count.ts';
import { requestBodyBytesMax } from '../../platform/http.ts';
import type { HttpRequest } from '../../platform/http.ts';
import type { ResourceRequest } from '../requests/request-info.ts';
import type { EncodedObject } from '../serialization/encoded-object.ts';
import { mediaTypeOf } from '../serialization/negotiation.ts';
import { growthStep, managedValuesMax, tooManyValues, valuesMaxOf } from './object-limits.ts';

/** The limits of one request's body, which depend on what the request is for. */
export interface BodyLimits {
  readonly bytesMax: number;
  readonly valuesMax: number;
  /** The object that the request changes. A body may be as large as this, whatever `valuesMax` is. */
  readonly stored?: EncodedObject | undefined;
}

/** For reviews, options and other bodies that are not stored. A review may list thousands of groups. */
export const messageLimits: BodyLimits = { bytesMax: 256 * 1024, valuesMax: 10_000 };

const messageSubresources: ReadonlySet<string | undefined> = new Set([
  'binding',
  'eviction',
  'scale',
  'token',
]);

/** A JSON patch may have 10,000 operations, and each has up to four values of its own. */
const patchValuesMin = 50_000;

/** Returns the limits of a request for a stored resource. */
export function bodyLimitsOf(
  { verb, subresource }: ResourceRequest,
  resource: Resource,
  stored: EncodedObject | undefined,
): BodyLimits {
  const hasObject = verb === 'create' || verb === 'update' || verb === 'patch';
  if (!hasObject || messageSubresources.has(subresource)) return { ...messageLimits, stored };
  const own = valuesMaxOf(resource);
  // The body may also have managedFields.
  const valuesMax = Math.max(patchValuesMin, own + Math.min(own, managedValuesMax));
  return { bytesMax: requestBodyBytesMax, valuesMax, stored };
}

/** For a resource that is not known yet, because its definition may have been created a moment ago. */
export const customLimits: BodyLimits = {
  bytesMax: requestBodyBytesMax,
  valuesMax: valuesMaxOf({ kind: '', isCustom: true }) + managedValuesMax,
};

/** Checks a body before it is decoded. Throws ApiError RequestEntityTooLarge. */
export function checkBody(request: HttpRequest, { bytesMax, valuesMax, stored }: BodyLimits): void {
  if (request.body.length > bytesMax) throw requestEntityTooLarge(bytesMax);
  if (hasAtMost(request, valuesMax)) return;
  const storedMax = stored === undefined ? 0 : countValues(stored.object) + growthStep;
  if (storedMax <= valuesMax || !hasAtMost(request, storedMax))
    throw tooManyValues('the body of this request', valuesMax);
}

/** Reports whether a body that is only forwarded, and therefore not limited, may be decoded all the same. */
export function isCheapToDecode(request: HttpRequest): boolean {
  return hasAtMost(request, customLimits.valuesMax);
}

function hasAtMost({ body, headers }: HttpRequest, valuesMax: number): boolean {
  if (body.length <= valuesMax) return true;
  if (startsWithMagic(body)) return countProtobufValues(body, valuesMax) <= valuesMax;
  // The values of YAML are known only after parsing, which has limits of its own.
  if (mediaTypeOf(headers['content-type']).endsWith('yaml') && !startsLikeJson(body)) return true;
  return countJsonValues(body) <= valuesMax;
}

function startsLikeJson(body: Uint8Array): boolean {
  const first = String.fromCharCode(body.find((code) => code > 0x20 && code < 0x80) ?? 0);
  return first === '{' || first === '[';
}
