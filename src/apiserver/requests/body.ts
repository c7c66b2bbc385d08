import { badRequest, unsupportedMediaType } from '../../api/meta/errors.ts';
import { textOf } from '../../api/formats/json.ts';
import { decodeProtobuf } from '../../api/formats/protobuf.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { wrongVersion } from '../../api/schema/decode-errors.ts';
import type { TypeReference } from '../../api/schema/schema.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import type { Decoded, FieldValidation } from '../../api/schema/decode.ts';
import { decodeJson, decodeYaml } from '../../api/schema/decode.ts';
import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import type { HttpRequest } from '../../platform/http.ts';
import { json } from '../serialization/json.ts';
import { mediaTypeOf } from '../serialization/negotiation.ts';
import { protobuf } from '../serialization/protobuf.ts';
import { yaml } from '../serialization/yaml.ts';

/**
 * Decodes a request body as `type`, according to its Content-Type, which defaults to JSON. Throws ApiError.
 */
export function decodeBody(request: HttpRequest, type: TypeReference, mode: FieldValidation): Decoded {
  const mediaType = mediaTypeOf(request.headers['content-type']);
  if (mediaType === '' || mediaType === json.contentType)
    return valueOf(decodeJson(request.body, type, mode));
  if (mediaType === yaml.contentType) return valueOf(decodeYaml(request.body, type, mode));
  const accepted = [json.contentType, yaml.contentType];
  // Custom resources have no protobuf schema.
  if (typeof type !== 'string') throw unsupportedMediaType(accepted);
  if (mediaType === protobuf.contentType) return valueOf(decodeProtobuf(request.body, type));
  throw unsupportedMediaType([...accepted, protobuf.contentType]);
}

/** Returns a kind's schema type: a name such as `v1.Pod`, or the schema of a custom resource. */
export function schemaTypeOf(
  kind: Pick<Resource, 'group' | 'version' | 'kind'> & Partial<Pick<Resource, 'isCustom' | 'schema'>>,
): TypeReference {
  if (kind.isCustom === true && kind.schema !== undefined) return kind.schema;
  return `${apiVersionOf(kind)}.${kind.kind}`;
}

/**
 * Checks a decoded body against the request. Its kind and namespace must be absent or match, and its name
 * must match the URL's, if there is one. Throws ApiError BadRequest.
 */
export function asObjectOf(
  resource: Pick<Resource, 'group' | 'version' | 'kind'>,
  body: Readonly<Record<string, unknown>>,
  place: { readonly namespace?: string | undefined; readonly name?: string | undefined },
): NewObject<ApiObject> {
  const apiVersion = apiVersionOf(resource);
  const { kind } = resource;
  const { apiVersion: givenVersion, kind: givenKind, metadata: givenMetadata, ...rest } = body;
  if (isGiven(givenVersion) && givenVersion !== apiVersion)
    throw wrongVersion(textOf(givenVersion), apiVersion);
  if (isGiven(givenKind) && givenKind !== kind) {
    throw badRequest(`${textOf(givenKind)} in version "${apiVersion}" cannot be handled as a ${kind}`);
  }
  const metadata = { ...(givenMetadata as NewObject<ApiObject>['metadata'] | undefined) };
  // Tools set a namespace on everything that they apply, so drop it for cluster-scoped kinds
  // (rest.EnsureObjectNamespaceMatchesRequestNamespace).
  if (place.namespace === undefined) delete metadata.namespace;
  else if (isGiven(metadata.namespace) && metadata.namespace !== place.namespace) {
    throw badRequest('the namespace of the provided object does not match the namespace sent on the request');
  }
  if (place.name !== undefined && !isGiven(metadata.name)) {
    throw badRequest(
      `the name of the object (${place.name} based on URL) was undeterminable: name must be provided`,
    );
  }
  if (place.name !== undefined && metadata.name !== place.name) {
    throw badRequest(
      `the name of the object (${metadata.name}) does not match the name on the URL (${place.name})`,
    );
  }
  if (place.namespace !== undefined) metadata.namespace = place.namespace;
  return { kind, apiVersion, metadata, ...rest };
}

function isGiven(value: unknown): boolean {
  return value !== undefined && value !== '';
}

function valueOf<T>(
  result: { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: Error },
): T {
  if (!result.ok) throw result.error;
  return result.value;
}
