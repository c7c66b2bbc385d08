/**
 * Carries out the requests of `drydock local` in the supervisor, one at a time.
 *
 * Invariants:
 * - Changes and `stopAll` run in the order of their arrival, and one that fails does not block the next.
 * - A change is rejected unless the cluster is running when its turn comes. A description waits only if it asks to.
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { UserError } from '../../base/user-error.ts';
import type { Address } from '../../platform/network.ts';
import { requestedShutdownMillisMax, withShutdownRequest } from '../agent/shutdown-request.ts';
import { usageError } from '../options.ts';
import { fatalErrorOf, tailOf, type Child, type Children } from './children.ts';
import { roleOf, type ClusterHosts, type ClusterParts } from './cluster-hosts.ts';
import { hostsOf } from './cluster-plan.ts';
import type { ControlRequest, HostAction, RunningCluster } from './control.ts';

/** Several times the start of a whole cluster on two cores. */
const startMillisMax = 30_000;
/** Only a connection shows that a host listens, and the user waits for that. */
const pollMillis = 100;

/** The caller then checks for an interruption, and asks again. */
const waitMillisMax = 500;

export type Remarks = Pick<RunningCluster, 'missing' | 'notices'>;

export class HostControl {
  state: RunningCluster['state'] = 'starting';
  /** Called when a server or an agent exits although no command has stopped it. */
  onExit: (child: Child) => void = () => {};
  readonly #hosts: ClusterHosts;
  readonly #children: Children;
  readonly #dataDirectory: string;
  #remarks: Remarks;
  readonly #started = Promise.withResolvers<void>();
  #queue: Promise<unknown> = Promise.resolve();

  constructor(hosts: ClusterHosts, { children, dataDirectory }: ClusterParts, remarks: Remarks) {
    this.#dataDirectory = dataDirectory;
    this.#hosts = hosts;
    this.#children = children;
    this.#remarks = remarks;
  }

  async handle({ change, waits }: ControlRequest): Promise<RunningCluster> {
    if (waits === true)
      await Promise.race([this.#started.promise, sleep(waitMillisMax, undefined, { ref: false })]);
    if (change !== undefined) await this.#enqueue(() => this.#change(change.action, change.host));
    const { notices = [] } = (await this.#hosts.refreshMounts?.()) ?? {};
    return { ...this.describe(), notices: [...this.#remarks.notices, ...notices] };
  }

  addNotices(notices: readonly string[]): void {
    this.#remarks = { ...this.#remarks, notices: [...this.#remarks.notices, ...notices] };
  }

  describe(): RunningCluster {
    const nodes = hostsOf(this.#hosts.plan).map(({ name }) => {
      const state = this.#hosts.stateOf(name);
      const pid =
        state === 'running' || state === 'disconnected' ? this.#children.find(name)?.pid : undefined;
      return { name, role: roleOf(name), state, pid };
    });
    return { state: this.state, pid: process.pid, nodes, ports: this.#hosts.ports, ...this.#remarks };
  }

  /** Starts all hosts in parallel, with the agents held. If one fails, it rejects after the others have finished. */
  async startAll(): Promise<void> {
    await allSettled(
      hostsOf(this.#hosts.plan).map(({ name }) => this.#start(name, roleOf(name) === 'agent')),
    );
  }

  /** Lets the agents of `startAll` call the servers. */
  releaseAgents(): void {
    for (const { child } of this.#children.all) child.stdin?.destroy();
  }

  /** Ends the state `starting`. */
  markRunning(): void {
    this.state = 'running';
    this.#started.resolve();
  }

  /** Stops the agents first, so that the API servers are still up to record that they have stopped. */
  stopAll(): Promise<void> {
    this.state = 'stopping';
    this.#started.resolve();
    const stop = (role: string): Promise<void> => {
      const hosts = hostsOf(this.#hosts.plan).filter(({ name }) => roleOf(name) === role);
      return allSettled(hosts.map(({ name }) => this.#hosts.stop(name, false)));
    };
    return this.#enqueue(() => stop('agent').finally(() => stop('server')));
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => {});
    return done;
  }

  async #change(action: HostAction, name: string): Promise<void> {
    const all = hostsOf(this.#hosts.plan);
    const host = all.find((each) => each.name === name);
    if (host === undefined)
      throw usageError(
        `invalid --node "${name}": expected one of ${all.map((each) => each.name).join(', ')}`,
      );
    if (this.state !== 'running')
      throw new UserError(`cannot change ${name}, because the cluster is ${this.state}`);
    const state = this.#hosts.stateOf(name);
    if (action === 'stop' && roleOf(name) === 'agent') return await this.#shutDownNode(name, host.listen);
    if (action === 'stop' || action === 'kill') return await this.#hosts.stop(name, action === 'kill');
    if (action !== 'start') {
      if (state === 'stopped')
        throw new UserError(`cannot ${action} ${name}, because it is stopped: start it first`);
      return await this.#hosts.setConnected(name, action === 'connect');
    }
    const isStale = (await this.#hosts.refreshMounts?.())?.staleHosts.includes(name) === true;
    if (isStale) await this.#hosts.stop(name, false);
    else if (state === 'disconnected') await this.#hosts.setConnected(name, true);
    if (isStale || state === 'stopped' || state === 'exited')
      await this.#waitForPort(await this.#start(name), host.listen);
  }

  /** The other hosts keep running, so the agent must report that its node and its pods have stopped. */
  async #shutDownNode(name: string, address: Address): Promise<void> {
    if (this.#hosts.stateOf(name) === 'exited')
      await this.#waitForPort(await this.#start(name), address).catch((error: unknown) => {
        if (!(error instanceof UserError)) throw error;
      });
    await withShutdownRequest(join(this.#dataDirectory, name), () =>
      this.#hosts.stop(name, false, requestedShutdownMillisMax),
    );
  }

  async #start(name: string, isHeld = false): Promise<Child> {
    const child = await this.#hosts.start(name, isHeld);
    void child.exited.then(() => {
      if (this.#hosts.stateOf(name) === 'exited') this.onExit(child);
    });
    return child;
  }

  /** It does not wait for readiness, which a host cannot have while the other servers are stopped. */
  async #waitForPort(child: Child, address: Address): Promise<void> {
    const until = performance.now() + startMillisMax;
    while (!(await this.#hosts.isListening(address)) && this.state === 'running') {
      if (child.exitStatus !== undefined)
        throw new UserError(
          `${child.name} failed: ${fatalErrorOf(child) ?? `${child.exitStatus}\n${tailOf(child)}`}`,
        );
      if (performance.now() > until)
        throw new UserError(
          `${child.name} did not start within ${startMillisMax / 1000} s: see ${child.logFile}`,
        );
      await sleep(pollMillis);
    }
  }
}

async function allSettled(work: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(work)) if (result.status === 'rejected') throw result.reason;
}
