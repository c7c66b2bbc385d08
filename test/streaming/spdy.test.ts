import { constants, deflateSync, inflateSync } from 'node:zlib';

import { describe, expect, it } from 'vitest';

import type { ByteStream, StreamEvents } from '../../src/platform/streams.ts';
import { SpdyConnection } from '../../src/streaming/spdy-connection.ts';
import { HeaderReader, HeaderWriter } from '../../src/streaming/spdy-headers.ts';

describe('SPDY headers', () => {
  it('are compressed with the standard dictionary', () => {
    // The stream contains the dictionary's checksum (RFC 1950, DICTID).
    const bytes = new HeaderWriter().write({ streamtype: 'error' });
    expect([...bytes.subarray(2, 6)]).toEqual([0xe3, 0xc6, 0xa7, 0xc2]);
    expect(() => inflateSync(bytes)).toThrow(/dictionary/);
  });

  it('share one zlib stream across header blocks', () => {
    const [writer, reader] = [new HeaderWriter(), new HeaderReader()];
    for (const headers of [{ streamtype: 'error' }, {}, { streamtype: 'data', port: '80', requestid: '0' }])
      expect(reader.read(writer.write(headers))).toEqual(headers);
  });

  it('are rejected if the compressed block exceeds the size limit', () => {
    // Zeros encode an empty header list. Level 0 stores them uncompressed.
    const block = Buffer.alloc(100_000);
    const stored = deflateSync(block, { level: 0, finishFlush: constants.Z_SYNC_FLUSH });
    expect(new HeaderReader().read(stored)).toBeUndefined();
  });
});

describe('a SPDY connection', () => {
  it('carries streams in both directions, and reports how they end', () => {
    const log: string[] = [];
    const ends: StreamEvents[] = [];
    const wire = (other: number): ByteStream => ({
      remoteHost: '',
      isWrittenOut: true,
      // Deliver one byte at a time, because frames can be split anywhere.
      write: (bytes) => {
        for (const byte of bytes) ends[other]!.data(Uint8Array.of(byte));
        return true;
      },
      end: () => ends[other]!.ended(),
      pause: () => {},
      resume: () => {},
      destroy: () => {},
    });
    const listen = (name: string) => ({
      data: (bytes: Uint8Array) => void log.push(`${name} ${new TextDecoder().decode(bytes)}`),
      ended: () => void log.push(`${name} ended`),
      broken: () => void log.push(`${name} broken`),
    });
    const client = new SpdyConnection(wire(1), 'client', {
      opened: () => listen('unasked'),
      drained: () => {},
      closed: () => {},
    });
    const server = new SpdyConnection(wire(0), 'server', {
      opened: (stream) => {
        log.push(`opened ${stream.headers['streamtype']}`);
        return {
          ...listen('server'),
          ended: () => {
            stream.write(new TextEncoder().encode('bye'));
            stream.end();
          },
        };
      },
      drained: () => {},
      closed: () => {},
    });
    ends.push(client, server);
    const stream = client.open({ streamtype: 'stdin' }, listen('client'));
    stream.write(new TextEncoder().encode('hello'));
    stream.end();
    expect(log).toEqual(['opened stdin', 'server hello', 'client bye', 'client ended']);
    client.open({ streamtype: 'stdin' }, listen('second'));
    client.closed();
    expect(log.at(-1)).toBe('second broken');
  });
});
