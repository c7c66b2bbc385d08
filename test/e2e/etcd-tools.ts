import { spawn } from 'node:child_process';
import { Agent as PlainAgent, request as plainRequest } from 'node:http';
import { Agent, request } from 'node:https';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { assert, must } from '../../src/base/assert.ts';
import { findTool } from '../tools.ts';
import { type EtcdProcess } from './etcd-process.ts';

const drydock = join(resolve(import.meta.dirname, '../..'), 'dist/program/cli/drydock.js');

/** The result of a command. `output` combines standard output and standard error. */
export interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly output: string;
}

/** Runs a command to completion, or kills it after `millisMax`. */
export function run(
  command: string,
  args: readonly string[],
  {
    millisMax = 30_000,
    env = process.env,
    cwd,
    until,
    signal,
  }: { millisMax?: number; env?: NodeJS.ProcessEnv; cwd?: string; until?: RegExp; signal?: AbortSignal } = {},
): Promise<CommandResult> {
  return new Promise((resolve_, reject) => {
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], env, cwd });
    let stdout = '';
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => {
      stdout += chunk.toString();
      output += chunk.toString();
    });
    child.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
    child.stderr.on('data', () => until?.test(output) && child.kill('SIGKILL'));
    const timer = setTimeout(() => child.kill('SIGKILL'), millisMax);
    signal?.addEventListener('abort', () => child.kill('SIGKILL'));
    child.once('error', reject);
    child.once('close', (code) => {
      clearTimeout(timer);
      resolve_({ code, stdout, output });
    });
  });
}

/** Runs `drydock ARGS` to completion. */
export function runDrydock(
  args: readonly string[],
  options?: Parameters<typeof run>[2],
): Promise<CommandResult> {
  return run(process.execPath, [drydock, ...args], options);
}

/** Runs etcdctl against a member. */
export function etcdctl(member: EtcdProcess, ...args: readonly string[]): Promise<CommandResult> {
  const env = { ...process.env, ETCDCTL_API: '3' };
  return run(must(findTool('etcdctl')), [`--endpoints=${member.clientUrl}`, ...args], { env });
}

/** Runs etcdctl against a member, asserts that it succeeds, and returns its standard output. */
export async function etcdctlOk(member: EtcdProcess, ...args: readonly string[]): Promise<string> {
  const { code, stdout, output } = await etcdctl(member, ...args);
  assert(code === 0, `etcdctl ${args.join(' ')} of ${member.name}: ${output}`);
  return stdout;
}

export interface HttpResponse {
  readonly status: number;
  readonly text: string;
}

export interface CallOptions {
  readonly method?: 'GET' | 'POST';
  readonly body?: unknown;
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  readonly headers?: Readonly<Record<string, string>>;
  readonly millisMax?: number;
}

const plainAgent = new PlainAgent({ keepAlive: true });

/** Sends one HTTP/1.1 request, with TLS for an https URL. Rejects if there is no response. */
export function call(url: string, options: CallOptions = {}): Promise<HttpResponse> {
  const { method = 'GET', body, tls, headers, millisMax = 10_000 } = options;
  return new Promise((resolve_, reject) => {
    const settings = { method, headers: { ...headers }, signal: AbortSignal.timeout(millisMax) };
    const sent = url.startsWith('https:')
      ? request(url, { ...settings, agent: new Agent({ ...tls }) })
      : plainRequest(url, { ...settings, agent: plainAgent });
    sent.once('error', reject);
    sent.once('response', (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => (text += chunk));
      response.once('error', reject);
      response.once('end', () => resolve_({ status: response.statusCode ?? 0, text }));
    });
    sent.end(body === undefined ? undefined : JSON.stringify(body));
  });
}

/** Calls the JSON gateway. Throws unless the status is 200. */
export async function gateway<T = Readonly<Record<string, unknown>>>(
  member: EtcdProcess,
  path: string,
  body: unknown,
  options: CallOptions = {},
): Promise<T> {
  const { status, text } = await call(`${member.clientUrl}${path}`, { ...options, method: 'POST', body });
  if (status !== 200) throw new Error(`${path} of ${member.name}: ${status} ${text}`);
  return JSON.parse(text) as T;
}

export const base64 = (text: string): string => Buffer.from(text).toString('base64');

export interface GatewayHeader {
  readonly revision: string;
}

interface RangeResponse {
  readonly header: GatewayHeader;
  readonly kvs?: readonly {
    readonly key: string;
    readonly value: string;
    readonly mod_revision: string;
  }[];
}

/** Returns the value and revision of every key with a prefix, from a linearizable read. */
export async function readAll(
  member: EtcdProcess,
  prefix: string,
): Promise<Map<string, { readonly value: string; readonly revision: number }>> {
  const end = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  const { kvs = [] } = await gateway<RangeResponse>(member, '/v3/kv/range', {
    key: base64(prefix),
    range_end: base64(end),
  });
  return new Map(
    kvs.map(({ key, value, mod_revision: revision }) => [
      Buffer.from(key, 'base64').toString(),
      { value: Buffer.from(value, 'base64').toString(), revision: Number(revision) },
    ]),
  );
}

interface HashResponse {
  readonly header: GatewayHeader;
  readonly hash: number;
  readonly compact_revision?: string;
}

/** Waits until all members have applied the current revision, and returns their HashKV by member name. */
export async function fetchHashes(members: readonly EtcdProcess[]): Promise<ReadonlyMap<string, string>> {
  const { header } = await gateway<RangeResponse>(must(members[0]), '/v3/kv/range', { key: base64('x') });
  const hashes = new Map<string, string>();
  for (const member of members) {
    const { hash, compact_revision: compacted } = await eventually(`the hash of ${member.name}`, () =>
      gateway<HashResponse>(member, '/v3/maintenance/hashkv', { revision: header.revision }),
    );
    hashes.set(member.name, `${hash} compacted ${compacted ?? 0}`);
  }
  return hashes;
}

/** Retries `attempt` until it succeeds. After `millisMax`, throws with the last error as the cause. */
export async function eventually<T>(what: string, attempt: () => Promise<T>, millisMax = 30_000): Promise<T> {
  const until = performance.now() + millisMax;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > until) throw new Error(`${what}: not within ${millisMax} ms`, { cause: error });
      await sleep(100);
    }
  }
}

const keysPerClient = 5;
/** The delay before a client whose write failed tries the next member. */
const retryMillis = 50;

/**
 * Clients that write continuously, each to its own keys, rotating over `members`. Values increase and a
 * failed write is never retried, so a key must hold its last acknowledged value or a later one.
 */
export class Writers {
  acknowledged = 0;
  failed = 0;
  readonly #newest = new Map<string, { readonly count: number; readonly revision: number }>();
  readonly #prefix: string;
  readonly #clients: readonly Promise<void>[];
  #members: readonly EtcdProcess[];
  #stopped = false;

  constructor(members: readonly EtcdProcess[], { clients = 8, prefix = 'w/' } = {}) {
    this.#members = members;
    this.#prefix = prefix;
    this.#clients = Array.from({ length: clients }, (_, i) => this.#write(i));
  }

  /** Sends subsequent writes to these members. */
  switchTo(members: readonly EtcdProcess[]): void {
    this.#members = members;
  }

  /** Resolves when `count` more writes have been acknowledged. */
  async progress(count = 50, millisMax = 30_000): Promise<void> {
    const goal = this.acknowledged + count;
    const until = performance.now() + millisMax;
    while (this.acknowledged < goal) {
      assert(
        performance.now() < until,
        `${goal - this.acknowledged} writes are missing after ${millisMax} ms`,
      );
      await sleep(20);
    }
  }

  /** Stops the clients. Throws an AssertionError if a client saw the revision decrease. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#clients);
  }

  /** Asserts that `member` has every acknowledged write. */
  async check(member: EtcdProcess): Promise<void> {
    const found = await readAll(member, this.#prefix);
    assert(this.#newest.size > 0, 'at least one write was acknowledged');
    for (const [key, { count, revision }] of this.#newest) {
      const now = found.get(key);
      assert(now !== undefined, `${key} was acknowledged at revision ${revision} and is lost`);
      assert(
        now.revision > revision
          ? Number(now.value) > count
          : now.revision === revision && Number(now.value) === count,
        `${key} was ${count} at revision ${revision}, and is ${now.value} at ${now.revision}`,
      );
    }
  }

  async #write(client: number): Promise<void> {
    let newest = 0;
    for (let count = 0; !this.#stopped; count++) {
      const key = `${this.#prefix}${client}/${count % keysPerClient}`;
      const member = must(this.#members[(client + count) % this.#members.length]);
      try {
        const { header } = await gateway<{ header: GatewayHeader }>(
          member,
          '/v3/kv/put',
          { key: base64(key), value: base64(String(count)) },
          { millisMax: 8000 },
        );
        const revision = Number(header.revision);
        assert(revision > newest, `the revision decreased from ${newest} to ${revision} at ${member.name}`);
        newest = revision;
        this.#newest.set(key, { count, revision });
        this.acknowledged++;
      } catch (error) {
        if ((error as Error).name === 'AssertionError') throw error;
        this.failed++;
        await sleep(retryMillis);
      }
    }
  }
}
