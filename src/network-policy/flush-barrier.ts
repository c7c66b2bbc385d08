/**
 * Blocks new connections of pods while the table `network-policy` is missing, as after `nft flush ruleset`.
 *
 * The barrier is a second table that drops each new connection which the first has not marked. It has the flag `owner`
 * (Linux 5.12), so the kernel lets no other process change or flush it, and deletes it when its process exits. That
 * process is an idle `nft -i`, which outlives the agent as the pods do.
 *
 * The barrier exists only while a policy restricts a pod of the node, because a file with the output of
 * `nft list ruleset` cannot be loaded while one of its tables has an owner. The table's name explains that error.
 */

import { encodeUtf8 } from '../base/bytes.ts';
import { cmd, joinLines, type CommandText } from '../linux/command-text.ts';
import type { IpPrefix } from '../linux/command-values.ts';
import { NetworkCommandError, searchPath, type NetworkCommands } from '../linux/network-commands.ts';
import { familyOf } from '../linux/nft-family.ts';
import type { Timer } from '../platform/clock.ts';
import { DiskError, ProcessError } from '../platform/errors.ts';
import { causeOf } from '../platform/lasting-errors.ts';
import type { Platform } from '../platform/platform.ts';
import type { DetachedProcess } from '../platform/processes.ts';

export const barrierTable = cmd`drydock-do-not-save`;
/** The packet mark that the policies' table sets before `barrierPriority`, and clears after it. */
export const checkedMark = cmd`0x1000`;
export const barrierPriority = 30;

/** `nft -i` confirms no command, so its table is polled. */
const pollMillis = 10;
const startMillisMax = 3000;
const retryMillis = 60_000;
/** The delay before a process that has exited is replaced. */
const restartMillis = 1000;
const component = 'network-policy';
const object = 'a flush of the nftables ruleset would suspend NetworkPolicies';

export class FlushBarrier {
  readonly #platform: Platform;
  readonly #commands: NetworkCommands;
  readonly #directory: string;
  readonly #podCidrs: readonly IpPrefix[];
  #isWanted: boolean | undefined;
  #isClosed = false;
  #owner: DetachedProcess | undefined;
  #retry: Timer | undefined;
  /** Serializes starts and stops. */
  #working = Promise.resolve();

  constructor(
    platform: Platform,
    commands: NetworkCommands,
    stateDirectory: string,
    podCidrs: readonly IpPrefix[],
  ) {
    this.#platform = platform;
    this.#commands = commands;
    this.#directory = `${stateDirectory}/barrier`;
    this.#podCidrs = podCidrs;
  }

  /** Creates or removes the barrier, or adopts that of an earlier agent. A failure is published and retried. */
  set(isWanted: boolean): Promise<void> {
    if (isWanted === this.#isWanted) return this.#working;
    this.#isWanted = isWanted;
    return this.#enqueue();
  }

  /** Leaves the barrier in place. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#working;
    this.#retry?.cancel();
    this.#owner?.release();
    this.#platform.lastingErrors?.clear(component, object);
  }

  #enqueue(): Promise<void> {
    const { containment, lastingErrors, logger } = this.#platform;
    this.#working = this.#working.then(async () => {
      if (this.#isClosed) return;
      this.#retry?.cancel();
      try {
        await (this.#isWanted === true ? this.#start() : this.#stop());
        lastingErrors?.clear(component, object);
      } catch (error) {
        if ([NetworkCommandError, ProcessError, DiskError].some((type) => error instanceof type))
          logger.warn('failed to protect NetworkPolicies against a flush, retrying', {
            problem: causeOf(error),
          });
        else containment.contain('background-task', error, { task: component });
        lastingErrors?.publish({ component, object, cause: causeOf(error) });
        this.#retryIn(retryMillis);
      }
    });
    return this.#working;
  }

  #retryIn(delayMillis: number): void {
    this.#retry?.cancel();
    if (!this.#isClosed) this.#retry = this.#platform.clock.setTimer(delayMillis, () => void this.#enqueue());
  }

  async #start(): Promise<void> {
    const { clock, disk, processes } = this.#platform;
    const directory = this.#directory;
    this.#owner ??= await this.#findOwner();
    if (this.#owner === undefined || !(await this.#exists())) {
      await this.#stop();
      await disk.makeDirectory(directory);
      const { namespacePath } = this.#commands;
      this.#owner = await processes.launch({
        directory,
        command:
          namespacePath === undefined ? ['nft', '-i'] : ['nsenter', `--net=${namespacePath}`, 'nft', '-i'],
        // nft reads and writes a history file in HOME.
        environment: { PATH: searchPath, LC_ALL: 'C', HOME: directory },
        workingDirectory: '/',
        hasInput: true,
      });
      const input = await this.#owner.openInput(() => {});
      input?.write(encodeUtf8(barrierScript(this.#podCidrs)));
      input?.leave();
      const deadlineMillis = clock.monotonicMillis() + startMillisMax;
      while (!(await this.#exists())) {
        if (clock.monotonicMillis() > deadlineMillis)
          throw new NetworkCommandError(
            ['nft', '-i'],
            'it created no table with an owner, which needs Linux 5.12',
          );
        await clock.sleep(pollMillis);
      }
    }
    const owner = this.#owner;
    void owner.exited.then(() => owner === this.#owner && this.#retryIn(restartMillis));
  }

  async #stop(): Promise<void> {
    const { disk, processes } = this.#platform;
    const owner = this.#owner ?? (await this.#findOwner());
    this.#owner = undefined;
    if (owner !== undefined) {
      await processes.signal(owner.pid, owner.startId, 'SIGKILL');
      await owner.exited;
      owner.release();
    }
    await disk.removeTree(this.#directory);
  }

  async #findOwner(): Promise<DetachedProcess | undefined> {
    const { disk, processes } = this.#platform;
    return (await disk.exists(this.#directory)) ? await processes.find(this.#directory) : undefined;
  }

  async #exists(): Promise<boolean> {
    return (await this.#commands.run(['nft', cmd`list`, cmd`tables`])).includes(` ${barrierTable}\n`);
  }
}

/** Returns one line, because `nft -i` commits each line as a transaction. It exempts what no policy can forbid. */
function barrierScript(podCidrs: readonly IpPrefix[]): CommandText {
  const passed = cmd`ct state established,related accept; meta mark and ${checkedMark} != 0 accept;`;
  const tables = podCidrs.map((cidr) => {
    const { table } = familyOf(cidr);
    const forward = cmd`${passed} ${table} saddr ${cidr} drop; ${table} daddr ${cidr} drop;`;
    const input = cmd`${passed} iif lo accept; meta l4proto { icmp, ipv6-icmp } accept; th dport 53 accept; ${table} saddr ${cidr} drop;`;
    const chain = (hook: CommandText, rules: CommandText): CommandText =>
      cmd`chain ${hook} { type filter hook ${hook} priority ${barrierPriority}; ${rules} };`;
    return cmd`table ${table} ${barrierTable} { flags owner; ${chain(cmd`forward`, forward)} ${chain(cmd`input`, input)} };`;
  });
  return joinLines([tables.reduce((all, table) => cmd`${all} ${table}`)]);
}
