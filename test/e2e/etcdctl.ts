import { spawn, type ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';

import { assert, must } from '../../src/base/assert.ts';
import { decode } from '../etcd/differential/wire.ts';
import { findTool } from '../tools.ts';
import { startCluster, type EtcdProcess, type Flavour } from './etcd-process.ts';
import { call, eventually } from './etcd-tools.ts';

/**
 * Runs the same etcdctl command against a real etcd and drydock, and requires identical stdout, stderr and
 * exit code. Values that each side chooses (IDs, ports, times, sizes, Raft terms and indexes) are replaced by
 * common placeholders. Everything else must match exactly, including whitespace.
 */

export interface Command {
  /**
   * The arguments, quoted as in a shell. A lowercase `$name` is replaced by the side's bound value. `$NAME`
   * is left for a shell.
   */
  readonly run: string;
  /** The standard input, which is closed afterwards. */
  readonly input?: string;
  /**
   * Binds each name to the first group of its pattern in the output, which is an ID in hexadecimal or
   * decimal.
   */
  readonly bind?: Readonly<Record<string, RegExp>>;
  /** The protobuf message type of the output. */
  readonly message?: string;
  /**
   * Ignores the order of lines and of items separated by commas and brackets, for output that covers several
   * endpoints or is sorted by member ID.
   */
  readonly unordered?: boolean;
  readonly env?: Readonly<Record<string, string>>;
}

export interface Outcome {
  readonly code: number | null;
  readonly stdout: unknown;
  readonly stderr: string;
}

interface RawResult {
  readonly code: number | null;
  readonly stdout: Buffer;
  readonly stderr: string;
}

const commandMillisMax = 60_000;
const untilMillisMax = 10_000;

/** Matches implementation-specific numbers in JSON, in the `fields` format and in messages. */
const ownNumbers =
  /("?(?:raft_?term|raft_?index|raft_?applied_?index|dbsize|dbsizeinuse|db_?size_?quota)"? ?: ?)\d+/gi;

/** One cluster of one implementation, with the names bound to its specific values. */
export class CtlSide {
  readonly flavour: Flavour;
  readonly members: readonly EtcdProcess[];
  readonly names = new Map<string, string>();

  constructor(flavour: Flavour, members: readonly EtcdProcess[]) {
    this.flavour = flavour;
    this.members = members;
    for (const [i, member] of members.entries()) this.#nameMember(`${i}`, member);
  }

  /** Binds `$endpointX` and `$peerX` to a member's addresses. */
  #nameMember(suffix: string, member: EtcdProcess): void {
    this.names.set(`endpoint${suffix}`, member.endpoint);
    this.names.set(`peer${suffix}`, member.peerUrl.replace(/^https?:\/\//, ''));
  }

  /** Binds `$cluster`, `$id0`, … to the cluster and member IDs. `$NAME.decimal` is the decimal form. */
  async learnIds(): Promise<void> {
    const { code, stdout, stderr } = await this.run({ run: 'member list -w json' });
    assert(code === 0, `etcdctl member list of ${this.flavour}: ${stderr}`);
    // The IDs exceed 2^53, so they are parsed as strings.
    const text = stdout.toString().replace(/:(\d{16,})/g, ':"$1"');
    const { header, members } = JSON.parse(text) as {
      header: { cluster_id: string };
      members: { ID: string; name?: string }[];
    };
    this.nameId('cluster', header.cluster_id);
    for (const [i, { peerUrl }] of this.members.entries()) {
      const found = members.find((member) => JSON.stringify(member).includes(peerUrl));
      if (found !== undefined) this.nameId(`id${i}`, found.ID);
    }
  }

  /** Binds `name` to the hexadecimal form of an ID and `name.decimal` to the decimal form. */
  nameId(name: string, written: string, isDecimal = true): void {
    const id = BigInt(isDecimal ? written : `0x${written}`);
    this.names.set(name, isDecimal ? id.toString(16) : written);
    this.names.set(`${name}.decimal`, String(id));
  }

  /** Runs etcdctl to completion. */
  async run(command: Command): Promise<RawResult> {
    const child = this.spawn(command);
    const stdout: Buffer[] = [];
    let stderr = '';
    child.stdout!.on('data', (chunk: Buffer) => stdout.push(chunk));
    child.stderr!.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
    // A command that exits without reading its input breaks the pipe.
    child.stdin!.on('error', () => {});
    child.stdin!.end(command.input === undefined ? '' : this.resolve(command.input));
    const timer = setTimeout(() => child.kill('SIGKILL'), commandMillisMax);
    const code = await new Promise<number | null>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', resolve);
    });
    clearTimeout(timer);
    return { code, stdout: Buffer.concat(stdout), stderr };
  }

  spawn({ run, env }: Command): ChildProcess {
    const args = splitArguments(this.resolve(run));
    const endpoints = args.some((word) => word.startsWith('--endpoints'))
      ? []
      : [`--endpoints=${this.members[0]!.endpoint}`];
    return spawn(must(findTool('etcdctl')), [...endpoints, ...args], {
      stdio: ['pipe', 'pipe', 'pipe'],
      env: { PATH: process.env['PATH'], ...env },
    });
  }

  /** Waits until the server has `count` watchers. etcdctl prints nothing when a watch starts. */
  async waitForWatchers(count: number): Promise<void> {
    await eventually(`${count} watchers of ${this.flavour}`, async () => {
      const { text } = await call(`${this.members[0]!.clientUrl}/metrics`);
      const found = /^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(text)?.[1];
      assert(Number(found) === count, `there are ${found} watchers`);
    });
  }

  /** Replaces each `$name` with its bound value. */
  resolve(text: string): string {
    return text.replace(/\$([a-z]\w*(?:\.decimal)?)/g, (_, name: string) =>
      must(this.names.get(name), `$${name} is not bound`),
    );
  }

  /** Replaces bound values with their names, and masks values that may differ between the sides. */
  mask(text: string): string {
    let masked = text;
    // If a value has several names, the latest one wins.
    const longestFirst = [...this.names].toReversed().toSorted(([, a], [, b]) => b.length - a.length);
    for (const [name, value] of longestFirst) masked = masked.replaceAll(value, `<${name}>`);
    return (
      masked
        // Short IDs are padded with spaces or zeros.
        .replace(/\b(Member|cluster) +</g, '$1 <')
        .replace(/\b0+</g, '<')
        // Round the remaining TTL of a long lease up to 10 s, because the two servers are queried at
        // different times.
        .replace(/("ttl"\s*:\s*|remaining\()(\d{3,})/gi, (_, before: string, seconds: string) => {
          return `${before}${Math.ceil(Number(seconds) / 10) * 10}`;
        })
        .replace(ownNumbers, '$1#')
        .replace(/"ts":"[^"]*"/g, '"ts":"#"')
        .replace(/0xc[0-9a-f]{9}/g, '0x#')
        // The version of etcd, and the etcd version that drydock reports.
        .replace(/("version"\s*:\s*"|, )3\.[56]\.\d+/gi, '$1#')
        .replace(/\b\d+(\.\d+)?(ns|µs|ms)\b|\b(\d+m)?\d+\.\d+s\b/g, '#s')
        .replace(/"size":"[^"]*"/g, '"size":"#"')
        .replace(/"took":\d+(\.\d+)?(e-\d+)?/g, '"took":#')
    );
  }

  bind({ run, bind = {} }: Command, stdout: string, stderr: string): void {
    for (const [name, pattern] of Object.entries(bind)) {
      const found = pattern.exec(stdout)?.[1];
      assert(
        found !== undefined,
        () => `etcdctl ${run} of ${this.flavour}: no ${name} in ${stdout}${stderr}`,
      );
      // A hexadecimal ID may consist of decimal digits only, so the format decides.
      this.nameId(name, found, /-w (json|fields)/.test(run));
    }
  }

  outcome(command: Command, { code, stdout, stderr }: RawResult): Outcome {
    const text = stdout.toString();
    this.bind(command, text, stderr);
    if (command.message !== undefined) {
      return { code, stdout: maskHeader(decode(command.message, stdout)), stderr: this.mask(stderr) };
    }
    const order = (masked: string): string =>
      command.unordered === true
        ? masked
            .split(/[\n,"{}[\]]+/)
            .toSorted()
            .join('\n')
        : masked;
    return { code, stdout: order(this.mask(text)), stderr: order(this.mask(stderr)) };
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map((member) => member.close()));
  }
}

/** A real etcd and drydock that receive the same commands. */
export class CtlPair {
  readonly etcd: CtlSide;
  readonly drydock: CtlSide;
  /** The number of comparisons. Suites assert it, so that comparing nothing cannot pass. */
  comparisons = 0;
  readonly #running = new Set<RunningPair>();

  private constructor(etcd: CtlSide, drydock: CtlSide) {
    this.etcd = etcd;
    this.drydock = drydock;
  }

  static async start({ members = 1, flags = [] as readonly string[] } = {}): Promise<CtlPair> {
    const started = await Promise.allSettled(
      (['etcd', 'drydock'] as const).map(async (flavour) => {
        const side = new CtlSide(flavour, await startCluster(flavour, members, flags));
        try {
          await side.learnIds();
        } catch (error) {
          await side.close();
          throw error;
        }
        return side;
      }),
    );
    const sides = started.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    const failed = started.find((one) => one.status === 'rejected');
    if (failed !== undefined) {
      await Promise.all(sides.map((side) => side.close()));
      throw failed.reason;
    }
    return new CtlPair(sides[0]!, sides[1]!);
  }

  get sides(): readonly [CtlSide, CtlSide] {
    return [this.etcd, this.drydock];
  }

  /**
   * Runs each command on both sides and compares the results. Assertions are soft, so that one run shows all
   * differences.
   */
  async expectSame(...commands: readonly (string | Command)[]): Promise<void> {
    for (const one of commands) {
      const command = typeof one === 'string' ? { run: one } : one;
      const [etcd, drydock] = await this.outcomes(command);
      this.compare(command.run, etcd, drydock);
    }
  }

  /**
   * Like `same`, but each command must also succeed. Use it for setup, whose failure would leave only errors
   * to compare.
   */
  async expectSameSuccess(...commands: readonly (string | Command)[]): Promise<void> {
    for (const one of commands) {
      const command = typeof one === 'string' ? { run: one } : one;
      const [etcd, drydock] = await this.outcomes(command);
      this.compare(command.run, etcd, drydock);
      assert(etcd.code === 0, () => `etcdctl ${command.run} of etcd: ${etcd.stderr}`);
    }
  }

  /** Runs a command on both sides and returns the masked results. */
  async outcomes(command: Command): Promise<[Outcome, Outcome]> {
    const [etcd, drydock] = await Promise.all(
      this.sides.map(async (side) => side.outcome(command, await side.run(command))),
    );
    return [etcd!, drydock!];
  }

  compare(what: string, etcd: Outcome, drydock: Outcome): void {
    this.comparisons++;
    expect.soft(drydock, `etcdctl ${what}`).toEqual(etcd);
  }

  async waitForWatchers(count: number): Promise<void> {
    await Promise.all(this.sides.map((side) => side.waitForWatchers(count)));
  }

  /** Starts a long-running command on both sides. */
  start(command: string | Command): RunningPair {
    const pair = new RunningPair(this, typeof command === 'string' ? { run: command } : command);
    this.#running.add(pair);
    return pair;
  }

  async close(): Promise<void> {
    for (const pair of this.#running) pair.kill();
    await Promise.all(this.sides.map((side) => side.close()));
  }
}

/** A long-running command on both sides. */
export class RunningPair {
  readonly #pair: CtlPair;
  readonly #command: Command;
  readonly #children: readonly RunningCommand[];

  constructor(pair: CtlPair, command: Command) {
    this.#pair = pair;
    this.#command = command;
    this.#children = pair.sides.map((side) => new RunningCommand(side, command));
  }

  /** Waits until the output of both commands matches. */
  async until(pattern: RegExp): Promise<this> {
    const waited = await Promise.allSettled(this.#children.map((child) => child.until(pattern)));
    const failed = waited.flatMap((one) => (one.status === 'rejected' ? [String(one.reason)] : []));
    assert(failed.length === 0, () => failed.join('\n'));
    return this;
  }

  /** Waits for a match, and binds `name` to its first group on each side. */
  async bind(name: string, pattern: RegExp): Promise<this> {
    await this.until(pattern);
    for (const child of this.#children) child.bind(name, pattern);
    return this;
  }

  /** Writes to the standard input of both commands. */
  type(text: string): this {
    for (const child of this.#children) child.type(text);
    return this;
  }

  /** Sends `signal`, if given, waits for both commands to exit, and compares their output. */
  async stop(signal?: 'SIGINT' | 'SIGTERM'): Promise<void> {
    const [etcd, drydock] = await Promise.all(this.#children.map((child) => child.end(signal)));
    this.#pair.compare(this.#command.run, etcd!, drydock!);
  }

  kill(): void {
    for (const child of this.#children) child.kill();
  }
}

class RunningCommand {
  readonly #side: CtlSide;
  readonly #command: Command;
  readonly #child: ChildProcess;
  readonly #ended: Promise<number | null>;
  #stdout = '';
  #stderr = '';

  constructor(side: CtlSide, command: Command) {
    this.#side = side;
    this.#command = command;
    this.#child = side.spawn(command);
    this.#child.stdin!.on('error', () => {});
    this.#child.stdout!.on('data', (chunk: Buffer) => (this.#stdout += chunk.toString()));
    this.#child.stderr!.on('data', (chunk: Buffer) => (this.#stderr += chunk.toString()));
    this.#ended = new Promise((resolve) => this.#child.once('close', resolve));
  }

  async until(pattern: RegExp): Promise<void> {
    const until = performance.now() + untilMillisMax;
    while (!pattern.test(this.#stdout)) {
      assert(
        performance.now() < until,
        `etcdctl ${this.#command.run} of ${this.#side.flavour}: no ${pattern} in ${this.#stdout}${this.#stderr}`,
      );
      await sleep(10);
    }
  }

  bind(name: string, pattern: RegExp): void {
    this.#side.bind({ ...this.#command, bind: { [name]: pattern } }, this.#stdout, this.#stderr);
  }

  type(text: string): void {
    this.#child.stdin!.write(this.#side.resolve(text));
  }

  async end(signal: NodeJS.Signals | undefined): Promise<Outcome> {
    if (signal !== undefined) this.#child.kill(signal);
    const timer = setTimeout(() => this.kill(), commandMillisMax);
    const code = await this.#ended;
    clearTimeout(timer);
    const ended = { code, stdout: Buffer.from(this.#stdout), stderr: this.#stderr };
    return this.#side.outcome(this.#command, ended);
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }
}

/** Splits a command line into arguments. Quotes group words, and a backslash has no special meaning. */
export function splitArguments(line: string): string[] {
  return [...line.matchAll(/(?:[^\s'"]|'[^']*'|"[^"]*")+/g)].map(([word]) =>
    word.replace(/'([^']*)'|"([^"]*)"/g, (_, single?: string, double?: string) => single ?? double ?? ''),
  );
}

function maskHeader<T extends object>(message: T): T {
  const { header } = message as { header?: object };
  return header === undefined
    ? message
    : { ...message, header: { ...header, cluster_id: '#', member_id: '#', raft_term: '#' } };
}
