import type { JsonMap } from '../../api/formats/json.ts';
import {
  encodeProtobuf,
  encodeProtobufList,
  encodeProtobufMessage,
  protobufListItem,
  schemaTypeOfObject,
} from '../../api/formats/protobuf.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { ProtoWriter } from '../../base/protobuf.ts';
import { itemsInRuns, mapInSlices } from './list-run.ts';
import type { Serializer } from './serializer.ts';

const contentType = 'application/vnd.kubernetes.protobuf';

/** Encodes built-in kinds as protobuf in Kubernetes' envelope. */
export const protobuf: Serializer = {
  contentType,
  streamType: `${contentType};stream=watch`,
  encode: (value) => encodeProtobuf(value, schemaTypeOfObject(value)),
  encodeObject: ({ exactObject: object }) =>
    encodeProtobuf(object as unknown as JsonMap, schemaTypeOfObject(object)),
  *encodeList(head, objects) {
    const items = yield* itemsInRuns(objects, 'protobufRun', ({ message }) => protobufListItem(message));
    return encodeProtobufList(head, items);
  },
  *encodeMappedList(head, objects, itemOf) {
    const items = yield* mapInSlices(objects, ({ object }) =>
      protobufListItem(encodeProtobufMessage(itemOf(object) as unknown as ApiObject)),
    );
    return encodeProtobufList(head, items.flat());
  },
  frame(type, encoded) {
    // A four-byte length, then WatchEvent { 1: type, 2: RawExtension { 1: raw } } without an envelope.
    const writer = new ProtoWriter(encoded.length + 64);
    writer.literal(new Uint8Array(4));
    writer.elementString(1, type);
    writer.message(2, () => writer.elementBytes(1, encoded));
    const frame = writer.finish();
    new DataView(frame.buffer, frame.byteOffset).setUint32(0, frame.length - 4);
    return frame;
  },
};
