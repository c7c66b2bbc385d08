import { badRequest } from '../../api/meta/errors.ts';
import type { Pod } from '../../api/types/pod.ts';
import { emptyBytes } from '../../base/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { ByteStream, Dial, StreamEvents } from '../../platform/streams.ts';
import { heartbeatsHeader, heartbeatsVersion } from '../../streaming/tunnel-heartbeats.ts';
import { openToTarget, tunnelTargetsHeader } from '../../streaming/tunnel-target.ts';
import { Yamux } from '../../streaming/yamux.ts';
import { nodeOf } from '../authentication/well-known-users.ts';
import type { User } from '../authentication/user.ts';

/**
 * The path at which an agent upgrades its connection to a tunnel. The Node authorizer allows it for nodes
 * only.
 */
export const tunnelPath = '/drydock/tunnel';
export const tunnelProtocol = 'yamux';

/** Stream handlers that ignore every event. */
export const ignoreEvents: StreamEvents = {
  data: () => {},
  drained: () => {},
  ended: () => {},
  closed: () => {},
};

/** Receives the heartbeats of the nodes. A node's name comes from its certificate. */
export interface HeartbeatReceiver {
  /** The interval for an agent that connects now. */
  readonly intervalMillis: number;
  receive(node: string, stream: ByteStream, intervalMillis: number): StreamEvents;
  /** Called when an agent connects that sends no heartbeats. */
  exempt(node: string): void;
}

/**
 * The tunnels that agents hold open to this server. Each leads only to the kubelet and the pods of the node whose
 * certificate the agent presented.
 */
export class Tunnels {
  readonly #clock: Clock;
  readonly #heartbeats: HeartbeatReceiver | undefined;
  /** Keyed by node name. */
  readonly #tunnels = new Map<
    string,
    { readonly tunnel: Yamux; readonly dial: Dial; readonly dialPod: Dial | undefined }
  >();

  constructor(clock: Clock, heartbeats?: HeartbeatReceiver) {
    this.#heartbeats = heartbeats;
    this.#clock = clock;
  }

  get nodes(): readonly string[] {
    return [...this.#tunnels.keys()];
  }

  /** Upgrades an agent's connection to a tunnel. Throws ApiError BadRequest. */
  accept({ headers }: HttpServerRequest, { name }: User): HttpResponse {
    const node = nodeOf(name);
    if (node === undefined) throw badRequest(`only nodes can open a tunnel: ${name} is not a node`);
    if (headers['upgrade']?.toLowerCase() !== tunnelProtocol)
      throw badRequest(`a tunnel request requires the header "upgrade: ${tunnelProtocol}"`);
    const receiver = headers[heartbeatsHeader] === heartbeatsVersion ? this.#heartbeats : undefined;
    if (receiver === undefined) this.#heartbeats?.exempt(node);
    const intervalMillis = receiver?.intervalMillis ?? 0;
    return {
      status: 101,
      headers: {
        connection: 'Upgrade',
        upgrade: tunnelProtocol,
        ...(receiver && { [heartbeatsHeader]: String(intervalMillis) }),
      },
      body: emptyBytes,
      upgrade: (stream) => {
        const tunnel = new Yamux(stream, 'server', this.#clock, {
          // An agent may open only its heartbeat stream.
          opened: (opened) => {
            if (receiver !== undefined) return receiver.receive(node, opened, intervalMillis);
            opened.destroy();
            return ignoreEvents;
          },
          closed: () => {
            if (this.#tunnels.get(node)?.tunnel === tunnel) this.#tunnels.delete(node);
          },
        });
        // An agent that reconnects has lost its previous tunnel, even if this server has not noticed yet.
        this.#tunnels.get(node)?.tunnel.close();
        const dial = (events: StreamEvents): ByteStream => tunnel.open(events);
        const dialPod: Dial = (events, target) => openToTarget(dial, target, events);
        const leadsToPods = headers[tunnelTargetsHeader.name] === tunnelTargetsHeader.value;
        this.#tunnels.set(node, { tunnel, dial, dialPod: leadsToPods ? dialPod : undefined });
        return tunnel;
      },
    };
  }

  /**
   * Returns the dialer for a node's tunnel, or undefined if it has none. It is the same function while the
   * tunnel lasts.
   */
  to(node: string): Dial | undefined {
    return this.#tunnels.get(node)?.dial;
  }

  /**
   * Returns the dialer for a pod's addresses. Returns undefined if the pod uses the host's network, or if its node
   * has no tunnel to this server that leads to pods.
   */
  toPod({ spec }: Pod): Dial | undefined {
    return spec.hostNetwork === true ? undefined : this.#tunnels.get(spec.nodeName ?? '')?.dialPod;
  }
}
