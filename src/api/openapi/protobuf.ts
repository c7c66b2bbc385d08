import { concatBytes, encodeUtf8 } from '../../base/bytes.ts';
import { dictionary } from '../../base/dictionary.ts';
import type { Json } from '../meta/discovery.ts';
import { isMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';

/**
 * The media types for the protobuf form of `GET /openapi/v2`: the one in Accept, and the one in Content-Type.
 */
export const openApiV2ProtobufRange = 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf';
export const openApiV2ProtobufType = 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf';

/**
 * Encodes the OpenAPI v2 document as gnostic's openapi.v2.Document. kubectl reads only this form. It needs
 * the document for manifests of kind List, which it validates on the client.
 *
 * Schemas of custom resources and extension API servers can contain keywords that have no field here, or
 * values of the wrong type. Both are omitted.
 */
export function encodeOpenApiV2(document: Json): Uint8Array {
  return documentMessage(document);
}

/** Encodes the values of one type. `fits` reports whether a value has that type. */
interface Encoder {
  fits(value: unknown): boolean;
  /** Encodes the value as field `number` of its message. */
  write(number: number, value: unknown): Uint8Array;
}
/** Encodes an object as the contents of a message. */
type Message = (value: unknown) => Uint8Array;
/** The field number and encoder for each JSON key. */
type Fields = Readonly<Record<string, readonly [number: number, form: Encoder]>>;

const text: Encoder = {
  fits: (value) => typeof value === 'string',
  write: (number, value) => lengthDelimited(number, encodeUtf8(value as string)),
};
const flag: Encoder = {
  fits: (value) => typeof value === 'boolean',
  write: (number, value) => new Uint8Array([...varint(number * 8), value === true ? 1 : 0]),
};
/** An int64, used for lengths and counts. */
const count: Encoder = {
  fits: (value) => Number.isSafeInteger(value) && (value as number) >= 0,
  write: (number, value) => new Uint8Array([...varint(number * 8), ...varint(value as number)]),
};
const double: Encoder = {
  fits: (value) => typeof value === 'number',
  write(number, value) {
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setFloat64(0, value as number, true);
    return concatBytes([new Uint8Array(varint(number * 8 + 1)), bytes]);
  },
};
/** An arbitrary value. The field holds YAML, of which JSON is a subset. */
const any: Encoder = {
  fits: (value) => value !== undefined,
  write: (number, value) => lengthDelimited(number, text.write(2, stringifyJson(value))),
};
const each = (encoder: Encoder): Encoder => ({
  fits: Array.isArray,
  write: (number, value) =>
    concatBytes(
      (value as readonly unknown[])
        .filter((one) => encoder.fits(one))
        .map((one) => encoder.write(number, one)),
    ),
});
const inner = (message: Message): Encoder => ({
  fits: isMap,
  write: (number, value) => lengthDelimited(number, message(value)),
});
/** A message whose only field is the value, which is how gnostic represents unions and wrappers. */
const wrapped = (field: number, encoder: Encoder): Encoder => ({
  fits: (value) => encoder.fits(value),
  write: (number, value) => lengthDelimited(number, encoder.write(field, value)),
});
/** Uses the first encoder that fits the value. */
const oneOf = (...encoders: readonly Encoder[]): Encoder => ({
  fits: (value) => encoders.some((encoder) => encoder.fits(value)),
  write: (number, value) => encoders.find((encoder) => encoder.fits(value))!.write(number, value),
});
/** A map, encoded as a message of (name, value) pairs. */
const named = (encoder: Encoder, field = 1): Encoder => ({
  fits: isMap,
  write: (number, value) =>
    lengthDelimited(
      number,
      concatBytes(
        Object.entries(value as Json)
          .filter(([, one]) => encoder.fits(one))
          .map(([name, one]) =>
            lengthDelimited(field, concatBytes([text.write(1, name), encoder.write(2, one)])),
          ),
      ),
    ),
});

/** Builds a message encoder. Keys that start with `x-` are written to `extensionField`. */
function message(makeFields: () => Fields, extensionField?: number): Message {
  // Built on first use, because the encoders refer to each other.
  let fields: Fields | undefined;
  return (value) =>
    concatBytes(
      Object.entries(value as Json).flatMap(([key, one]) => {
        fields ??= dictionary(makeFields());
        const [number, encoder] = fields[key] ?? [];
        if (number !== undefined) return encoder?.fits(one) === true ? [encoder.write(number, one)] : [];
        if (extensionField === undefined || !key.startsWith('x-')) return [];
        return [lengthDelimited(extensionField, concatBytes([text.write(1, key), any.write(2, one)]))];
      }),
    );
}

const schemaMessage: Message = message(
  () => ({
    $ref: [1, text],
    format: [2, text],
    title: [3, text],
    description: [4, text],
    default: [5, any],
    multipleOf: [6, double],
    maximum: [7, double],
    exclusiveMaximum: [8, flag],
    minimum: [9, double],
    exclusiveMinimum: [10, flag],
    maxLength: [11, count],
    minLength: [12, count],
    pattern: [13, text],
    maxItems: [14, count],
    minItems: [15, count],
    uniqueItems: [16, flag],
    maxProperties: [17, count],
    minProperties: [18, count],
    required: [19, each(text)],
    enum: [20, each(any)],
    additionalProperties: [21, oneOf(wrapped(1, schema), wrapped(2, flag))],
    type: [22, oneOf(wrapped(1, text), wrapped(1, each(text)))],
    items: [23, wrapped(1, schema)],
    allOf: [24, each(schema)],
    properties: [25, named(schema)],
    example: [30, any],
  }),
  31,
);
const schema: Encoder = inner((value) => schemaMessage(value));

const bodyParameter = inner(
  message(() => ({
    description: [1, text],
    name: [2, text],
    in: [3, text],
    required: [4, flag],
    schema: [5, schema],
  })),
);
const queryParameter = inner(
  message(() => ({
    required: [1, flag],
    in: [2, text],
    description: [3, text],
    name: [4, text],
    type: [6, text],
    uniqueItems: [20, flag],
  })),
);
const pathParameter = inner(
  message(() => ({
    required: [1, flag],
    in: [2, text],
    description: [3, text],
    name: [4, text],
    type: [5, text],
    uniqueItems: [19, flag],
  })),
);
/** A parameter, by location. Kubernetes uses no header or form parameters. */
const parameter = oneOf(
  atLocation('body', wrapped(1, wrapped(1, bodyParameter))),
  atLocation('path', wrapped(1, wrapped(2, wrapped(4, pathParameter)))),
  atLocation('query', wrapped(1, wrapped(2, wrapped(3, queryParameter)))),
);

function atLocation(location: string, encoder: Encoder): Encoder {
  return { ...encoder, fits: (value) => isMap(value) && value['in'] === location };
}

const response = inner(message(() => ({ description: [1, text], schema: [2, wrapped(1, schema)] })));
const operation = inner(
  message(
    () => ({
      tags: [1, each(text)],
      description: [3, text],
      operationId: [5, text],
      produces: [6, each(text)],
      consumes: [7, each(text)],
      parameters: [8, each(parameter)],
      responses: [9, named(wrapped(1, response))],
      schemes: [10, each(text)],
    }),
    13,
  ),
);
const pathItem = inner(
  message(() => ({
    get: [2, operation],
    put: [3, operation],
    post: [4, operation],
    delete: [5, operation],
    options: [6, operation],
    head: [7, operation],
    patch: [8, operation],
    parameters: [9, each(parameter)],
  })),
);
const documentMessage: Message = message(() => ({
  swagger: [1, text],
  info: [2, inner(message(() => ({ title: [1, text], version: [2, text] })))],
  paths: [8, named(pathItem, 2)],
  definitions: [9, named(schema)],
}));

/** Encodes a length-delimited field. */
function lengthDelimited(number: number, bytes: Uint8Array): Uint8Array {
  return concatBytes([new Uint8Array([...varint(number * 8 + 2), ...varint(bytes.length)]), bytes]);
}

function varint(value: number): number[] {
  const bytes: number[] = [];
  let left = value;
  for (; left > 127; left = Math.floor(left / 128)) bytes.push((left % 128) + 128);
  return [...bytes, left];
}
