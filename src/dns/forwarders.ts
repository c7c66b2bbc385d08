import type { DnsSettings } from '../api/services/dns-settings.ts';
import type { Platform } from '../platform/platform.ts';
import { domainsOf } from './own-names.ts';
import { Upstream, type UpstreamOptions } from './upstream.ts';

/** Selects the servers for a name: those of its longest forwarded domain, or else the host's resolvers. */
export class Forwarders {
  readonly #platform: Platform;
  readonly #options: UpstreamOptions;
  readonly #rules: () => DnsSettings['forward'];
  readonly #host: Upstream;
  readonly #byDomain = new Map<string, Upstream>();
  #isClosed = false;

  constructor(platform: Platform, options: UpstreamOptions, rules: () => DnsSettings['forward']) {
    this.#platform = platform;
    this.#options = options;
    this.#rules = rules;
    this.#host = new Upstream(platform, options);
  }

  select(name: string): Upstream {
    const rules = this.#rules();
    for (const [domain, upstream] of this.#byDomain) {
      if (rules.has(domain)) continue;
      upstream.close();
      this.#byDomain.delete(domain);
    }
    const domain = domainsOf(name).find((each) => rules.has(each));
    if (domain === undefined || this.#isClosed) return this.#host;
    const upstream =
      this.#byDomain.get(domain) ??
      new Upstream(this.#platform, { ...this.#options, upstream: () => this.#rules().get(domain) ?? [] });
    this.#byDomain.set(domain, upstream);
    return upstream;
  }

  close(): void {
    this.#isClosed = true;
    for (const upstream of [this.#host, ...this.#byDomain.values()]) upstream.close();
  }
}
