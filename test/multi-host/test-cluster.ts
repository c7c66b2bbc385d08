import { must } from '../../src/base/assert.ts';
import { apiPort, HostedCluster } from '../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { configMaps } from '../../src/client/resources.ts';
import { drydock } from '../e2e/live-cluster.ts';

/** A cluster on test hosts, with a forwarded local port for the API of each server. */
export class TestCluster extends HostedCluster {
  readonly #apiPorts = new Map<TestHost, number>();

  /**
   * `first` bootstraps the cluster. `program` defaults to this checkout's build. Only tests of a lost host should
   * pass `--failover fast`, because it evicts the pods of an agent that takes six seconds to restart.
   */
  constructor(first: TestHost, program: readonly string[] = [process.execPath, drydock]) {
    super({ first, drydock: program, failover: 'default' });
  }

  /** Starts or joins a server and waits until it is ready. On a host that already had one, restarts it. */
  async startServer(host: TestHost, flags: readonly string[] = []): Promise<void> {
    await this.launchServer(host, flags).ready;
    if (!this.#apiPorts.has(host)) this.#apiPorts.set(host, await host.forwardPort(apiPort));
  }

  /** Starts an agent and waits until its node has registered. */
  async startAgent(host: TestHost, isNew = true): Promise<void> {
    await this.launchAgent(host, isNew).ready;
  }

  /** Returns an administrator's client that connects to these servers. */
  client(...servers: readonly TestHost[]): ApiClient {
    return this.clientAt(
      servers.map((host) => ({ host: '127.0.0.1', port: must(this.#apiPorts.get(host)) })),
    );
  }
}

/** A client that creates ConfigMaps continuously, and records which ones were acknowledged. */
export class Writer {
  readonly acknowledged: string[] = [];
  readonly #client: ApiClient;
  readonly #done: Promise<void>;
  #gapMillis = 0;
  #stopped = false;

  constructor(client: ApiClient, prefix: string) {
    this.#client = client;
    this.#done = this.#write(prefix);
  }

  /** Resolves when `count` more writes have been acknowledged. */
  async progress(count: number, millisMax = 20_000): Promise<void> {
    const goal = this.acknowledged.length + count;
    const until = performance.now() + millisMax;
    while (this.acknowledged.length < goal) {
      if (performance.now() > until)
        throw new Error(`${count} writes were not acknowledged within ${millisMax} ms`);
      await new Promise((resume) => setTimeout(resume, 10));
    }
  }

  /**
   * Stops writing. Returns the longest gap between acknowledged writes, and the acknowledged writes that are
   * missing.
   */
  async stop(): Promise<{ readonly gapMillis: number; readonly lost: readonly string[] }> {
    this.#stopped = true;
    await this.#done;
    const { items } = await this.#client
      .withTimeout(10_000)
      .resource(configMaps)
      .list({ namespace: 'default' });
    const found = new Set(items.map(({ metadata }) => metadata.name));
    return {
      gapMillis: Math.round(this.#gapMillis),
      lost: this.acknowledged.filter((name) => !found.has(name)),
    };
  }

  async #write(prefix: string): Promise<void> {
    let lastMillis = performance.now();
    for (let i = 0; !this.#stopped; i++) {
      const metadata = { name: `${prefix}-${i}` };
      try {
        await this.#client
          .resource(configMaps)
          .create({ apiVersion: 'v1', kind: 'ConfigMap', metadata }, 'default');
        this.acknowledged.push(metadata.name);
        this.#gapMillis = Math.max(this.#gapMillis, performance.now() - lastMillis);
        lastMillis = performance.now();
      } catch {
        // The outcome is unknown, so the next write uses another name.
      }
      await new Promise((resume) => setTimeout(resume, 5));
    }
  }
}
