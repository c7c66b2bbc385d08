import { mapOf, textOf } from '../../api/formats/json.ts';
import { readJson } from '../../api/schema/json-reader.ts';
import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import type { RelayedStream } from './relay.ts';

/** Indexed by channel number. */
const commandChannels = ['stdin', 'stdout', 'stderr', 'error', 'resize'] as const;

/** Returns the streams for exec and attach. `requested` lists stream names and possibly `tty`. */
export function commandStreams(requested: readonly string[], protocol: string): readonly RelayedStream[] {
  const isTerminal = requested.includes('tty');
  const given = commandChannels.filter(
    (name) => requested.includes(name) && !(isTerminal && name === 'stderr'),
  );
  return ['error' as const, ...given, ...(isTerminal ? ['resize' as const] : [])].map((name) => ({
    channel: commandChannels.indexOf(name),
    headers: { streamtype: name },
    isOutput: name !== 'stdin' && name !== 'resize',
    // Clients expect an initial message on each output, even an empty one.
    ...((name === 'stdout' || name === 'stderr') && { greeting: emptyBytes }),
    ...(name === 'error' && !protocol.startsWith('v') && { convert: statusMessageOf }),
  }));
}

/** Protocols before v4 send only the message of a Status, and nothing on success. */
function statusMessageOf(status: Uint8Array): Uint8Array {
  const read = readJson(decodeUtf8(status));
  return read.ok ? encodeUtf8(textOf(mapOf(read.value.value)['message'])) : status;
}

/**
 * Returns the streams for port-forward: a data channel and an error channel for each port. Both start with
 * the port number.
 */
export function portStreams(ports: readonly number[]): readonly RelayedStream[] {
  return ports.flatMap((port, i) => {
    const stream = (streamtype: string, channel: number): RelayedStream => ({
      channel,
      headers: { streamtype, port: String(port), requestid: String(i) },
      isOutput: true,
      greeting: Uint8Array.of(port & 0xff, port >> 8),
    });
    return [stream('error', 2 * i + 1), stream('data', 2 * i)];
  });
}
