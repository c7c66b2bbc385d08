import { spawn, type ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { assert, must } from '../../src/base/assert.ts';
import { decode } from '../etcd/differential/wire.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { freePorts, startCluster, type EtcdProcess, type Flavour } from './etcd-process.ts';
import { call, eventually } from './etcd-tools.ts';
import { flavours, openRecording, type Outcome, type Recording } from './etcdctl-recording.ts';

/**
 * Runs etcdctl commands, and requires the stdout, stderr and exit code that were recorded with a real etcd.
 * Values that each cluster chooses (IDs, ports, times, sizes, Raft terms and indexes) are replaced by
 * placeholders. Everything else must match exactly, including whitespace.
 */

interface Command {
  /**
   * The arguments, quoted as in a shell. A lowercase `$name` is replaced by its bound value. `$NAME`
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

/** Defines a suite whose tests are consecutive steps on one cluster. `name` selects its recording. */
export function describeRecorded(
  name: string,
  { members = 1, flags = [] as readonly string[] },
  body: (etcdctl: Etcdctl) => void,
): void {
  for (const flavour of flavours) {
    const needs = flavour === 'etcd' ? requires('etcd', 'etcdctl') : requires('etcdctl');
    describe(`etcdctl prints the recording "${name}" for ${flavour}`, needs, () => {
      const etcdctl = new Etcdctl(flavour);
      let recording: Recording;
      beforeAll(async () => {
        recording = openRecording(name, flavour);
        await etcdctl.connect(await startCluster(flavour, members, flags), recording);
      });
      afterAll(() => etcdctl.close());
      body(etcdctl);
      it('has run every command', ({ task }) => {
        const unfinished = task.suite!.tasks.filter((one) => one !== task && one.result?.state !== 'pass');
        expect(unfinished.map((one) => one.name)).toEqual([]);
        recording.finish();
      });
    });
  }
}

/** etcdctl for one cluster, with the names bound to its specific values. */
export class Etcdctl {
  readonly flavour: Flavour;
  members: readonly EtcdProcess[] = [];
  readonly names = new Map<string, string>();
  readonly #running: RunningCommand[] = [];
  #recording: Recording | undefined;

  constructor(flavour: Flavour) {
    this.flavour = flavour;
  }

  async connect(members: readonly EtcdProcess[], recording: Recording): Promise<void> {
    this.members = members;
    this.#recording = recording;
    for (const [i, member] of members.entries()) this.#nameMember(`${i}`, member);
    this.names.set('closed', `127.0.0.1:${(await freePorts()).client}`);
    await this.#learnIds();
  }

  /** Binds `$endpointX` and `$peerX` to a member's addresses. */
  #nameMember(suffix: string, member: EtcdProcess): void {
    this.names.set(`endpoint${suffix}`, member.endpoint);
    this.names.set(`peer${suffix}`, member.peerUrl.replace(/^https?:\/\//, ''));
  }

  /** Binds `$cluster`, `$id0`, … to the cluster and member IDs. `$NAME.decimal` is the decimal form. */
  async #learnIds(): Promise<void> {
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

  /** Replaces bound values with their names, and masks values that may differ between clusters. */
  mask(text: string): string {
    let masked = text;
    // If a value has several names, the latest one wins.
    const longestFirst = [...this.names].toReversed().toSorted(([, a], [, b]) => b.length - a.length);
    for (const [name, value] of longestFirst) masked = masked.replaceAll(value, `<${name}>`);
    return masked
      // Short IDs are padded with spaces or zeros.
      .replace(/\b(Member|cluster) +</g, '$1 <')
      .replace(/\b0+</g, '<')
      // Round the remaining TTL of a long lease up to 100 s, because it depends on the speed of the machine.
      .replace(/("ttl"\s*:\s*|remaining\()(\d{3,})/gi, (_, before: string, seconds: string) => {
        return `${before}${Math.ceil(Number(seconds) / 100) * 100}`;
      })
      .replace(ownNumbers, '$1#')
      // The number of renewals depends on it too.
      .replace(/^(lease .* keepalived .*\n)\1+/gm, '$1$1')
      // These fields of a log line describe etcdctl, not the response.
      .replace(/"(level|ts|logger|caller|target)":"[^"]*",/g, '')
      // The version of etcd, and the etcd version that drydock reports.
      .replace(/("version"\s*:\s*"|, )3\.[56]\.\d+/gi, '$1#')
      .replace(/\b\d+(\.\d+)?(ns|µs|ms)\b|\b(\d+m)?\d+\.\d+s\b/g, '#s')
      .replace(/"(size|took)":"[^"]*"/g, '"$1":"#"')
      .replace(/"took":\d+(\.\d+)?(e-\d+)?/g, '"took":#');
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

  #outcomeOf(command: Command, { code, stdout, stderr }: RawResult): Outcome {
    const text = stdout.toString();
    this.bind(command, text, stderr);
    if (command.message !== undefined) {
      return [code, maskHeader(decode(command.message, stdout)), this.mask(stderr)];
    }
    const order = (masked: string): string =>
      command.unordered === true
        ? masked
            .split(/[\n,"{}[\]]+/)
            .toSorted()
            .join('\n')
        : masked;
    return [code, order(this.mask(text)), order(this.mask(stderr))];
  }

  /** Compares the result of a command with the recording. */
  compare(command: Command, result: RawResult): void {
    const { run, input } = command;
    const line = input === undefined ? run : `${run} < ${input}`;
    must(this.#recording).observe(line.trim(), this.#outcomeOf(command, result));
  }

  /** Runs each command, and compares its result with the recording. */
  async expectSame(...commands: readonly (string | Command)[]): Promise<void> {
    for (const command of commands.map(toCommand)) this.compare(command, await this.run(command));
  }

  /** Runs commands that only prepare a test. They must succeed, and their output is not compared. */
  async prepare(...commands: readonly (string | Command)[]): Promise<void> {
    for (const command of commands.map(toCommand)) {
      const { code, stderr } = await this.run(command);
      expect(code, `etcdctl ${command.run}: ${stderr}`).toBe(0);
    }
  }

  /** Starts a long-running command. */
  start(command: string | Command): RunningCommand {
    const running = new RunningCommand(this, toCommand(command));
    this.#running.push(running);
    return running;
  }

  async close(): Promise<void> {
    for (const running of this.#running) running.kill();
    await Promise.all(this.members.map((member) => member.close()));
  }
}

class RunningCommand {
  readonly #etcdctl: Etcdctl;
  readonly #command: Command;
  readonly #child: ChildProcess;
  readonly #ended: Promise<number | null>;
  #stdout = '';
  #stderr = '';

  constructor(etcdctl: Etcdctl, command: Command) {
    this.#etcdctl = etcdctl;
    this.#command = command;
    this.#child = etcdctl.spawn(command);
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
        `etcdctl ${this.#command.run} of ${this.#etcdctl.flavour}: no ${pattern} in ${this.#stdout}${this.#stderr}`,
      );
      await sleep(10);
    }
  }

  /** Waits for a match, and binds `name` to its first group. */
  async bind(name: string, pattern: RegExp): Promise<void> {
    await this.until(pattern);
    this.#etcdctl.bind({ ...this.#command, bind: { [name]: pattern } }, this.#stdout, this.#stderr);
  }

  type(text: string): void {
    this.#child.stdin!.write(this.#etcdctl.resolve(text));
  }

  /** Sends `signal`, if given, waits for the command to exit, and compares its result with the recording. */
  async stop(signal?: NodeJS.Signals): Promise<void> {
    if (signal !== undefined) this.#child.kill(signal);
    const timer = setTimeout(() => this.kill(), commandMillisMax);
    const code = await this.#ended;
    clearTimeout(timer);
    const ended = { code, stdout: Buffer.from(this.#stdout), stderr: this.#stderr };
    this.#etcdctl.compare(this.#command, ended);
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }
}

function toCommand(command: string | Command): Command {
  return typeof command === 'string' ? { run: command } : command;
}

/** Splits a command line into arguments. Quotes group words, and a backslash has no special meaning. */
function splitArguments(line: string): string[] {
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
