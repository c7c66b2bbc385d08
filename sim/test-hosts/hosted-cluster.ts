import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { privilegedLabels } from '../../src/api/pod-security/policy.ts';
import { must } from '../../src/base/assert.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { namespaces } from '../../src/client/resources.ts';
import type { Address } from '../../src/platform/network.ts';
import { ConsoleLogger } from '../../src/platform/os/console-logger.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import type { FailoverProfile } from '../../src/cluster/timing.ts';
import { readKubeconfig } from '../../src/host/files/kubeconfig-file.ts';
import type { HostProcess } from './host-process.ts';
import type { Output, TestHost } from './test-host.ts';

const serverData = '/var/lib/drydock/server';
/** The path of the administrator's kubeconfig on a host that runs a server. */
export const adminKubeconfig = `${serverData}/kubeconfig`;
export const apiPort = 6443;
const startMillisMax = 60_000;

export interface HostedClusterOptions {
  /** The program and leading arguments of drydock. */
  readonly drydock: readonly string[];
  /** The host that bootstraps the cluster. */
  readonly first: TestHost;
  /** Defaults to `fast`. */
  readonly failover?: FailoverProfile;
  /** Flags for every start of a server. */
  readonly serverFlags?: readonly string[];
  /** Receives the output of servers and agents. */
  readonly onOutput?: (host: TestHost, text: string) => void;
}

/** A started program and its readiness. */
export interface Launched {
  readonly process: HostProcess;
  /** Rejects with the program's output if it exits first or times out. */
  readonly ready: Promise<void>;
}

/** Labels the namespace `default` as privileged, because test hosts have no image but `host`. */
export async function admitHostImage(client: ApiClient): Promise<void> {
  const patch = { metadata: { labels: privilegedLabels } };
  const until = performance.now() + startMillisMax;
  for (;;) {
    try {
      return void (await client.resource(namespaces).patch('default', patch, { type: 'merge' }));
    } catch (error) {
      // A new server creates the namespace after it has begun to listen.
      if (performance.now() > until) throw error;
      await sleep(100);
    }
  }
}

/** Starts `drydock server` and `drydock agent` on test hosts, as an operator would. */
export class HostedCluster {
  readonly #options: HostedClusterOptions;
  readonly #processes = new Map<TestHost, HostProcess>();

  constructor(options: HostedClusterOptions) {
    this.#options = options;
  }

  /** Returns the process that was last started on a host. */
  processOf(host: TestHost): HostProcess {
    return must(this.#processes.get(host), `nothing was started on ${host.name}`);
  }

  /**
   * Starts the first server or joins another one. On a host that has run one before, it restarts as after a
   * reboot.
   */
  launchServer(host: TestHost, moreFlags: readonly string[] = []): Launched {
    const { first, serverFlags = [] } = this.#options;
    const isNew = !this.#processes.has(host);
    // A restart must not read the token, because the first host's disk may be recovering from a power cut.
    const process = this.#start(host, [
      'server',
      ...(isNew ? this.#firstFlags(host) : []),
      ...serverFlags,
      ...moreFlags,
    ]);
    const ready = async (): Promise<void> => {
      await process.waitForOutput('ready to serve client requests', startMillisMax);
      if (host !== first || !isNew) return;
      await process.waitForOutput('The cluster runs', startMillisMax);
      await this.#prepareDefaultNamespace();
    };
    return { process, ready: ready() };
  }

  /** Installs and starts the unit of a new server, on a host with systemd. */
  async installServer(host: TestHost): Promise<void> {
    const flags = [...this.#firstFlags(host), ...(this.#options.serverFlags ?? [])];
    const { code, stderr } = await this.run(host, 'server', ...flags, '--systemd', '--now');
    if (code !== 0) throw new Error(`failed to install a server on ${host.name}: ${stderr}`);
    if (host === this.#options.first) await this.#prepareDefaultNamespace();
  }

  /** Starts an agent, which is ready once its kubelet has started. */
  launchAgent(host: TestHost, isNew = !this.#processes.has(host), flags: readonly string[] = []): Launched {
    const process = this.#start(host, [
      'agent',
      ...(isNew ? this.#joinFlags('--server', 'agent') : []),
      ...flags,
    ]);
    return { process, ready: process.waitForOutput('kubelet started', startMillisMax) };
  }

  /** Runs a drydock command to completion. */
  run(host: TestHost, ...args: readonly string[]): Promise<Output> {
    const [program, ...first] = this.#options.drydock;
    return host.run(must(program), [...first, ...args]);
  }

  token(joiner: 'server' | 'agent'): string {
    return readFileSync(this.#options.first.pathOf(`${serverData}/${joiner}-token`), 'utf8').trim();
  }

  /** Returns an administrator's client for the API servers at these addresses. */
  clientAt(servers: readonly Address[], requestTimeoutMillis = 1000): ApiClient {
    const file = this.#options.first.pathOf(adminKubeconfig);
    const { ca, client } = readKubeconfig('kubeconfig', file);
    const logger = new ConsoleLogger({ level: 'warn' });
    return createApiClient(createOsPlatform({ hostname: 'clients', tls: { ca, ...client }, logger }), {
      servers,
      tls: 'mutual',
      userAgent: 'test-hosts',
      requestTimeoutMillis,
    });
  }

  async #prepareDefaultNamespace(): Promise<void> {
    const port = await this.#options.first.forwardPort(apiPort);
    await admitHostImage(this.clientAt([{ host: '127.0.0.1', port }], startMillisMax));
  }

  #start(host: TestHost, args: readonly string[]): HostProcess {
    const { drydock, onOutput } = this.#options;
    const [program, ...first] = drydock;
    const started = host.start(must(program), [...first, ...args], (text) => onOutput?.(host, text));
    this.#processes.set(host, started);
    return started;
  }

  #firstFlags(host: TestHost): readonly string[] {
    const { first, failover = 'fast' } = this.#options;
    return host === first ? ['--failover', failover] : this.#joinFlags('--join', 'server');
  }

  #joinFlags(flag: string, joiner: 'server' | 'agent'): readonly string[] {
    return [flag, `https://${this.#options.first.address}:${apiPort}`, '--token', this.token(joiner)];
  }
}
