import { emptyBytes } from '../../base/bytes.ts';
import { dictionary } from '../../base/dictionary.ts';
import { ProtoWriter } from '../../base/protobuf.ts';
import type { Json } from '../meta/discovery.ts';
import { isMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';
import { v2Head } from './outline.ts';
import type { Encoding } from './outline.ts';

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
export const v2Protobuf: Encoding = {
  contentType: openApiV2ProtobufType,
  separatorBytes: 0,
  part(section, entries) {
    const writer = new ProtoWriter();
    sections[section].entries(writer, entries);
    return writer.finish();
  },
  envelope(lengths) {
    const writer = new ProtoWriter();
    headMessage(writer, v2Head);
    writer.fieldHeader(sections.paths.number, lengths.paths);
    const start = writer.finish();
    writer.fieldHeader(sections.schemas.number, lengths.schemas);
    return { start, middle: writer.finish(), end: emptyBytes };
  },
};

/** Encodes the values of one type. `fits` reports whether a value has that type. */
interface Encoder {
  fits(value: unknown): boolean;
  /** Encodes the value as field `number` of its message. */
  write(writer: ProtoWriter, number: number, value: unknown): void;
}
/** Encodes an object as the contents of a message. */
type Message = (writer: ProtoWriter, value: unknown) => void;
/** The field number and encoder for each JSON key. */
type Fields = Readonly<Record<string, readonly [number: number, form: Encoder]>>;

const text: Encoder = {
  fits: (value) => typeof value === 'string',
  write: (writer, number, value) => writer.elementString(number, value as string),
};
const flag: Encoder = {
  fits: (value) => typeof value === 'boolean',
  write: (writer, number, value) => writer.elementInt(number, value === true ? 1 : 0),
};
/** An int64, used for lengths and counts. */
const count: Encoder = {
  fits: (value) => Number.isSafeInteger(value) && (value as number) >= 0,
  write: (writer, number, value) => writer.elementInt(number, value as number),
};
const double: Encoder = {
  fits: (value) => typeof value === 'number',
  write(writer, number, value) {
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setFloat64(0, value as number, true);
    writer.elementFixed64(number, bytes);
  },
};
/** An arbitrary value. The field holds YAML, of which JSON is a subset. */
const any: Encoder = {
  fits: (value) => value !== undefined,
  write: (writer, number, value) =>
    writer.message(number, () => writer.elementString(2, stringifyJson(value))),
};
const each = (encoder: Encoder): Encoder => ({
  fits: Array.isArray,
  write(writer, number, value) {
    for (const one of value as readonly unknown[]) if (encoder.fits(one)) encoder.write(writer, number, one);
  },
});
const inner = (message: Message): Encoder => ({
  fits: isMap,
  write: (writer, number, value) => writer.message(number, () => message(writer, value)),
});
/** A message whose only field is the value, which is how gnostic represents unions and wrappers. */
const wrapped = (field: number, encoder: Encoder): Encoder => ({
  fits: (value) => encoder.fits(value),
  write: (writer, number, value) => writer.message(number, () => encoder.write(writer, field, value)),
});
/** Uses the first encoder that fits the value. */
const oneOf = (...encoders: readonly Encoder[]): Encoder => ({
  fits: (value) => encoders.some((encoder) => encoder.fits(value)),
  write: (writer, number, value) =>
    encoders.find((encoder) => encoder.fits(value))!.write(writer, number, value),
});
const named = (encoder: Encoder): Encoder => inner(pairs(1, encoder));

/** A map, encoded as a message of (name, value) pairs. */
function pairs(field: number, encoder: Encoder): Message {
  return (writer, value) => {
    for (const [name, one] of Object.entries(value as Json)) writePair(writer, field, name, encoder, one);
  };
}

function writePair(writer: ProtoWriter, field: number, name: string, encoder: Encoder, value: unknown): void {
  if (!encoder.fits(value)) return;
  const start = writer.begin(field);
  writer.elementString(1, name);
  encoder.write(writer, 2, value);
  writer.end(start);
}

/** Builds a message encoder. Keys that start with `x-` are written to `extensionField`. */
function message(makeFields: () => Fields, extensionField?: number): Message {
  // Built on first use, because the encoders refer to each other.
  let fields: Fields | undefined;
  return (writer, value) => {
    fields ??= dictionary(makeFields());
    for (const [key, one] of Object.entries(value as Json)) {
      const field = fields[key];
      if (field !== undefined) {
        const [number, encoder] = field;
        if (encoder.fits(one)) encoder.write(writer, number, one);
      } else if (extensionField !== undefined && key.startsWith('x-')) {
        writePair(writer, extensionField, key, any, one);
      }
    }
  };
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
const schema: Encoder = inner(schemaMessage);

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
const headMessage: Message = message(() => ({
  swagger: [1, text],
  info: [2, inner(message(() => ({ title: [1, text], version: [2, text] })))],
}));
const sections = {
  paths: { number: 8, entries: pairs(2, pathItem) },
  schemas: { number: 9, entries: pairs(1, schema) },
};
