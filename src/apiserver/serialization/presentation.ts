import { badRequest } from '../../api/meta/errors.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { apiVersionOf, listKindOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { partialMetadata, rowOf, toTable } from '../../api/meta/table.ts';
import type { MetaVersion, TableOptions, Tabular } from '../../api/meta/table.ts';
import type { ApiObject, ListMeta } from '../../api/types/meta.ts';
import type { Sliced } from '../../base/sliced.ts';
import type { SeenEvent } from '../watch/cache-event.ts';
import type { EncodedObject } from './encoded-object.ts';
import { json, tablePieces } from './json.ts';
import { mapInSlices } from './list-run.ts';
import type { Representation } from './negotiation.ts';
import type { ListHead, Serializer } from './serializer.ts';
import { sharedPresentation } from './shared-presentation.ts';

/**
 * Encodes the objects of one response in its media type and form: in full, as a Table, or as metadata only.
 */
export interface Presentation {
  readonly serializer: Serializer;
  object(object: EncodedObject): Uint8Array;
  value(object: ApiObject): Uint8Array;
  /** Returns the pieces of a list body. */
  list(objects: readonly EncodedObject[], meta: Partial<ListMeta>): Sliced<readonly Uint8Array[]>;
  /** Returns the frame of a watch event. */
  event(seen: SeenEvent): Uint8Array;
  /** Returns the frame of a bookmark event. */
  bookmark(object: ApiObject): Uint8Array;
}

const metadataListKind = 'PartialObjectMetadataList';

/** The properties of a kind that presentation needs. */
type Kind = Tabular & Pick<Resource, 'isCustom' | 'listKind'>;

/**
 * Returns the presentation for a negotiated representation. Throws ApiError BadRequest for an invalid
 * `includeObject`.
 */
export function presentationOf(
  { form, serializer, metaVersion = 'meta.k8s.io/v1', isShared = false }: Representation,
  kind: Kind,
  query: URLSearchParams,
  nowMillis: () => number,
): Presentation {
  switch (form) {
    case 'object': {
      const head = {
        kind: listKindOf(kind),
        apiVersion: apiVersionOf(kind),
        isCustom: kind.isCustom === true,
      };
      const encoded = wholeObjects(serializer, head);
      return isShared ? { ...encoded, ...sharedPresentation(head) } : encoded;
    }
    case 'metadata': {
      const encoded = metadataOnly(serializer, metaVersion);
      const head = { kind: metadataListKind, apiVersion: metaVersion };
      return isShared ? { ...encoded, ...sharedPresentation(head, metaVersion) } : encoded;
    }
    case 'table':
      return tables(
        serializer,
        kind,
        { includeObject: includeObjectOf(query), apiVersion: metaVersion },
        nowMillis,
      );
  }
}

function wholeObjects(serializer: Serializer, head: Required<Omit<ListHead, 'metadata'>>): Presentation {
  return {
    serializer,
    object: (object) => serializer.encodeObject(object),
    value: (object) => serializer.encode(object as unknown as JsonMap),
    list: (objects, metadata) =>
      serializer.encodeList(
        // Lists of custom resources always have a `continue` field.
        { ...head, metadata: head.isCustom ? { continue: '', ...metadata } : metadata },
        objects,
      ),
    event: (seen) => seen.frame(serializer),
    bookmark: (object) => frameOf(serializer, 'BOOKMARK', object),
  };
}

function metadataOnly(serializer: Serializer, apiVersion: MetaVersion): Presentation {
  const partial = (object: ApiObject): JsonMap => partialMetadata(object, apiVersion);
  return {
    serializer,
    object: ({ outline }) => serializer.encode(partial(outline)),
    value: (object) => serializer.encode(partial(object)),
    *list(objects, metadata) {
      const head = { kind: metadataListKind, apiVersion, metadata };
      // The protobuf fields of the beta list are not numbered as those of other lists.
      if (serializer.encodeMappedList !== undefined && apiVersion === 'meta.k8s.io/v1')
        return yield* serializer.encodeMappedList(head, objects, partial);
      return [
        serializer.encode({ ...head, items: yield* mapInSlices(objects, ({ outline }) => partial(outline)) }),
      ];
    },
    event: ({ type, object }) => frameOf(serializer, type, partial(object.outline)),
    bookmark: (object) => frameOf(serializer, 'BOOKMARK', partial(object)),
  };
}

function tables(
  serializer: Serializer,
  kind: Kind,
  shape: Pick<TableOptions, 'includeObject' | 'apiVersion'>,
  nowMillis: () => number,
): Presentation {
  // In a watch, only the first event carries the column definitions.
  let columnDefinitions = true;
  const tableOf = (
    objects: readonly ApiObject[],
    metadata: Partial<ListMeta>,
    options: Partial<TableOptions> = {},
  ): JsonMap =>
    toTable(kind, objects, { ...shape, now: nowMillis(), ...options }, metadata) as unknown as JsonMap;
  const one = (object: ApiObject, options?: Partial<TableOptions>): JsonMap =>
    tableOf([object], { resourceVersion: object.metadata.resourceVersion }, options);
  const next = (type: string, object: ApiObject, options?: Partial<TableOptions>): Uint8Array => {
    const frame = frameOf(serializer, type, one(object, { ...options, columnDefinitions }));
    columnDefinitions = false;
    return frame;
  };
  return {
    serializer,
    object: ({ exactObject }) => serializer.encode(one(exactObject)),
    value: (object) => serializer.encode(one(object)),
    *list(objects, metadata) {
      if (serializer !== json || shape.includeObject === 'None' || shape.apiVersion !== 'meta.k8s.io/v1')
        return [
          serializer.encode(tableOf(yield* mapInSlices(objects, ({ exactObject }) => exactObject), metadata)),
        ];
      const now = nowMillis();
      return yield* tablePieces(tableOf([], metadata), objects, shape.includeObject, (object) =>
        rowOf(kind, object, now),
      );
    },
    event: ({ type, object }) => next(type, object.exactObject),
    bookmark(object) {
      // The client needs the annotation that marks the end of the initial events.
      const needsMetadata = shape.includeObject === 'None' && object.metadata.annotations !== undefined;
      return next('BOOKMARK', object, needsMetadata ? { includeObject: 'Metadata' } : {});
    },
  };
}

function frameOf(serializer: Serializer, type: string, value: object): Uint8Array {
  return serializer.frame(type, serializer.encode(value as JsonMap));
}

function includeObjectOf(query: URLSearchParams): TableOptions['includeObject'] {
  const text = query.get('includeObject') ?? '';
  if (text === '' || text === 'Metadata') return 'Metadata';
  if (text === 'None' || text === 'Object') return text;
  throw badRequest(
    `Unable to convert to Table as requested: includeObject: Invalid value: "${text}": must be 'Metadata', 'Object', 'None', or empty`,
  );
}
