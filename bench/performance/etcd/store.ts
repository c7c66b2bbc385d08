import { setTimeout as sleep } from 'node:timers/promises';

import { Connection } from './connection.ts';
import { cpuMillis, freePort, residentBytes, type RunningProcess, type Workspace } from './processes.ts';
import { emptyRequest, isLeader, range, rangeRequest, status } from './requests.ts';

/** One of the two stores being compared. `command` must accept the flags of etcd. */
export interface Contestant {
  readonly name: 'etcd' | 'baseline' | 'drydock';
  readonly command: readonly [program: string, ...args: string[]];
}

/** Both stores log this line when they are ready for clients. */
const readyLine = 'ready to serve client requests';
const startMillisMax = 120_000;
const pollMillis = 2;
/** Higher than etcd's default of 2 GiB, so that no case hits the quota. */
const quotaBytes = 8 * 1024 ** 3;

interface MemberPorts {
  readonly name: string;
  readonly client: number;
  readonly peer: number;
  /** Whether both ports use TLS. */
  readonly secure: boolean;
}

function urlOf(port: number, secure: boolean): string {
  return `${secure ? 'https' : 'http'}://127.0.0.1:${port}`;
}

/** A running store of one or more members on this machine. */
export class Store {
  readonly contestant: Contestant;
  /** Time from process start to the first linearizable read, for the slowest member. */
  readonly startMillis: number;
  readonly #workspace: Workspace;
  readonly #members: readonly Member[];

  private constructor(contestant: Contestant, workspace: Workspace, members: readonly Member[]) {
    this.contestant = contestant;
    this.#workspace = workspace;
    this.#members = members;
    this.startMillis = Math.max(...members.map((member) => member.startMillis));
  }

  static async start(
    contestant: Contestant,
    workspace: Workspace,
    memberCount = 1,
    secure = false,
  ): Promise<Store> {
    const ports: MemberPorts[] = [];
    for (let i = 0; i < memberCount; i++) {
      ports.push({ name: `m${i}`, client: await freePort(), peer: await freePort(), secure });
    }
    const cluster = ports.map(({ name, peer }) => `${name}=${urlOf(peer, secure)}`).join(',');
    const members = await Promise.all(
      ports.map((memberPorts) =>
        Member.start(
          contestant,
          workspace,
          memberPorts,
          cluster,
          workspace.createDirectory(memberPorts.name),
        ),
      ),
    );
    return new Store(contestant, workspace, members);
  }

  /** Whether clients and peers use TLS. */
  get secure(): boolean {
    return this.#members[0]!.secure;
  }

  /** Returns the client port of a member that is not the leader. */
  async followerPort(): Promise<number> {
    const leader = await this.leaderPort();
    return this.#members.find(({ port }) => port !== leader)!.port;
  }

  /** Returns the client port of the leader. */
  async leaderPort(): Promise<number> {
    if (this.#members.length === 1) return this.#members[0]!.port;
    for (;;) {
      for (const { port } of this.#members) {
        const connection = await Connection.open(port, this.secure);
        const leads = isLeader(await connection.unary(status, emptyRequest));
        connection.close();
        if (leads) return port;
      }
      await sleep(50);
    }
  }

  /** Returns the CPU time that all members have used, in milliseconds. */
  cpuMillis(): number {
    let millis = 0;
    for (const { running } of this.#members) millis += cpuMillis(running.pid);
    return millis;
  }

  residentBytes(): { readonly total: number; readonly anonymous: number } {
    return residentBytes(this.#members[0]!.running.pid);
  }

  /** Throws with the member's log if any member has exited. */
  assertAlive(): void {
    for (const member of this.#members) member.assertAlive();
  }

  /** Stops the members and restarts them with their existing data. */
  async restart(): Promise<Store> {
    await this.#stopAll();
    const { contestant } = this;
    const members = await Promise.all(this.#members.map((member) => member.restart()));
    return new Store(contestant, this.#workspace, members);
  }

  /** Stops the members and removes their data. */
  async remove(): Promise<void> {
    await this.#stopAll();
    for (const { dataDirectory } of this.#members) this.#workspace.removeDirectory(dataDirectory);
  }

  async #stopAll(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.stop()));
  }
}

class Member {
  readonly port: number;
  readonly secure: boolean;
  readonly running: RunningProcess;
  readonly dataDirectory: string;
  readonly startMillis: number;
  readonly restart: () => Promise<Member>;
  readonly #workspace: Workspace;
  #ended: string | undefined;

  private constructor(
    workspace: Workspace,
    running: RunningProcess,
    ports: MemberPorts,
    dataDirectory: string,
    startMillis: number,
    startAgain: () => Promise<Member>,
  ) {
    this.#workspace = workspace;
    this.running = running;
    this.port = ports.client;
    this.secure = ports.secure;
    this.dataDirectory = dataDirectory;
    this.startMillis = startMillis;
    this.restart = startAgain;
    void running.exited.then((outcome) => {
      this.#ended = outcome;
    });
  }

  static async start(
    { name, command: [program, ...command] }: Contestant,
    workspace: Workspace,
    memberPorts: MemberPorts,
    cluster: string,
    dataDirectory: string,
  ): Promise<Member> {
    const client = urlOf(memberPorts.client, memberPorts.secure);
    const peer = urlOf(memberPorts.peer, memberPorts.secure);
    const args = [...command, '--name', memberPorts.name, '--data-dir', dataDirectory];
    args.push('--listen-client-urls', client, '--advertise-client-urls', client);
    args.push('--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer);
    args.push('--initial-cluster', cluster, '--quota-backend-bytes', String(quotaBytes));
    if (memberPorts.secure) args.push('--auto-tls', '--peer-auto-tls');
    const startedAt = performance.now();
    let isReady = (): void => {};
    const ready = new Promise<string>((resolve) => {
      isReady = () => resolve('ready');
    });
    let log = '';
    const running = workspace.start(program, args, (text) => {
      log = log.slice(-readyLine.length) + text;
      if (log.includes(readyLine)) isReady();
    });
    const timeout = sleep(startMillisMax, `not ready after ${startMillisMax / 1000} s`, { ref: false });
    const outcome = await Promise.race([ready, running.exited, timeout]);
    if (outcome !== 'ready') throw new Error(`${name} did not start (${outcome}):\n${running.log()}`);
    await waitForRead(memberPorts, startedAt + startMillisMax);
    const startMillis = performance.now() - startedAt;
    return new Member(workspace, running, memberPorts, dataDirectory, startMillis, () =>
      Member.start({ name, command: [program, ...command] }, workspace, memberPorts, cluster, dataDirectory),
    );
  }

  assertAlive(): void {
    if (this.#ended !== undefined) {
      throw new Error(`a member exited (${this.#ended}):\n${this.running.log()}`);
    }
  }

  async stop(): Promise<void> {
    await this.#workspace.stop(this.running);
  }
}

/** Retries a linearizable read until it succeeds or the time `until` passes. */
async function waitForRead({ client, secure }: MemberPorts, until: number): Promise<void> {
  for (;;) {
    let connection: Connection | undefined;
    try {
      connection = await Connection.open(client, secure);
      await connection.unary(range, rangeRequest('ready'));
      return;
    } catch (error) {
      if (performance.now() > until) throw error;
      await sleep(pollMillis);
    } finally {
      connection?.close();
    }
  }
}
