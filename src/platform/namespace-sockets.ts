import type { Datagrams } from './datagrams.ts';
import type { Streams } from './streams.ts';

/** Opens sockets in another Linux network namespace. The simulator has none, so this is not part of the Platform. */
export interface NamespaceSockets {
  readonly datagrams: Datagrams;
  readonly streams: Pick<Streams, 'listen'>;
}
