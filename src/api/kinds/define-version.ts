import { canonicalizeAgain } from '../schema/canonical.ts';
import { must } from '../../base/assert.ts';
import type { JsonMap } from '../formats/json.ts';
import { apiVersionOf } from '../meta/resource.ts';
import type { Resource, Strategy, WriteContext } from '../meta/resource.ts';
import { structNamed } from '../schema/library.ts';
import { resourceInfo } from '../schema/resource-info.ts';
import { typeName } from '../schema/schema.ts';
import type { ApiObject } from '../types/meta.ts';

/** Converts objects between a served version and the storage version. The caller sets kind and apiVersion. */
export interface Conversion {
  toStored(object: JsonMap): JsonMap;
  fromStored(object: JsonMap): JsonMap;
}

/**
 * Defines another version of the resource `stored`, with the same storage keys. It converts each object and
 * delegates defaulting and validation to the storage version.
 */
export function defineVersion(groupVersion: string, stored: Resource, conversion: Conversion): Resource {
  const info = resourceInfo(groupVersion, stored.resource);
  const schema = structNamed(typeName(info.group, info.version, info.kind));
  const toStored = (object: ApiObject): ApiObject => converted(object, stored, conversion.toStored);
  const fromStored = (object: ApiObject): ApiObject =>
    converted(object, { ...info, schema }, conversion.fromStored);
  return {
    ...info,
    schema,
    storagePrefix: stored.storagePrefix,
    subresources: info.subresources.filter(({ name }) =>
      stored.subresources.some((served) => served.name === name),
    ),
    fieldReader(label) {
      const read = stored.fieldReader(label);
      return read && ((object) => read(toStored(object)));
    },
    cellsOf: (object, nowMillis) => stored.cellsOf(toStored(object), nowMillis),
    storedAs: { toStored, fromStored },
    strategy: strategyOf(stored.strategy, toStored, fromStored),
  };
}

function converted(
  object: ApiObject,
  to: Pick<Resource, 'group' | 'version' | 'kind' | 'schema'>,
  convert: (object: JsonMap) => JsonMap,
): ApiObject {
  const apiVersion = apiVersionOf(to);
  if (object.apiVersion === apiVersion) return object;
  const result = canonicalizeAgain(
    { ...convert(object as unknown as JsonMap), kind: to.kind, apiVersion },
    to.schema,
  );
  const { value } = must(result.ok ? result.value : undefined, () => (result.ok ? '' : result.error));
  return value as unknown as ApiObject;
}

function strategyOf(
  strategy: Strategy,
  toStored: (object: ApiObject) => ApiObject,
  fromStored: (object: ApiObject) => ApiObject,
): Strategy {
  const { gracefulDeletion, prepareForStatusUpdate, validateStatusUpdate, warningsOf } = strategy;
  return {
    ...strategy,
    applyDefaults: (object) => fromStored(strategy.applyDefaults(toStored(object))),
    prepareForCreate: (object, context) => fromStored(strategy.prepareForCreate(toStored(object), context)),
    prepareForUpdate: (object, old) => fromStored(strategy.prepareForUpdate(toStored(object), toStored(old))),
    validate: (object) => strategy.validate(toStored(object)),
    validateUpdate: (object, old) => strategy.validateUpdate(toStored(object), toStored(old)),
    ...(gracefulDeletion && {
      gracefulDeletion: (object: ApiObject, seconds: number | undefined) =>
        gracefulDeletion(toStored(object), seconds),
    }),
    ...(prepareForStatusUpdate && {
      prepareForStatusUpdate: (object: ApiObject, old: ApiObject, context: WriteContext) =>
        fromStored(prepareForStatusUpdate(toStored(object), toStored(old), context)),
    }),
    ...(validateStatusUpdate && {
      validateStatusUpdate: (object: ApiObject, old: ApiObject) =>
        validateStatusUpdate(toStored(object), toStored(old)),
    }),
    ...(warningsOf && {
      warningsOf: (object: ApiObject, old?: ApiObject) => warningsOf(toStored(object), old && toStored(old)),
    }),
  };
}
