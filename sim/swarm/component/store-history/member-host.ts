/** One host of the component `store-history`: its member, a client that writes to it, and the operator's commands. */

import { must } from '../../../../src/base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { UserError } from '../../../../src/base/user-error.ts';
import { httpsUrl } from '../../../../src/cluster/address.ts';
import type { StoredMembership } from '../../../../src/cluster/backup/new-store.ts';
import {
  finishReplacement,
  serverConfigFile,
  type StoppedServer,
} from '../../../../src/cluster/backup/replace-data.ts';
import { serverUser } from '../../../../src/cluster/settings.ts';
import { EtcdError } from '../../../../src/etcd/errors.ts';
import { Member } from '../../../../src/etcd/member/member.ts';
import type { MemberObserver } from '../../../../src/etcd/member/observer.ts';
import type { MemberOptions } from '../../../../src/etcd/member/options.ts';
import { decodeProposal } from '../../../../src/etcd/member/proposal-codec.ts';
import type { ClusterConfig } from '../../../../src/etcd/membership/cluster.ts';
import { DataDirectoryError } from '../../../../src/etcd/storage/data-directory.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import type { Entry } from '../../../../src/raft/types.ts';
import { WalError } from '../../../../src/wal/errors.ts';
import { contentsOf } from '../../../cluster/backup/backup-facts.ts';
import { storeDirectory } from '../../../cluster/store-hosts.ts';
import { JournalBackends } from '../../../engine/backend/journal-backend.ts';
import type { Host } from '../../../engine/host.ts';
import type { Run } from '../run.ts';
import { DiskContents, rules, type Generation, type Ledger } from './ledger.ts';

const serverDirectory = storeDirectory.slice(0, storeDirectory.lastIndexOf('/'));
const writePauseMillis = 400;
/** A member that has known of all starts for this long also has the commit index of that on its disk. */
const witnessMillis = 1500;

export interface HostSettings {
  /** Whether the members belong to `drydock server` or to `drydock etcd`. */
  readonly program: 'server' | 'etcd';
  readonly backendCommitMillis: number;
  readonly preVote: boolean;
}

export type Flags = Pick<MemberOptions, 'forceNewCluster' | 'startsWithMajority'>;

/** The data that a command is about to give the host. It takes effect even if the command is interrupted after its commit. */
export interface Successor {
  readonly name: string;
  /** The keys that it must have. */
  readonly keys: readonly string[];
}

export class MemberHost {
  readonly host: Host;
  /** The flags of `drydock etcd`, or the file server.json before a restore or a recovery. */
  config: StoredMembership;
  pending: Successor | undefined;
  /** Why its last process has exited, if it did so by itself. */
  error: Error | undefined;
  readonly #run: Run;
  readonly #ledger: Ledger;
  readonly #settings: HostSettings;
  /** The generation of each leader, by its ID and term. All hosts share it. */
  readonly #leaders: Map<string, Generation>;
  #running: { readonly epoch: number; readonly member: Member } | undefined;
  #writes = 0;

  constructor(
    run: Run,
    ledger: Ledger,
    settings: HostSettings,
    config: StoredMembership,
    leaders: Map<string, Generation>,
  ) {
    const { name } = config;
    this.host = run.world.addHost(name, { identity: { user: serverUser(name), groups: ['system:masters'] } });
    this.config = config;
    this.#run = run;
    this.#ledger = ledger;
    this.#settings = settings;
    this.#leaders = leaders;
    ledger.disks.set(name, new DiskContents());
  }

  get disk(): DiskContents {
    return must(this.#ledger.disks.get(this.host.name));
  }

  get member(): Member | undefined {
    return this.host.isUp && this.#running?.epoch === this.host.epoch ? this.#running.member : undefined;
  }

  get cluster(): ClusterConfig {
    const { clusterToken: token, members, hasJoined } = this.config;
    return {
      token,
      members: members.map((member) => ({ ...member, peerUrls: [httpsUrl(member.peerAddress)] })),
      state: hasJoined === true ? 'existing' : 'new',
      bootstrapOnly: this.#settings.program === 'etcd',
    };
  }

  wipe(config: StoredMembership): void {
    this.host.crash();
    this.host.disk.wipe();
    this.config = config;
    this.pending = undefined;
    this.#ledger.disks.set(this.host.name, new DiskContents());
  }

  /** Starts the member, unless a process is running. */
  start(flags: Flags = {}): void {
    if (!this.host.isUp) this.command(({ platform }) => this.#serve(platform, flags), false);
  }

  /** Kills the host's process, and runs `main` as the next one. With `exits`, the process ends when `main` returns. */
  command(main: (server: StoppedServer) => Promise<void>, exits = true): void {
    const { host } = this;
    host.kill();
    this.error = undefined;
    host.boot(async (platform) => {
      const { epoch } = host;
      const server = { platform, directory: serverDirectory, requireReplaceable: async () => {} };
      try {
        await this.#readConfig(server);
        await main(server);
        if (!exits) return;
        await this.#readConfig(server);
      } catch (error) {
        // Any refusal is allowed here. `successor-serves` finds the needless ones.
        if (![UserError, DataDirectoryError, WalError].some((kind) => error instanceof kind)) throw error;
        platform.logger.warn('exiting', { error: (error as Error).message });
        if (host.epoch === epoch) this.error = error as Error;
      }
      if (host.epoch === epoch) host.exit();
    });
  }

  /** Notices a restore or a recovery that has been committed. */
  async #readConfig(server: StoppedServer): Promise<void> {
    await finishReplacement(server);
    const file = this.host.disk.fileSystem.lookUp(`${serverDirectory}/${serverConfigFile}`);
    if (file?.type !== 'file') return;
    const stored = JSON.parse(decodeUtf8(file.read(0, file.sizeBytes))) as StoredMembership;
    if (stored.clusterToken === this.config.clusterToken) return;
    this.config = stored;
    this.#succeed(new DiskContents());
  }

  #succeed(disk: DiskContents): void {
    const { name, keys } = must(this.pending);
    this.pending = undefined;
    disk.generation = this.#ledger.create(name, keys);
    // The rule then requires these keys, even if the command has lost them.
    disk.isWitness = true;
    this.#ledger.disks.set(this.host.name, disk);
  }

  async #serve(platform: Platform, flags: Flags): Promise<void> {
    const { host } = this;
    const { epoch, name } = host;
    const { program, backendCommitMillis, preVote } = this.#settings;
    const member = await Member.start(platform, {
      name,
      cluster: this.cluster,
      dataDirectory: storeDirectory,
      backends: new JournalBackends(platform, { commitMillis: backendCommitMillis }),
      electionTicks: 5,
      requestTimeoutMillis: 1500,
      healthyLinkMillis: 0,
      preVote,
      ...(program === 'server' && { peerGroup: 'system:masters' }),
      ...flags,
      observer: this.#observer(flags),
    });
    this.#running = { epoch, member };
    void this.#write(member, platform);
    throw await member.failed;
  }

  async #write(member: Member, { clock }: Platform): Promise<void> {
    const writer = { host: this.host.name, disk: this.disk };
    if (!(await member.published)) return;
    for (let knownAtMillis = Infinity; ; await clock.sleep(writePauseMillis)) {
      const members = member.members();
      writer.disk.peers = members.map(({ name }) => name);
      if (members.every(({ started }) => started))
        knownAtMillis = Math.min(knownAtMillis, this.#run.world.now);
      const key = `${this.host.name}/${++this.#writes}`;
      const acknowledged = this.#ledger.begin(writer, key);
      const sentMillis = this.#run.world.now;
      try {
        await member.propose({ type: 'put', request: { key, value: encodeUtf8('v') } });
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        continue;
      }
      acknowledged(member.store);
      writer.disk.isWitness ||= sentMillis > knownAtMillis + witnessMillis;
    }
  }

  #observer(flags: Flags): MemberObserver {
    const { host } = this;
    const { epoch, name } = host;
    const ledger = this.#ledger;
    // An ended incarnation can still run until its next await.
    const whileAlive =
      <Args extends unknown[]>(observe: (...args: Args) => void) =>
      (...args: Args): void =>
        host.isUp && host.epoch === epoch ? observe(...args) : undefined;
    let followed: Generation | undefined;
    let openedIndex = 0;
    const log = (entries: readonly Entry[]): void => {
      const { logged } = this.disk;
      for (const index of logged.keys()) if (index >= (entries[0]?.index ?? Infinity)) logged.delete(index);
      for (const entry of entries) for (const key of keysOf(entry)) logged.set(entry.index, key);
    };
    return {
      opened: whileAlive((_, { snapshot: { confState }, entries }) => {
        const isSole = confState.voters.length + confState.learners.length === 1;
        if (this.#settings.program === 'etcd' && this.pending !== undefined && isSole)
          this.#succeed(this.disk);
        this.pending = undefined;
        openedIndex = entries.at(-1)?.index ?? 0;
        this.disk.logged.clear();
        log(entries);
      }),
      roleChanged: whileAlive((id, role, term, leader) => {
        const { disk } = this;
        if (role === 'leader') {
          if (disk.generation === undefined) ledger.found(name, disk, flags.startsWithMajority === true);
          this.#leaders.set(`${id} ${term}`, disk.generation!);
        }
        followed = this.#leaders.get(`${leader} ${term}`) ?? followed;
      }),
      saved: whileAlive((_, { entries }) => {
        if (entries.length > 0 && followed !== undefined) ledger.follow(name, this.disk, followed);
        log(entries);
      }),
      applied: whileAlive((_, entry, _machine, { voters, learners }) => {
        const message = (): string => `${name} has other members again after --force-new-cluster`;
        if (flags.forceNewCluster === true && entry.index <= openedIndex)
          this.#run.check(rules['successor-serves'], voters.length + learners.length === 1, message);
        for (const key of keysOf(entry)) this.disk.applied.add(key);
      }),
      installed: whileAlive((_id, _snapshot, { store }) => {
        if (followed !== undefined) ledger.follow(name, this.disk, followed);
        this.disk.logged.clear();
        for (const { key } of contentsOf(store).kvs) this.disk.applied.add(key);
      }),
    };
  }
}

function keysOf({ type, data }: Entry): readonly string[] {
  if (type !== 'normal' || data.length === 0) return [];
  const { request } = decodeProposal(data);
  return request.type === 'put' ? [request.request.key] : [];
}
