import { expect, it, vi } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { ChannelSocket } from '../../src/streaming/channel-socket.ts';

/** Builds a short text frame with an all-zero mask. */
function frameOf(text: string): Uint8Array {
  return Uint8Array.of(0x81, 0x80 | text.length, 0, 0, 0, 0, ...encodeUtf8(text));
}

it('closes a connection that sends invalid base64', () => {
  const stream = {
    remoteHost: 'there',
    isWrittenOut: false,
    write: vi.fn(() => true),
    end: vi.fn(),
    pause() {},
    resume() {},
    destroy() {},
  };
  const message = vi.fn();
  const { socket } = new ChannelSocket(stream, 'base64.channel.k8s.io', {
    message,
    drained() {},
    closed() {},
  });
  for (const text of ['0aGk=', '0!!', '0aGk=']) socket.data(frameOf(text));
  expect(message.mock.calls).toEqual([[0, encodeUtf8('hi')]]);
  expect(stream.write.mock.calls).toEqual([[Uint8Array.of(0x88, 2, 1007 >> 8, 1007 & 0xff)]]);
  expect(stream.end).toHaveBeenCalledOnce();
});
