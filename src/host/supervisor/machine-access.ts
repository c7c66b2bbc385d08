/**
 * What the hosts and pods of a cluster in namespaces get from the machine: its DNS, and the ports of its loopback that
 * the user has named. The sockets are on the switch, and this process serves them, so they need no gateway.
 *
 * Invariant: the machine's address has a listener only for each port of `machine-ports`.
 */

import { domainOf } from '../../cluster/cluster-network.ts';
import { addressRecord, buildResponse } from '../../dns/cluster-zone.ts';
import type { DnsResponse } from '../../dns/dns-message.ts';
import { DnsServer } from '../../dns/dns-server.ts';
import type { Address } from '../../platform/network.ts';
import { loopbackAddresses } from '../../platform/os/net/machine-loopback.ts';
import { OsDatagrams } from '../../platform/os/net/os-datagrams.ts';
import type { SocketBroker } from '../../platform/os/net/socket-broker.ts';
import type { Platform } from '../../platform/platform.ts';
import { Relay } from '../../proxy/relay.ts';
import { upstreamServers } from '../agent/upstream-dns.ts';
import { rangesOf } from './check-definition.ts';
import type { ClusterDefinition } from './cluster-definition.ts';
import { hostAddressOf } from './cluster-plan.ts';

const machineName = 'host.drydock.internal';
const dnsPort = 53;
/** On the loopback, only a full queue of the listener delays a connection. */
const connectMillisMax = 5000;

export class MachineAccess {
  /** The switch must have both addresses. They differ, so that port 53 of the machine can be named too. */
  readonly nameserver: string;
  readonly machineAddress: string;
  readonly #platform: Platform;
  readonly #definition: ClusterDefinition | undefined;
  #listeners: readonly Promise<{ close(): Promise<void> }>[] = [];

  constructor(platform: Platform, definition: ClusterDefinition | undefined) {
    this.nameserver = hostAddressOf(definition, 1);
    this.machineAddress = hostAddressOf(definition, 2);
    this.#platform = platform;
    this.#definition = definition;
  }

  /** Returns the variables that keep the hosts from sending traffic inside the cluster to the machine's proxy. */
  proxyExceptions({ NO_PROXY, no_proxy } = process.env): NodeJS.ProcessEnv {
    const own = [machineName, ...rangesOf(this.#definition).map(([, cidr]) => cidr)];
    const list = [NO_PROXY || no_proxy || [], own].flat().join(',');
    return { NO_PROXY: list, no_proxy: list };
  }

  /** Begins to bind the sockets, which takes less time than the boot of a host. */
  open(broker: SocketBroker): void {
    const dns = DnsServer.open(this.#platform, {
      listen: { host: this.nameserver, port: dnsPort },
      sockets: { datagrams: broker.datagrams, streams: broker },
      zone: { resolve: (name, type) => this.#resolve(name, type) },
      isReady: () => true,
      datagrams: new OsDatagrams(),
      upstream: (): readonly Address[] =>
        upstreamServers(this.nameserver, undefined).map((host) => ({ host, port: dnsPort })),
    });
    const relays = (this.#definition?.machinePorts ?? []).map((port) =>
      broker.listen({ host: this.machineAddress, port }, (client) => {
        const relay = new Relay(this.#platform, client);
        const endpoints = loopbackAddresses.map((ip) => ({ ip, port }));
        void relay.connect(endpoints, connectMillisMax);
        return relay.clientEvents;
      }),
    );
    this.#listeners = [dns, ...relays];
    // `opened` reports the failures.
    void Promise.allSettled(this.#listeners);
  }

  /** Rejects with a NetworkError if a socket could not be bound. */
  async opened(): Promise<void> {
    await Promise.all(this.#listeners);
  }

  async close(): Promise<void> {
    for (const result of await Promise.allSettled(this.#listeners))
      if (result.status === 'fulfilled') await result.value.close();
  }

  #resolve(name: string, type: number): DnsResponse | undefined {
    const lowerCase = name.toLowerCase();
    if (lowerCase === machineName)
      return buildResponse(type, machineName, [addressRecord(name, this.machineAddress)]);
    // Pods first try their search domains with these names. That must fail at once also while the machine is offline,
    // and must not match a wildcard of such a domain.
    const services = `.svc.${domainOf(this.#definition?.network)}.`;
    const isSearch = lowerCase.startsWith(`${machineName}.`) || lowerCase.includes(services);
    return isSearch ? { code: 'NXDOMAIN', answers: [] } : undefined;
  }
}
