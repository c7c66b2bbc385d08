import { describe, expect, it, vi } from 'vitest';

import type { ByteStream, StreamEvents } from '../../src/platform/streams.ts';
import { Relay } from '../../src/proxy/relay.ts';
import { Tunnel } from '../../src/streaming/tunnel.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';

/** Returns a stream whose write buffer is always full. */
function slowStream() {
  return {
    remoteHost: 'there',
    isWrittenOut: false,
    write: () => false,
    end: vi.fn(),
    pause() {},
    resume() {},
    destroy: vi.fn(),
  };
}

/** Each function connects `other` to a second stream and returns that stream's handlers. */
const connectors: Readonly<Record<string, (other: ByteStream) => Promise<StreamEvents>>> = {
  async tunnel(other) {
    const tunnel = new Tunnel();
    tunnel.first(other);
    return tunnel.second(slowStream());
  },
  async relay(other) {
    const platform = createOsPlatform({ hostname: 'relay' });
    vi.spyOn(platform.network.streams, 'connect').mockResolvedValue(other);
    const relay = new Relay(platform, slowStream());
    await relay.connect([{ ip: 'there', port: 1 }], 1);
    return relay.clientEvents;
  },
};

describe.each(Object.entries(connectors))('a %s', (_, join) => {
  it('flushes one side’s data after its orderly close', async () => {
    const other = slowStream();
    const events = await join(other);
    events.data(Uint8Array.of(1));
    events.ended();
    events.closed();
    expect(other.end).toHaveBeenCalled();
    expect(other.destroy).not.toHaveBeenCalled();
  });

  it('aborts when one side is reset', async () => {
    const other = slowStream();
    (await join(other)).closed('reset');
    expect(other.destroy).toHaveBeenCalled();
  });
});
