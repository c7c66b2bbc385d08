import type { ProxyBackend } from '../../../src/proxy/proxy-backend.ts';
import type { ProxyRule } from '../../../src/proxy/proxy-rule.ts';

/**
 * The Service rules that a host's proxy has applied. Like rules in a kernel, they outlive the proxy's process
 * and are lost with the host's power.
 */
export class ServiceRules {
  readonly #rules = new Map<string, ProxyRule>();

  /** Returns the rule for a TCP port of a ClusterIP. */
  find(clusterIP: string, port: number): ProxyRule | undefined {
    return this.#rules.get(`${clusterIP}:${port}/TCP`);
  }

  /** Wraps a new proxy's backend. Its first change is a complete table, which replaces the earlier rules. */
  follow(backend: ProxyBackend): ProxyBackend {
    let isFirst = true;
    return {
      apply: (change) => {
        if (isFirst) this.clear();
        isFirst = false;
        for (const key of change.removed) this.#rules.delete(key);
        for (const rule of change.set) this.#rules.set(rule.key, rule);
        return backend.apply(change);
      },
      close: () => backend.close(),
    };
  }

  clear(): void {
    this.#rules.clear();
  }
}
