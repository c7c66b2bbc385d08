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

/** Reads a body as the schema type `type`, in whatever form it came. No Content-Type is JSON. @throws ApiError */
export function decodeBody(request: HttpRequest, type: TypeReference, mode: FieldValidation): Decoded {
  const mediaType = mediaTypeOf(request.headers['content-type']);
  if (mediaType === '' || mediaType === json.contentType)
    return valueOf(decodeJson(request.body, type, mode));
  if (mediaType === yaml.contentType) return valueOf(decodeYaml(request.body, type, mode));
  const accepted = [json.contentType, yaml.contentType];
  // Nothing says what fields of custom resources are in protobuf.
  if (typeof type !== 'string') throw unsupportedMediaType(accepted);
  if (mediaType === protobuf.contentType) return valueOf(decodeProtobuf(request.body, type));
  throw unsupportedMediaType([...accepted, protobuf.contentType]);
}

/** The schema type of a kind's objects: `v1.Pod`, or what a client has defined. */
export function schemaTypeOf(
  kind: Pick<Resource, 'group' | 'version' | 'kind'> & Partial<Pick<Resource, 'isCustom' | 'schema'>>,
): TypeReference {
  if (kind.isCustom === true && kind.schema !== undefined) return kind.schema;
  return `${apiVersionOf(kind)}.${kind.kind}`;
}

/**
 * A decoded body as an object of the resource, in the place the URL names: its kind must be the resource's
 * (or absent), its namespace and name those of the URL (or absent). @throws ApiError BadRequest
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
  // Tools put one namespace on all that they apply: where there can be none, it is dropped (rest.EnsureObjectNamespaceMatchesRequestNamespace).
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
