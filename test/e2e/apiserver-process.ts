import { spawn, type ChildProcess } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, get, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { mapOf, type JsonMap } from '../../src/api/formats/json.ts';
import { must } from '../../src/base/assert.ts';
import { createAuthority, issueCertificate, type Authority } from '../../src/platform/os/crypto/pki.ts';
import { findCachedTool } from '../tools.ts';
import { EtcdProcess, freePorts } from './etcd-process.ts';
import { drydock } from './live-cluster.ts';

const readyMillisMax = 60_000;
/** How much of the end of the process's output is retained. */
const outputCharsMax = 20_000;

export type Flavour = 'drydock' | 'kubernetes';

/** Returns the command line that starts `drydock NAME` or the upstream `kube-NAME`. */
export function commandOf(flavour: Flavour, name: string): readonly [string, ...string[]] {
  return flavour === 'drydock' ? [process.execPath, drydock, name] : [must(findCachedTool(`kube-${name}`))];
}

export interface ApiResponse {
  readonly status: number;
  readonly warnings: readonly string[];
  /** The parsed body. A body that is not JSON is returned as `{ message }`. */
  readonly body: JsonMap;
}

export interface ApiServerOptions {
  /** The API server implementation. Defaults to drydock. */
  readonly flavour?: Flavour;
  /** The store implementation. Defaults to drydock. `replace` keeps the running store. */
  readonly store?: 'drydock' | 'etcd';
  /** Additional command-line flags. They replace default flags of the same name. */
  readonly flags?: readonly string[];
}

/**
 * Runs a store and an API server as real processes, with their own CA. `directory` contains `ca.crt`
 * and the certificates and keys of `admin` (in system:masters) and of every user added with `addUser`.
 */
export class ApiServerProcess {
  readonly directory = mkdtempSync(join(tmpdir(), 'drydock-apiserver-'));
  #agent: Agent | undefined;
  #authority: Authority | undefined;
  #etcd: EtcdProcess | undefined;
  #child: ChildProcess | undefined;
  #port = 0;
  #output = '';

  private constructor() {}

  /**
   * Starts the processes and waits until they are ready. Throws with the server's output if it exits first.
   */
  static async start(options: ApiServerOptions = {}): Promise<ApiServerProcess> {
    const server = new ApiServerProcess();
    try {
      await server.#prepare(options);
      await server.#start(options);
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  get url(): string {
    return `https://127.0.0.1:${this.#port}`;
  }

  get storeUrl(): string {
    return must(this.#etcd).clientUrl;
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** Returns a kubeconfig that connects to this server as `user`. */
  kubeconfig(user = 'admin'): string {
    return kubeconfigOf(this.url, this.directory, user);
  }

  /** The end of the API server's output. */
  get output(): string {
    return this.#output;
  }

  /** Returns the path of a file in `directory`. */
  path(name: string): string {
    return join(this.directory, name);
  }

  /** Issues a certificate and writes NAME.crt and NAME.key. */
  async addUser(name: string, groups: readonly string[], hosts: readonly string[] = []): Promise<void> {
    this.#authority ??= await createAuthority(this.directory);
    const subject = { commonName: name, organizations: groups, hosts };
    const { cert, key } = await issueCertificate(this.#authority, subject);
    writeFileSync(this.path(`${name}.crt`), cert);
    writeFileSync(this.path(`${name}.key`), key);
  }

  /** Sends a request as `admin`. The content type is JSON unless `headers` override it. */
  request(
    method: string,
    path: string,
    body?: unknown,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<ApiResponse> {
    const read = (name: string): Buffer => readFileSync(this.path(name));
    this.#agent ??= new Agent({
      ca: read('ca.crt'),
      cert: read('admin.crt'),
      key: read('admin.key'),
      keepAlive: true,
    });
    const bytes = Buffer.from(body === undefined ? '' : JSON.stringify(body));
    const usual = {
      'content-type': 'application/json',
      'content-length': bytes.length,
      'user-agent': 'test',
    };
    const options = { method, agent: this.#agent, headers: { ...usual, ...headers } };
    return new Promise((resolve, reject) => {
      request(this.url + path, options, (response) => {
        const isJson = response.headers['content-type']?.startsWith('application/json') === true;
        const toResponse = (message: string): ApiResponse => ({
          status: must(response.statusCode),
          warnings: response.headersDistinct['warning'] ?? [],
          body: isJson ? mapOf(JSON.parse(message)) : { message },
        });
        resolve(text(response).then(toResponse));
      })
        .once('error', reject)
        .end(bytes);
    });
  }

  /**
   * Sends a request that must succeed and returns the response body. Throws the server's message otherwise.
   */
  async requestOk(...args: Parameters<ApiServerProcess['request']>): Promise<JsonMap> {
    const { status, body } = await this.request(...args);
    if (status >= 300) throw new Error(`${args[0]} ${args[1]}: ${status} ${String(body['message'])}`);
    return body;
  }

  /** Returns the value of a key in the store, with one character per byte. */
  async readStored(key: string): Promise<string> {
    const request = { method: 'POST', body: JSON.stringify({ key: btoa(key) }) };
    const response = await fetch(`${must(this.#etcd).clientUrl}/v3/kv/range`, request);
    const { kvs } = (await response.json()) as { kvs?: { value: string }[] };
    return atob(must(kvs?.[0], () => `${key} is not stored`).value);
  }

  /** Replaces the API server with another one that uses the same store and address. */
  async replace(options: ApiServerOptions): Promise<void> {
    await this.stop();
    await this.#start(options);
  }

  async close(): Promise<void> {
    await this.stop();
    await this.#etcd?.close();
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** Stops the API server, but not the store. */
  async stop(): Promise<void> {
    this.#agent?.destroy();
    const child = this.#child;
    if (child !== undefined && child.exitCode === null && child.signalCode === null) {
      const ended = new Promise((resolve) => child.once('exit', resolve));
      child.kill('SIGTERM');
      await ended;
    }
  }

  async #prepare({ store = 'drydock' }: ApiServerOptions): Promise<void> {
    await this.addUser('admin', ['system:masters']);
    await this.addUser('server', [], ['127.0.0.1', 'localhost']);
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(this.path('accounts.key'), privateKey.export({ type: 'pkcs8', format: 'pem' }));
    this.#etcd = await EtcdProcess.start({ flavour: store, flags: ['--unsafe-no-fsync'] });
    this.#port = (await freePorts()).client;
  }

  async #start({ flavour = 'drydock', flags: more = [] }: ApiServerOptions): Promise<void> {
    const flags = {
      'etcd-servers': must(this.#etcd).clientUrl,
      'bind-address': '127.0.0.1',
      'secure-port': this.#port,
      'tls-cert-file': this.path('server.crt'),
      'tls-private-key-file': this.path('server.key'),
      'client-ca-file': this.path('ca.crt'),
      'service-cluster-ip-range': '10.96.0.0/16',
      'service-account-issuer': 'https://kubernetes.default.svc',
      'service-account-key-file': this.path('accounts.key'),
      'service-account-signing-key-file': this.path('accounts.key'),
      'authorization-mode': 'Node,RBAC',
      'allow-privileged': true,
    };
    const own = Object.entries(flags)
      .filter(([flag]) => !more.some((one) => one.startsWith(`--${flag}=`)))
      .map(([flag, value]) => `--${flag}=${value}`);
    // kube-apiserver refuses to publish a loopback address as the endpoint of the `kubernetes` Service.
    if (flavour === 'kubernetes')
      own.push('--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none');
    const [command, ...args] = commandOf(flavour, 'apiserver');
    const child = spawn(command, [...args, ...own, ...more], { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    const read = (chunk: Buffer): void => {
      this.#output = (this.#output + chunk.toString()).slice(-outputCharsMax);
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    const until = Date.now() + readyMillisMax;
    while (!(await this.#isReady())) {
      if (child.exitCode !== null)
        throw new Error(`the API server exited with ${child.exitCode}:\n${this.#output}`);
      if (Date.now() > until) throw new Error(`not ready after ${readyMillisMax} ms:\n${this.#output}`);
      await sleep(50);
    }
  }

  /** Probes /readyz as envtest does: without credentials and without verifying the certificate. */
  #isReady(): Promise<boolean> {
    return new Promise((resolve) => {
      get(`${this.url}/readyz`, { rejectUnauthorized: false }, (response) => {
        response.resume();
        resolve(response.statusCode === 200);
      }).once('error', () => resolve(false));
    });
  }
}

/** Returns a kubeconfig for `user`, whose certificate and key are in `directory` next to `ca.crt`. */
export function kubeconfigOf(server: string, directory: string, user: string): string {
  const [ca, cert, key] = ['ca.crt', `${user}.crt`, `${user}.key`].map((name) => join(directory, name));
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'here', cluster: { server, 'certificate-authority': ca } }],
    users: [{ name: user, user: { 'client-certificate': cert, 'client-key': key } }],
    contexts: [{ name: 'here', context: { cluster: 'here', user } }],
    'current-context': 'here',
  });
}
