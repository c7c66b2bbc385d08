import { badRequest } from '../../api/meta/errors.ts';
import { emptyBytes } from '../../base/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Dial, StreamEvents } from '../../platform/streams.ts';
import { Yamux } from '../../streaming/yamux.ts';
import { nodeOf } from '../authentication/well-known-users.ts';
import type { User } from '../authentication/user.ts';

/** Where agents ask to go on as a tunnel. Only nodes may (authorization/node). */
export const tunnelPath = '/drydock/tunnel';
export const tunnelProtocol = 'yamux';

/** For a stream whose bytes and end nobody wants to know. */
export const silent: StreamEvents = { data: () => {}, drained: () => {}, ended: () => {}, closed: () => {} };

/** The tunnels that agents hold open to this server. Each leads to the kubelet of the node whose certificate its agent has shown, and nowhere else. */
export class Tunnels {
  readonly #clock: Clock;
  /** By the names of nodes. */
  readonly #tunnels = new Map<string, { readonly tunnel: Yamux; readonly dial: Dial }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get nodes(): readonly string[] {
    return [...this.#tunnels.keys()];
  }

  /** Takes the connection of an agent over. @throws ApiError BadRequest */
  accept({ headers }: HttpServerRequest, { name }: User): HttpResponse {
    const node = nodeOf(name);
    if (node === undefined) throw badRequest(`a tunnel leads to a node, and ${name} is none`);
    if (headers['upgrade']?.toLowerCase() !== tunnelProtocol)
      throw badRequest(`a tunnel begins with the header "upgrade: ${tunnelProtocol}"`);
    return {
      status: 101,
      headers: { connection: 'Upgrade', upgrade: tunnelProtocol },
      body: emptyBytes,
      upgrade: (stream) => {
        const tunnel = new Yamux(stream, 'server', this.#clock, {
          // Kubelets have nothing to ask in here.
          opened: (unasked) => {
            unasked.destroy();
            return silent;
          },
          closed: () => {
            if (this.#tunnels.get(node)?.tunnel === tunnel) this.#tunnels.delete(node);
          },
        });
        // An agent that comes again has lost the one before, though nobody here may know it yet.
        this.#tunnels.get(node)?.tunnel.close();
        this.#tunnels.set(node, { tunnel, dial: (events) => tunnel.open(events) });
        return tunnel;
      },
    };
  }

  /** The way through a node's tunnel, the same as long as that lasts; undefined: it has none. */
  to(node: string): Dial | undefined {
    return this.#tunnels.get(node)?.dial;
  }
}
