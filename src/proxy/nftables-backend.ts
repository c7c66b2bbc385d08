import { cmd } from '../linux/command-text.ts';
import { deleteFlows } from '../linux/conntrack.ts';
import { NetworkCommandError } from '../linux/network-commands.ts';
import { NftWriter } from '../linux/nft-writer.ts';
import type { NftRepairOptions, NftWriterOptions } from '../linux/nft-writer.ts';
import { ProcessError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { tableName } from './nftables-rules.ts';
import type { NftablesCidrs } from './nftables-skeleton.ts';
import { NftablesTable } from './nftables-table.ts';
import type { ProxyBackend } from './proxy-backend.ts';
import type { ProxyTableChange } from './proxy-table.ts';
import { staleHandshakes } from './stale-handshakes.ts';
import { staleUdpFlows } from './udp-flows.ts';

/** As in kube-proxy. With the kernel's 60 s, a half-closed connection loses its NAT before a slow response. */
const closeWaitSeconds = 3600;

export type NftablesBackendOptions = NftablesCidrs &
  NftRepairOptions &
  Pick<NftWriterOptions, 'commands' | 'resyncMillis' | 'retryMillis'> & {
    /** Serves 127.0.0.1, from where the kernel does not route to pods. */
    readonly loopback?: ProxyBackend;
  };

/**
 * Implements Services in the kernel, with the nftables table `kube-proxy` for IPv4 and IPv6. Each change is
 * one incremental transaction.
 *
 * As with kube-proxy, the tables remain after the proxy exits, so Services keep working while the agent
 * restarts.
 */
export class NftablesBackend implements ProxyBackend {
  readonly #platform: Platform;
  readonly #options: NftablesBackendOptions;
  readonly #table: NftablesTable;
  readonly #writer: NftWriter;
  #hasWarned = false;
  #timeoutSetup: Promise<void> | undefined;

  constructor(platform: Platform, options: NftablesBackendOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#table = new NftablesTable(options);
    this.#writer = new NftWriter(platform, {
      ...options,
      table: tableName,
      subject: 'Services',
      afterRepair: async () => {
        // A UDP flow that began without the rules would never be translated.
        await this.#deleteFlows(options.serviceCidrs.map((cidr) => [cmd`--orig-dst`, cidr]));
        // A firewall that stops may unload the conntrack module, which resets its settings.
        await this.#setCloseWaitTimeout();
      },
      fullScript: () => this.#table.script(),
    });
  }

  async apply(change: ProxyTableChange): Promise<void> {
    const keys = [...change.removed, ...change.set.map(({ key }) => key)];
    const before = keys.map((key) => this.#table.rule(key));
    await this.#writer.write(this.#table.change(change));
    // The setting exists only after the first rules have loaded the kernel's conntrack module.
    await (this.#timeoutSetup ??= this.#setCloseWaitTimeout());
    const changes = keys.map((key, i) => ({ before: before[i], after: this.#table.rule(key) }));
    await this.#deleteFlows(staleUdpFlows(changes));
    await deleteFlows(this.#options.commands, staleHandshakes(changes), cmd`tcp`);
    await this.#options.loopback?.apply(change);
  }

  async close(): Promise<void> {
    await this.#options.loopback?.close();
    await this.#writer.close();
  }

  async #setCloseWaitTimeout(): Promise<void> {
    const path = cmd`net/netfilter/nf_conntrack_tcp_timeout_close_wait`;
    try {
      await this.#options.commands.sysctl([[path, cmd`${closeWaitSeconds}`]]);
    } catch (error) {
      if (!(error instanceof NetworkCommandError || error instanceof ProcessError)) throw error;
      this.#platform.logger.warn('failed to set conntrack CLOSE_WAIT timeout', { problem: error.message });
    }
  }

  async #deleteFlows(searches: ReturnType<typeof staleUdpFlows>): Promise<void> {
    const problem = await deleteFlows(this.#options.commands, searches);
    if (problem === undefined || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#platform.logger.warn('failed to run conntrack, UDP flows may keep using removed endpoints', {
      problem,
    });
  }
}
