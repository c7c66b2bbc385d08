import type { Condition } from '../../api/types/meta.ts';
import type { Logger } from '../../platform/logger.ts';

export const dnsConditionType = 'ClusterDNSUnavailable';

/** `ClusterDNSNotSupported` means that the node cannot serve DNS in the way that it was started, so nothing is retried. */
type DnsFailure = 'ClusterDNSFailed' | 'ClusterDNSNotSupported';

/** Whether the node gives its pods cluster DNS. The DNS server sets it, and the kubelet reports it. */
export class DnsHealth {
  readonly #logger: Logger;
  #problem: { readonly reason: DnsFailure; readonly message: string } | undefined;
  changed: () => void = () => {};

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get problem(): string | undefined {
    return this.#problem?.message;
  }

  get condition(): Pick<Condition, 'type' | 'status' | 'reason' | 'message'> {
    return this.#problem === undefined
      ? {
          type: dnsConditionType,
          status: 'False',
          reason: 'ClusterDNSReady',
          message: 'the node serves cluster DNS',
        }
      : { type: dnsConditionType, status: 'True', ...this.#problem };
  }

  fail(message: string, reason: DnsFailure = 'ClusterDNSFailed'): void {
    if (message === this.problem) return;
    this.#problem = { reason, message };
    if (reason === 'ClusterDNSFailed')
      this.#logger.warn('cluster DNS is unavailable, retrying', { problem: message });
    else this.#logger.info('cluster DNS is not supported on this node', { problem: message });
    this.changed();
  }

  recover(): void {
    if (this.#problem === undefined) return;
    this.#problem = undefined;
    this.#logger.info('cluster DNS is available again');
    this.changed();
  }
}
