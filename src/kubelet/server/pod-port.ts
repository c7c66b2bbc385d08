import { must } from '../../base/assert.ts';
import { embedFile } from '../../embed/embed-file.ts';
import { searchPath } from '../../linux/network-commands.ts';
import { NetworkError, ProcessError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../../platform/streams.ts';

export interface PodEndpoint {
  readonly ip: string;
  /** The path of the pod's network namespace, or undefined if it shares the host's. */
  readonly networkPath: string | undefined;
}

/**
 * A Perl program that connects to a port on localhost, prints one byte to confirm it, and relays in both
 * directions until the server closes.
 */
const relay = embedFile(import.meta, 'pod-port-relay.pl');

/**
 * Connects to a pod's port at the pod's IP, and falls back to the pod's localhost, where debuggers and admin
 * pages often listen. The fallback needs a helper process, because Node.js cannot enter a network namespace.
 * If both fail, rejects with the first attempt's NetworkError.
 */
export async function connectToPod(
  platform: Platform,
  { ip, networkPath }: PodEndpoint,
  port: number,
  events: StreamEvents,
): Promise<ByteStream> {
  try {
    return await platform.network.streams.connect({ host: ip, port }, events);
  } catch (error) {
    if (!(error instanceof NetworkError) || networkPath === undefined) throw error;
    try {
      return await connectInside(platform, networkPath, port, events, error);
    } catch (second) {
      throw second instanceof ProcessError ? error : second;
    }
  }
}

async function connectInside(
  { processes }: Platform,
  networkPath: string,
  port: number,
  events: StreamEvents,
  directError: NetworkError,
): Promise<ByteStream> {
  const connected = Promise.withResolvers<void>();
  let isConnected = false;
  const child = await processes.spawn({
    command: ['nsenter', `--net=${networkPath}`, 'perl', '-MIO::Socket::IP', '-e', relay, '--', String(port)],
    environment: { PATH: searchPath },
    workingDirectory: '/',
    output(stream, bytes) {
      if (stream === 'stderr') return;
      const payload = isConnected ? bytes : bytes.subarray(1);
      isConnected = true;
      connected.resolve();
      if (payload.length > 0) events.data(payload);
    },
    interactive: { drained: () => events.drained() },
  });
  await Promise.race([connected.promise, child.exited]);
  if (!isConnected) throw directError;
  void child.exited.then(() => {
    events.ended();
    events.closed();
  });
  const pipes = must(child.pipes);
  const destroy = (): void => {
    child.signal('SIGKILL');
    pipes.resume();
  };
  return { ...pipes, remoteHost: 'localhost', isWrittenOut: false, destroy };
}
