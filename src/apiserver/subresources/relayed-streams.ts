import { mapOf, textOf } from '../../api/formats/json.ts';
import { readJson } from '../../api/schema/json-reader.ts';
import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import type { RelayedStream } from './relay.ts';

/** By their numbers. */
const commandChannels = ['stdin', 'stdout', 'stderr', 'error', 'resize'] as const;

/** Of exec and attach. `asked`: the names of streams, and `tty`. */
export function commandStreams(asked: readonly string[], protocol: string): readonly RelayedStream[] {
  const isTerminal = asked.includes('tty');
  const given = commandChannels.filter((name) => asked.includes(name) && !(isTerminal && name === 'stderr'));
  return ['error' as const, ...given, ...(isTerminal ? ['resize' as const] : [])].map((name) => ({
    channel: commandChannels.indexOf(name),
    headers: { streamtype: name },
    isOutput: name !== 'stdin' && name !== 'resize',
    // Clients expect one message of each output, if only to know that it is there.
    ...((name === 'stdout' || name === 'stderr') && { greeting: emptyBytes }),
    ...(name === 'error' && !protocol.startsWith('v') && { convert: sentenceOf }),
  }));
}

/** Before v4 a client is not told a Status but its message, and of success nothing. */
function sentenceOf(status: Uint8Array): Uint8Array {
  const read = readJson(decodeUtf8(status));
  return read.ok ? encodeUtf8(textOf(mapOf(read.value.value)['message'])) : status;
}

/** Of port-forward: one connection to each port, with a channel for its bytes and one for what went wrong. Both begin with the port. */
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
