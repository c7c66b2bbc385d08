/**
 * Relays the node ports and load balancers of a cluster in namespaces to this machine.
 *
 * A port keeps its number on 127.0.0.1 if possible. It is bound to another address only if `--publish` names one.
 * A bound port keeps its address for as long as its Service has it, even if the preferred one becomes free.
 */

import { isIPv4 } from 'node:net';

import { byService } from '../../api/services/endpoint-slices.ts';
import type { Service } from '../../api/types/service.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { EventRecorder } from '../../client/event-recorder.ts';
import { keyOf } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { createInformer } from '../../client/shared-informer.ts';
import { formatAddress } from '../../cluster/address.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { usageError } from '../options.ts';
import type { PortRelay } from './port-relay.ts';

const loopback = '127.0.0.1';
/** Added to a port that needs root, so that 80 becomes 18080. Browsers refuse 10080, and Services often have 8080. */
const privilegedPortOffset = 18_000;
const privilegedPortMax = 1023;
/** How often a port that could not be bound is tried again, because no event reports that it is free. */
const retryMillis = 5000;

/** What the background tasks of a cluster use. */
export interface ClusterAccess {
  readonly platform: Platform;
  readonly client: ApiClient;
  readonly print: (line: string) => void;
}

/** A port that the nodes serve. The field names appear in the JSON output of `drydock local`. */
interface NodeAddressPort {
  /** `namespace/name`. */
  readonly service: string;
  readonly type: 'NodePort' | 'LoadBalancer';
  readonly protocol: 'TCP' | 'UDP';
  readonly port: number;
}

export interface RelayedPort extends NodeAddressPort {
  /** Where this machine listens, as HOST:PORT. */
  readonly address: string;
}

/** A value of `--publish`. */
export interface Publication {
  readonly listen: Address;
  readonly port: number;
}

/** Parses the values of `--publish`. @throws UserError */
export function parsePublications(texts: readonly string[]): readonly Publication[] {
  const parsed: Publication[] = [];
  for (const text of texts) {
    const [, host = loopback, local, port] = /^(?:([\d.]+):)?(\d+):(\d+)$/.exec(text) ?? [];
    if (!isIPv4(host) || ![local, port].every((each) => Number(each) >= 1 && Number(each) <= 65_535))
      throw usageError(`invalid --publish "${text}": expected [ADDRESS:]LOCAL_PORT:PORT, such as 8081:80`);
    if (parsed.some((other) => other.port === Number(port) || other.listen.port === Number(local)))
      throw usageError(`invalid --publish "${text}": another --publish has the same port`);
    parsed.push({ listen: { host, port: Number(local) }, port: Number(port) });
  }
  return parsed;
}

/** Returns the ports of a Service on the nodes' addresses. A load balancer has none until it has their ExternalIP. */
export function nodeAddressPortsOf(service: Service): readonly NodeAddressPort[] {
  const { spec, status } = service;
  const isBalanced =
    spec.type === 'LoadBalancer' && status?.loadBalancer?.ingress?.some(({ ip }) => ip === loopback);
  return (spec.ports ?? []).flatMap(({ port, nodePort = 0, protocol = 'TCP' }) => {
    if (protocol !== 'TCP' && protocol !== 'UDP') return [];
    const common = { service: keyOf(service), protocol } as const;
    return [
      ...(nodePort === 0 ? [] : [{ ...common, type: 'NodePort', port: nodePort } as const]),
      ...(isBalanced === true ? [{ ...common, type: 'LoadBalancer', port } as const] : []),
    ];
  });
}

interface Nodes {
  /** The address of every node, by name. */
  readonly addresses: ReadonlyMap<string, string>;
  isReachable(name: string): boolean;
  createRelay(targets: () => readonly Address[]): PortRelay;
}

export class ServiceRelays {
  readonly #nodes: Nodes;
  readonly #publications: readonly Publication[];
  /** Keyed by Service, protocol and port. `address` is undefined while the port cannot be bound. */
  readonly #relays = new Map<
    string,
    { port: NodeAddressPort; relay: PortRelay; address: string | undefined }
  >();

  constructor(nodes: Nodes, publications: readonly Publication[]) {
    this.#nodes = nodes;
    this.#publications = publications;
  }

  get ports(): readonly RelayedPort[] {
    return [...this.#relays.values()].flatMap(({ port, address }) => (address ? { ...port, address } : []));
  }

  resetConnectionsTo(host: string): void {
    for (const { relay } of this.#relays.values()) relay.resetConnectionsTo(host);
  }

  /** Follows the Services until `signal` aborts, and then closes all ports. */
  async run({ platform, client, print }: ClusterAccess, signal: AbortSignal): Promise<void> {
    const services = createInformer(client, platform, resources.services);
    const slices = createInformer(client, platform, resources.endpointSlices);
    const events = new EventRecorder(platform, client, { component: 'drydock-local' });
    const nodesOf = ({ service }: NodeAddressPort): readonly string[] => {
      const reachable = [...this.#nodes.addresses.keys()].filter((name) => this.#nodes.isReachable(name));
      const found = services.lister.get(service);
      if (found?.spec.externalTrafficPolicy !== 'Local') return reachable;
      // The other nodes drop the traffic of such a Service.
      const endpoints = slices.lister
        .list()
        .filter((slice) => byService(slice).includes(service))
        .flatMap((slice) => slice.endpoints ?? [])
        .filter(({ conditions }) => conditions?.ready !== false);
      return reachable.filter((name) => endpoints.some(({ nodeName }) => nodeName === name));
    };
    const report: Report = (service, type, message) => {
      events.record(service, type, type === 'Normal' ? 'Relayed' : 'RelayFailed', message);
      print(`service ${keyOf(service)}: ${message}`);
    };
    let changed = new AbortController();
    const wake = (): void => changed.abort();
    services.addHandler({ added: wake, updated: wake, deleted: wake });
    signal.addEventListener('abort', wake, { once: true });
    const running = Promise.all([services.run(signal), slices.run(signal), events.run(signal)]);
    while (!signal.aborted) {
      changed = new AbortController();
      await this.#reconcile(services.lister.list(), nodesOf, report);
      await platform.clock.sleep(retryMillis, changed.signal);
    }
    await this.#reconcile([], nodesOf, report);
    await running;
  }

  async #reconcile(
    services: readonly Service[],
    nodesOf: (port: NodeAddressPort) => readonly string[],
    report: Report,
  ): Promise<void> {
    const { addresses } = this.#nodes;
    const desired = new Map<string, { service: Service; port: NodeAddressPort }>(
      services.flatMap((service) =>
        nodeAddressPortsOf(service).map(
          (port) => [`${port.service} ${port.protocol} ${port.port}`, { service, port }] as const,
        ),
      ),
    );
    for (const [key, { relay }] of this.#relays) {
      if (desired.has(key)) continue;
      this.#relays.delete(key);
      await relay.close();
    }
    for (const [key, { service, port }] of desired) {
      const known = this.#relays.get(key);
      if (known?.address !== undefined) continue;
      const targets = (): Address[] =>
        nodesOf(port).map((name) => ({ host: addresses.get(name)!, port: port.port }));
      const relay = known?.relay ?? this.#nodes.createRelay(targets);
      const { address, failure } = await this.#bind(relay, port);
      this.#relays.set(key, { port, relay, address });
      const subject = `${port.type === 'NodePort' ? 'node' : 'load balancer'} port ${port.port}/${port.protocol}`;
      if (address !== undefined)
        report(service, 'Normal', `${subject} is at ${address}${failure ? ` (${failure})` : ''}`);
      else if (known === undefined)
        report(service, 'Warning', `failed to relay ${subject}, retrying: ${failure}`);
    }
  }

  /** `failure` is why the preferred address is unavailable. */
  async #bind(
    relay: PortRelay,
    { port, protocol }: NodeAddressPort,
  ): Promise<{ readonly address?: string; readonly failure: string | undefined }> {
    const published = this.#publications.find((each) => each.port === port);
    const automatic = [port, ...(port <= privilegedPortMax ? [port + privilegedPortOffset] : []), 0]
      .filter((each) => !this.#publications.some(({ listen }) => listen.port === each))
      .map((each) => ({ host: loopback, port: each }));
    let failure: string | undefined;
    for (const candidate of published === undefined ? automatic : [published.listen]) {
      try {
        return { address: formatAddress(await relay.listen(candidate, protocol)), failure };
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        const cause = { EACCES: 'needs root', EADDRINUSE: 'is in use' }[error.code as string];
        failure ??= cause === undefined ? error.message : `${formatAddress(candidate)} ${cause}`;
      }
    }
    return { failure };
  }
}

type Report = (service: Service, type: 'Normal' | 'Warning', message: string) => void;
