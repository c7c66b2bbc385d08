import { must } from '../../base/assert.ts';
import type { HttpRequest, HttpResponse } from '../../platform/http.ts';
import { bodyInWebSocket, type SendChunk } from '../../streaming/body-socket.ts';
import { offeredProtocols, webSocketHeaders } from '../../streaming/web-socket.ts';
import type { Serializer } from '../serialization/serializer.ts';

const newline = 0x0a;
const lengthBytes = 4;

/**
 * Returns a response that streams `frames`. If the client requests a WebSocket, with any subprotocol, each
 * event is one message. Every chunk must hold whole frames.
 */
export function watchResponse(
  { headers }: HttpRequest,
  { streamType }: Serializer,
  frames: AsyncIterable<Uint8Array>,
): HttpResponse {
  const socket = webSocketHeaders(headers, offeredProtocols(headers));
  if (socket === undefined)
    return { status: 200, headers: { 'content-type': must(streamType) }, body: frames };
  return bodyInWebSocket(
    socket.headers,
    frames,
    streamType === 'application/json' ? sendLines : sendMessages,
  );
}

const sendLines: SendChunk = (socket, chunk) => {
  let isFree = true;
  for (let start = 0, end = 0; start < chunk.length; start = end) {
    end = chunk.indexOf(newline, start) + 1 || chunk.length;
    isFree = socket.sendText(chunk.subarray(start, end));
  }
  return isFree;
};

/** Sends protobuf frames without their length prefixes. */
const sendMessages: SendChunk = (socket, chunk) => {
  const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.byteLength);
  let isFree = true;
  for (let start = 0, end = 0; start < chunk.length; start = end) {
    end = start + lengthBytes + view.getUint32(start);
    isFree = socket.send(chunk.subarray(start + lengthBytes, end));
  }
  return isFree;
};
