/** What the writer of a fixture and its test share: the layout of a fixture, and the means to run and query drydock. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { HostProcess } from '../../sim/test-hosts/host-process.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import { tlsFiles } from '../../src/platform/os/net/tls.ts';
import { call, eventually, type CallOptions } from '../e2e/etcd-tools.ts';

export const fixturesDirectory = join(import.meta.dirname, 'fixtures');
export const fixtureOf = (commit: string): string => join(fixturesDirectory, `${commit.slice(0, 8)}.tar.xz`);

/** A fixture is the /var/lib and /var/log of a test host with this name. */
export const hostName = 'h1';
export const paths = {
  server: '/var/lib/drydock/server',
  agent: '/var/lib/drydock/agent',
  localCluster: '/var/lib/fixture/local',
  namedCluster: '/var/lib/fixture/named',
  store: '/var/lib/fixture/store',
  storeSnapshot: '/var/lib/fixture/store.db',
  snapshot: '/var/lib/fixture/snapshot.db',
  recording: '/var/lib/fixture/recording',
  schedulerConfig: '/var/lib/fixture/scheduler.json',
  application: '/var/lib/fixture/application.yaml',
  baseline: '/var/lib/fixture/baseline.yaml',
  /** What the release returned for the data that it stored. */
  expected: '/var/lib/fixture/expected.json',
  /** The pod mounts the machine's busybox from here, so that the image needs no program. */
  tools: '/var/lib/tools',
} as const;

export const greeting = 'hello from the image';
export const password = 'correct horse battery staple';
export const localClusterFlags = ['--data-dir', paths.localCluster, '--servers', '1', '--agents', '1'];
export const baselineFlags = ['sim', 'test', paths.application, '--faults', 'drain', '--jobs', '1'];

/** A bound for one step on a busy machine, not an expected duration. */
export const stepMillisMax = 90_000;

export const inDefault = (resource: string): string => `/api/v1/namespaces/default/${resource}`;

/** Sends a request, and returns the response's JSON, or its text if it is not JSON. */
export type Send = (path: string, body?: unknown) => Promise<ReturnType<typeof JSON.parse>>;

/** One build of drydock on a test host. */
export class FixtureHost {
  readonly host: TestHost;
  readonly #command: readonly string[];

  constructor(host: TestHost, command: readonly string[]) {
    this.host = host;
    this.#command = command;
  }

  /** Runs drydock, and returns its standard output. Throws unless it exits with `expectedCode`. */
  async run(args: readonly string[], expectedCode = 0): Promise<string> {
    const { code, stdout, stderr } = await this.host.run('env', [...this.#command, ...args]);
    if (code !== expectedCode)
      throw new Error(`drydock ${args.join(' ')} exited with ${code}:\n${stderr}${stdout}`);
    return stdout;
  }

  start(...args: readonly string[]): HostProcess {
    return this.host.start('env', [...this.#command, ...args]);
  }

  async shell(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.host.run('sh', ['-ec', script]);
    if (code !== 0) throw new Error(`\`${script}\` exited with ${code}: ${stderr}`);
    return stdout;
  }

  has(path: string): boolean {
    return existsSync(this.host.pathOf(path));
  }

  read(path: string): string {
    return readFileSync(this.host.pathOf(path), 'utf8');
  }

  installTools(): Promise<string> {
    return this.shell(`mkdir -p ${paths.tools}; cp /bin/busybox ${paths.tools}`);
  }

  /** A user namespace can mount its own /proc only if nothing covers a part of the test host's. */
  allowNestedHosts(): Promise<string> {
    return this.shell('umount /proc/sys/kernel/random/boot_id');
  }

  /** Retries `attempt` while `daemon` runs. A failure includes the daemon's output. */
  async until<T>(daemon: HostProcess, what: string, attempt: () => Promise<T>): Promise<T> {
    const exit = daemon.exited.then((code) => Promise.reject(new Error(`exited with ${code}`)));
    const attemptWhileRunning = async () => (daemon.hasEnded ? new Promise<never>(() => {}) : attempt());
    try {
      return await Promise.race([eventually(what, attemptWhileRunning, stepMillisMax), exit]);
    } catch (error) {
      const { cause = error } = error as Error;
      throw new Error(`failed to wait for ${what}: ${String(cause)}\n${daemon.output.slice(-4000)}`, {
        cause: error,
      });
    }
  }

  /** Connects as the administrator. The server's certificate is not verified, because its host has another date. */
  connectToApi(port = 6443, admin = `${paths.server}/pki/admin`): Promise<Send> {
    return this.#connect('https', port, () => {
      const [cert, key] = [tlsFiles.cert, tlsFiles.key].map((name) => this.read(`${admin}/${name}`));
      const tls = { cert, key, rejectUnauthorized: false };
      return { tls };
    });
  }

  connectToLocalCluster(directory: string): Promise<Send> {
    return this.connectToApi(16_440, `${directory}/pki/admin`);
  }

  connectToStore(): Promise<Send> {
    return this.#connect('http', 2379, () => ({}));
  }

  async #connect(scheme: string, port: number, options: () => CallOptions): Promise<Send> {
    const forwarded = await this.host.forwardPort(port, '127.0.0.1');
    return async (path, body) => {
      const { status, text } = await call(`${scheme}://127.0.0.1:${forwarded}${path}`, {
        ...options(),
        method: body === undefined ? 'GET' : 'POST',
        headers: { 'content-type': 'application/json' },
        body,
      });
      if (status >= 300) throw new Error(`${path}: ${status} ${text}`);
      return /^\{.*\}\s*$/.test(text) ? JSON.parse(text) : text;
    };
  }
}

/** Returns the identity and the content of the objects that the writer creates, and of the cluster itself. */
export async function readObjects(api: Send) {
  const list = async (path: string, isOwn = (name: string) => name.startsWith('stored')) =>
    (await api(path)).items
      .filter(({ metadata }) => isOwn(metadata.name))
      .map(({ metadata: { name, uid }, data, spec }) => ({ name, uid, ...(data ? { data } : { spec }) }));
  return {
    secrets: await list(inDefault('secrets')),
    configMaps: await list(inDefault('configmaps')),
    services: await list(inDefault('services')),
    claims: await list(inDefault('persistentvolumeclaims')),
    widgets: await list('/apis/example.com/v1/namespaces/default/widgets'),
    nodes: (await api('/api/v1/nodes')).items.map(({ metadata, spec }) => [metadata.uid, spec.podCIDR]),
    clusterUid: (await api('/api/v1/namespaces/kube-system')).metadata.uid,
  };
}

export const compactedRevision = 40;
export const lease = '7001';

/** Returns all that the writer puts into a store, including the history, without the headers that identify a member. */
export async function readStore(store: Send) {
  const read = async (path: string, body: unknown) => {
    const { header, ...response } = await store(`/v3/${path}`, body);
    return { ...response, revision: header.revision };
  };
  const allKeys = { key: btoa('\0'), range_end: btoa('\0') };
  const { grantedTTL, keys } = await read('lease/timetolive', { ID: lease, keys: true });
  return {
    latest: await read('kv/range', allKeys),
    oldest: await read('kv/range', { ...allKeys, revision: compactedRevision }),
    isCompacted: await read('kv/range', { ...allKeys, revision: compactedRevision - 1 }).then(
      () => false,
      (error: Error) => error.message.includes('required revision has been compacted'),
    ),
    hash: (await read('maintenance/hashkv', {})).hash,
    lease: { grantedTTL, keys },
    roles: (await read('auth/user/get', { name: 'alice' })).roles,
    permissions: (await read('auth/role/get', { role: 'reader' })).perm,
  };
}

export async function saveStoreSnapshot(store: Send): Promise<Buffer> {
  const response = await store('/v3/maintenance/snapshot', {});
  const messages =
    typeof response === 'string'
      ? response
          .trim()
          .split('\n')
          .map((line) => JSON.parse(line))
      : [response];
  return Buffer.concat(messages.map(({ result }) => Buffer.from(result.blob ?? '', 'base64')));
}
