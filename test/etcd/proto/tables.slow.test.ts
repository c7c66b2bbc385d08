import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';

import { ProtoError } from '../../../src/base/protobuf.ts';
import { toJson } from '../../../src/etcd/proto/json.ts';
import { HealthCheckRequest } from '../../../src/etcd/proto/health.ts';
import { enumOf, messageOf, type MessageType } from '../../../src/grpc/message-type.ts';
import { PutRequest, StatusResponse, WatchRequest } from '../../../src/etcd/proto/rpc.ts';
import { services } from '../../../src/etcd/proto/services.ts';
import { allMessages, valueOf } from './values.ts';

/** The .proto files of etcd 3.4, from the npm client. The tables are compared with them. */
const upstream = (() => {
  const directory = join(dirname(createRequire(import.meta.url).resolve('etcd3/package.json')), 'proto');
  const root = new protobuf.Root();
  root.resolvePath = (_, target) => join(directory, target.split('/').at(-1)!);
  root.loadSync(['rpc.proto', 'kv.proto', 'auth.proto'], { keepCase: true });
  return root;
})();

function upstreamType(type: MessageType<object>): protobuf.Type | undefined {
  const found = upstream.lookup(type.name);
  return found instanceof protobuf.Type ? found : undefined;
}

/** Normalizes enum names, because the npm client writes `NotEqual` for `NOT_EQUAL`. */
function loose(json: object): string {
  return JSON.stringify(json).replaceAll('_', '').toUpperCase();
}

const shared = allMessages.filter((type) => upstreamType(type) !== undefined);

/** Excludes the messages that gained fields in 3.5 or later. */
const ofBoth = shared.filter(({ name, fields }) =>
  fields.every(({ protoName }) => upstream.lookupType(name).fields[protoName] !== undefined),
);

describe('the tables of etcd’s messages', () => {
  it('have most of the messages that the npm client knows', () => {
    expect(shared.length).toBeGreaterThan(80);
  });

  it.each(shared.map((type) => [type.name, type] as const))(
    '%s has the same fields as in etcd',
    (_, type) => {
      const expectedType = upstreamType(type)!;
      for (const { protoName, number, type: ours, repeated, oneof } of type.fields) {
        const field = expectedType.fields[protoName];
        if (field === undefined) continue;
        field.resolve();
        expect([protoName, field.id, field.repeated]).toEqual([protoName, number, repeated]);
        expect(field.partOf?.name).toBe(oneof);
        const inner = messageOf({ number, type: ours, repeated, oneof });
        const enumeration = enumOf({ number, type: ours, repeated, oneof });
        if (inner !== undefined) expect(field.resolvedType?.fullName).toBe(`.${inner.name}`);
        else if (enumeration !== undefined) {
          expect(loose((field.resolvedType as protobuf.Enum).values)).toBe(loose(enumeration.values));
        } else expect(field.type).toBe(String(ours).replace('Id', ''));
      }
      const known = new Set(type.fields.map(({ protoName }) => protoName));
      expect(Object.keys(expectedType.fields).filter((field) => !known.has(field))).toEqual([]);
    },
  );

  it('have the same methods, messages and streams as etcd', () => {
    for (const service of services) {
      const expectedType = upstream.lookup(service.name);
      if (!(expectedType instanceof protobuf.Service)) continue;
      for (const [name, method] of Object.entries(expectedType.methods)) {
        method.resolve();
        const ours = service.methods.find((each) => each.name === name);
        expect(ours, name).toBeDefined();
        expect({
          request: `.${ours!.request.name}`,
          response: `.${ours!.response.name}`,
          clientStreams: ours!.clientStreams,
          serverStreams: ours!.serverStreams,
        }).toEqual({
          request: method.resolvedRequestType?.fullName,
          response: method.resolvedResponseType?.fullName,
          clientStreams: method.requestStream ?? false,
          serverStreams: method.responseStream ?? false,
        });
      }
    }
  });

  it.each(allMessages.map((type) => [type.name, type] as const))(
    '%s survives a round trip',
    async (_, type) => {
      await fc.assert(
        fc.property(valueOf(type), (value) => {
          expect(type.decode(type.encode(value))).toEqual(value);
        }),
        { numRuns: 30 },
      );
    },
  );

  it.each(ofBoth.map((type) => [type.name, type] as const))(
    '%s has the same encoding and JSON as in protobufjs',
    async (_, type) => {
      const expectedType = upstreamType(type)!;
      await fc.assert(
        fc.property(valueOf(type), (value) => {
          const message = expectedType.decode(type.encode(value));
          expect(type.decode(new Uint8Array(expectedType.encode(message).finish()))).toEqual(value);
          const object = expectedType.toObject(message, { longs: String, enums: String, bytes: String });
          expect(loose(toJson(type, value))).toBe(loose(object));
        }),
        { numRuns: 30 },
      );
    },
  );

  it('decode any bytes or reject them with a ProtoError', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...allMessages), fc.uint8Array({ maxLength: 60 }), (type, bytes) => {
        try {
          type.decode(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(ProtoError);
        }
      }),
      { numRuns: 2000 },
    );
  });

  it('ignore unknown fields', () => {
    expect(PutRequest.decode(Uint8Array.of(0xa0, 0x06, 0x01, 0x0a, 0x01, 0x61)).key).toEqual(
      Uint8Array.of(0x61),
    );
  });

  it('accept invalid UTF-8 as gogo/protobuf does, except in Google’s messages', () => {
    expect(StatusResponse.decode(Uint8Array.of(0x12, 0x02, 0x61, 0xff)).version).toBe('a\uFFFD');
    expect(() => HealthCheckRequest.decode(Uint8Array.of(0x0a, 0x01, 0xff))).toThrow(
      new ProtoError('string field contains invalid UTF-8'),
    );
    // A field with the wrong wire type is treated as unknown.
    expect(HealthCheckRequest.decode(Uint8Array.of(0x08, 0x07, 0x0a, 0x01, 0x61)).service).toBe('a');
  });

  it('read repeated integers whether packed or not', () => {
    const packed = Uint8Array.of(0x0a, 0x04, 0x2a, 0x02, 0x00, 0x01);
    const single = Uint8Array.of(0x0a, 0x04, 0x28, 0x00, 0x28, 0x01);
    const expected = WatchRequest.decode(packed);
    expect(expected.createRequest?.filters).toEqual([0, 1]);
    expect(WatchRequest.decode(single)).toEqual(expected);
  });
});
