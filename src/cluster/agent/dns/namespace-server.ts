/** Runs a node's DNS server in its network namespace, checks that it responds, and sets it up again if it does not. */

import type { Node } from '../../../api/types/node.ts';
import { must } from '../../../base/assert.ts';
import { exponentialDelayMillis } from '../../../base/exponential-delay.ts';
import type { Informer } from '../../../client/informer.ts';
import { runTogether } from '../../../client/run-together.ts';
import { recordTypes, writeQuery } from '../../../dns/dns-message.ts';
import { DnsServer } from '../../../dns/dns-server.ts';
import { UdpClient } from '../../../dns/exchange.ts';
import type { DnsHealth } from '../../../kubelet/node/dns-health.ts';
import { RuntimeError } from '../../../kubelet/runtime/runtime.ts';
import { NetworkCommandError, type NetworkCommands } from '../../../linux/network-commands.ts';
import type { NftMonitor } from '../../../linux/nft-monitor.ts';
import type { Datagrams } from '../../../platform/datagrams.ts';
import { NetworkError, ProcessError } from '../../../platform/errors.ts';
import type { NamespaceSockets } from '../../../platform/namespace-sockets.ts';
import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import type { DnsLink } from './dns-link.ts';
import { openDnsNamespace, type DnsNamespace } from './dns-namespace.ts';
import { findDnsNeighbors } from './dns-neighbors.ts';
import type { DnsRecords } from './dns-records.ts';
import { dnsPort, dnsTable, type DnsNeighbors } from './dns-tables.ts';

const probeMillis = 5_000;
/** A probe fails if this many queries in a row get no response. */
const probeQueriesMax = 3;
const retryMillisMin = 500;
const retryMillisMax = 10_000;
/** The minimum interval between two updates of the rules. */
const syncMillisMin = 250;
/** How long a stopping server may finish its queries after new ones have begun to go to the peers. */
const drainMillis = 200;

export interface NamespaceServerOptions {
  readonly commands: NetworkCommands;
  readonly monitor: NftMonitor;
  readonly link: DnsLink;
  readonly nodeName: string;
  /** Watches all Nodes. The caller runs it. */
  readonly nodes: Informer<Node>;
  /** Whether other nodes respond to this node's pods while the agent is stopped. Defaults to true. */
  readonly hasFailover?: boolean;
  readonly domain: string;
  readonly records: DnsRecords;
  readonly health: DnsHealth;
  /** Opens sockets on the host, from where the upstream servers are reached. */
  readonly datagrams: Datagrams | undefined;
  readonly socketsIn: (namespacePath: string) => NamespaceSockets;
}

export class NamespaceServer {
  readonly #platform: Platform;
  readonly #options: NamespaceServerOptions;
  readonly #wakeup: Wakeup;
  #prepared: DnsNamespace | undefined;
  #isHostTableStale = false;
  #isStarting = true;
  #failures = 0;

  constructor(platform: Platform, options: NamespaceServerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#wakeup = new Wakeup(platform.clock);
  }

  /** Sets up the namespace. Call it before pods start, so that their queries never reach the host's port 53. */
  async prepare(): Promise<void> {
    const { commands, link } = this.#options;
    try {
      this.#prepared = await openDnsNamespace(this.#platform.logger, commands, link);
    } catch (error) {
      this.#report(error);
    }
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    this.#watch(signal);
    while (!signal.aborted) {
      if (this.#prepared !== undefined)
        await this.#serve(this.#prepared, signal).catch((error: unknown) => this.#report(error));
      this.#prepared = undefined;
      const delayMillis = exponentialDelayMillis(retryMillisMin, retryMillisMax, this.#failures++);
      if (await clock.sleep(delayMillis, signal)) await this.prepare();
    }
  }

  #watch(signal: AbortSignal): void {
    const { monitor, nodes, records } = this.#options;
    const wake = (): void => this.#wakeup.notify();
    const restore = (): void => {
      this.#isHostTableStale = true;
      wake();
    };
    monitor.watch(dnsTable, restore);
    // A change before the monitor listens is not reported.
    void monitor.ready.then(restore);
    nodes.addHandler({ added: wake, updated: wake, deleted: wake });
    void nodes.waitForSync(signal).then(wake);
    void records.startup.then(() => {
      this.#isStarting = false;
      wake();
    });
  }

  /** Serves until `signal` aborts. Rejects if the server cannot be reached. */
  async #serve(namespace: DnsNamespace, signal: AbortSignal): Promise<void> {
    const { records, datagrams, socketsIn, link } = this.#options;
    const sockets = socketsIn(namespace.namespacePath);
    const listen = { host: namespace.address, port: dnsPort };
    const server = await DnsServer.open(this.#platform, { ...records, listen, datagrams, sockets });
    try {
      // From the bridge, a probe takes the same path through the host's firewall as a pod's query.
      const probeFrom = link.isOnBridge ? sockets.datagrams : datagrams;
      await runTogether(
        [(each) => this.#syncRules(namespace, each), (each) => this.#probe(probeFrom, each)],
        signal,
      );
      await namespace.route(this.#neighbors(namespace), false);
      await this.#platform.clock.sleep(drainMillis);
    } finally {
      await server.close();
    }
  }

  async #syncRules(namespace: DnsNamespace, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const neighbors = this.#neighbors(namespace);
      // Without peers, the server takes queries at once, and holds them until its caches have synced.
      await namespace.route(neighbors, this.#options.records.isReady() || neighbors.peers.length === 0);
      if (this.#isHostTableStale) {
        this.#isHostTableStale = false;
        await namespace.restoreHostTable();
      }
      await this.#platform.clock.sleep(syncMillisMin, signal);
      await this.#wakeup.wait(probeMillis, signal);
    }
  }

  #neighbors({ inherited }: DnsNamespace): DnsNeighbors {
    const { nodes, nodeName, link, hasFailover = true } = this.#options;
    const neighbors = nodes.synced ? findDnsNeighbors(nodes.lister.list(), nodeName, link) : inherited;
    return hasFailover ? neighbors : { ...neighbors, peers: [] };
  }

  async #probe(datagrams: Datagrams | undefined, signal: AbortSignal): Promise<void> {
    const { link, domain, records, health } = this.#options;
    // All probes share a socket, because opening one in the namespace starts a process.
    const client = await UdpClient.open(this.#platform, must(datagrams), {
      host: link.nameserver,
      port: dnsPort,
    });
    const query = writeQuery(0, `kubernetes.default.svc.${domain}`, recordTypes.A);
    const responds = async (): Promise<boolean> => {
      for (let i = 0; i < probeQueriesMax; i++) if ((await client.query(query)) !== undefined) return true;
      return false;
    };
    try {
      do {
        if (!records.isReady()) {
          if (!this.#isStarting)
            health.fail('the agent cannot list Services and EndpointSlices: see its log');
        } else if (await responds()) {
          this.#failures = 0;
          health.recover();
        } else if (!signal.aborted) {
          throw new NetworkError(
            'ETIMEDOUT',
            `queries to ${link.nameserver} port ${dnsPort} get no response; a firewall may drop forwarded traffic: run \`drydock check\` on the node`,
          );
        }
      } while (await this.#platform.clock.sleep(probeMillis, signal));
    } finally {
      await client.close();
    }
  }

  #report(error: unknown): void {
    if (
      ![NetworkError, NetworkCommandError, ProcessError, RuntimeError].some((type) => error instanceof type)
    )
      this.#platform.containment.contain('background-task', error, { task: 'cluster-dns' });
    this.#options.health.fail(error instanceof Error ? error.message : String(error));
  }
}
