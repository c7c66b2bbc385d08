/** The actions of the component `store-history`: what an operator does to the hosts, in any order, and the faults. */

import { httpsUrl } from '../../../../src/cluster/address.ts';
import { writeNewStore, type StoredMembership } from '../../../../src/cluster/backup/new-store.ts';
import { recoverStore } from '../../../../src/cluster/backup/recover.ts';
import { replaceServerData } from '../../../../src/cluster/backup/replace-data.ts';
import { guardStep } from '../../../../src/cluster/guard/guard.ts';
import {
  findRestoreLossRisk,
  findRunningRisk,
  surveyServers,
} from '../../../../src/cluster/guard/replacement-risk.ts';
import { serverUser, type ServerMember } from '../../../../src/cluster/settings.ts';
import { EtcdError } from '../../../../src/etcd/errors.ts';
import { defaultWalDirectory, DurableLog } from '../../../../src/etcd/storage/durable-log.ts';
import { restoreDataDirectory } from '../../../../src/etcd/storage/restore.ts';
import { readSnapshotBody } from '../../../../src/etcd/storage/snapshot-file.ts';
import { SnapshotParser, type SnapshotEntry } from '../../../../src/etcd/storage/snapshot-parser.ts';
import { contentsOf } from '../../../cluster/backup/backup-facts.ts';
import { storeDirectory } from '../../../cluster/store-hosts.ts';
import { JournalBackends } from '../../../engine/backend/journal-backend.ts';
import { damageNewestFrame, type LogDamageKind } from '../../../engine/disk/log-damage.ts';
import type { Run } from '../run.ts';
import { Ledger, reunionMillis, rules, type Generation } from './ledger.ts';
import { MemberHost, type HostSettings } from './member-host.ts';

/** After the faults, a sole member waits for silent peers, and the others for an election. */
const serveMillis = 4000;
const promoteAttemptsMax = 10;
const removalRequests = 30;
const removalPauseMillis = 0.3;
/** The members notice a killed peer within this time. */
const noticeMillis = 1000;

export type HistorySettings = HostSettings & { readonly members: number };

interface Saved {
  readonly batches: readonly (readonly SnapshotEntry[])[];
  readonly keys: readonly string[];
  readonly clusterId: string;
}

export class Operator {
  readonly #run: Run;
  readonly #settings: HistorySettings;
  readonly #ledger: Ledger;
  readonly #servers: readonly ServerMember[];
  readonly #hosts: readonly MemberHost[];
  #saved: Saved | undefined;
  /** Set once a disk was lost or damaged, or the voters have changed. */
  #mayBeUnavailable = false;
  /** When a host last started, stopped or was cut off. A guard may have seen the state before that. */
  #changedAtMillis = 0;
  #endMillis = 0;

  /** The hosts are given by indexes, which wrap around. */
  readonly actions = {
    start: (index: number) => this.#change(index).start(),
    kill: (index: number) => this.#change(index).host.kill(),
    crash: (index: number) => this.#change(index).host.crash({ silently: true }),
    cut: (index: number) => {
      const { host } = this.#change(index);
      for (const other of this.#hosts) if (other.host !== host) this.#run.world.cut(host, other.host);
      this.#ledger.healedAtMillis = Infinity;
    },
    heal: () => this.#heal(),
    wipe: (index: number) => this.#wipe(this.#change(index)),
    damage: ([index, kind]: [number, LogDamageKind]) => {
      const { host, disk, member } = this.#change(index);
      host.kill();
      if (!damageNewestFrame(host.disk, defaultWalDirectory(storeDirectory), kind, member !== undefined))
        return;
      disk.isDamaged = this.#mayBeUnavailable = true;
    },
    'start-with-majority': (index: number) => {
      // The flag is the operator's word that the others have never run. A disk that cannot disprove it may be overwritten.
      const isSafe = this.#hosts.every(({ disk }) => disk.generation === undefined || disk.isWitness);
      const target = this.#change(index);
      if (!isSafe || target.disk.generation !== undefined) return;
      target.host.kill();
      target.start({ startsWithMajority: true });
    },
    save: (index: number) => this.#save(this.#hostAt(index)),
    restore: ([index, replaces]: [number, boolean]) => this.#restore(this.#change(index), replaces),
    recover: ([index, replace, discardWrites]: [number, boolean, boolean]) =>
      this.#recover(this.#change(index), replace, discardWrites),
    remove: (indexes: [number, number]) => {
      this.#mayBeUnavailable = true;
      // Repeated requests make it likely that one is checked before the other removal is applied, and proposed after it.
      for (let i = 0; i < removalRequests; i++)
        this.#run.after(
          i * removalPauseMillis,
          () => void this.#remove(this.#hostAt(i), this.#hostAt(indexes[i === 0 ? 0 : 1])),
        );
    },
    join: ([index, promotes]: [number, boolean]) => this.#join(this.#change(index), promotes),
  };

  constructor(run: Run, settings: HistorySettings) {
    this.#run = run;
    this.#settings = settings;
    this.#ledger = new Ledger(run);
    this.#servers = Array.from({ length: settings.members }, (_, i) => {
      const name = `member-${i}`;
      return { name, peerAddress: { host: name, port: 2380 }, user: serverUser(name) };
    });
    const leaders = new Map<string, Generation>();
    this.#hosts = this.#servers.map(
      ({ name }) => new MemberHost(run, this.#ledger, settings, this.#initialConfig(name), leaders),
    );
  }

  /** Ends the faults and starts all hosts. Returns how long the clusters then get to find each other. */
  finish(): number {
    this.#heal();
    const { now } = this.#run.world;
    const meetMillis =
      this.#ledger.generations.length > 1 ? this.#ledger.healedAtMillis + reunionMillis - now : 0;
    // A command that is still running gets time to end.
    for (const delayMillis of [0, serveMillis / 2])
      this.#run.after(delayMillis, () => this.#hosts.forEach((_, i) => this.actions.start(i)));
    const waitMillis = Math.max(meetMillis, serveMillis) + serveMillis;
    this.#endMillis = now + waitMillis;
    return waitMillis;
  }

  checkServing(): void {
    if (this.#mayBeUnavailable) return;
    const isServing = this.#ledger.lastAcknowledgedAtMillis > this.#endMillis - serveMillis;
    const errors = (): string =>
      this.#hosts.map(({ host, error }) => `${host.name}: ${error?.message ?? 'running'}`).join('; ');
    this.#run.check(rules['successor-serves'], isServing, () => `no member accepts writes: ${errors()}`);
  }

  #initialConfig(name: string): StoredMembership {
    return { name, clusterToken: 'first', members: this.#servers };
  }

  #hostAt(index: number): MemberHost {
    return this.#hosts[index % this.#hosts.length]!;
  }

  #change(index: number): MemberHost {
    this.#changedAtMillis = this.#run.world.now;
    return this.#hostAt(index);
  }

  #heal(): void {
    const { world } = this.#run;
    world.healAll();
    this.#changedAtMillis = world.now;
    if (this.#ledger.healedAtMillis === Infinity) this.#ledger.healedAtMillis = world.now;
  }

  /** The host keeps its flags, unless they came from the lost server.json. */
  #wipe(target: MemberHost): void {
    this.#mayBeUnavailable = true;
    target.wipe(target.config.hasJoined === true ? target.config : this.#initialConfig(target.host.name));
  }

  #save({ member }: MemberHost): void {
    if (member === undefined || member.store.revision <= 1) return;
    const view = member.view();
    const parser = new SnapshotParser();
    const batches = Array.from(readSnapshotBody(view, 4096), (blob) => parser.push(blob));
    view.close();
    const keys = contentsOf(member.store).kvs.map(({ key }) => key);
    this.#saved = { batches, keys, clusterId: member.clusterId };
  }

  /** Returns the acknowledged keys of the host's cluster that one of `holders` has on an intact disk. */
  #keysOn({ disk: { generation } }: MemberHost, holders: readonly MemberHost[]): readonly string[] {
    const disks = holders
      .map(({ disk }) => disk)
      .filter((disk) => disk.generation === generation && !disk.isDamaged);
    return generation?.keys.filter((key) => disks.some((disk) => disk.holds(key))) ?? [];
  }

  /** `drydock snapshot restore`, or `drydock etcd snapshot restore` with the initial flags into an emptied directory. */
  #restore(target: MemberHost, replaces: boolean): void {
    const saved = this.#saved;
    const { name } = target.host;
    if (saved === undefined) return;
    if (this.#settings.program === 'etcd') {
      this.#mayBeUnavailable = true;
      target.wipe(this.#initialConfig(name));
      return target.command(async ({ platform }) => {
        const options = { directory: storeDirectory, name, cluster: target.cluster };
        await restoreDataDirectory(platform, new JournalBackends(platform), saved, options);
        for (const key of saved.keys) target.disk.applied.add(key);
      });
    }
    const others = this.#servers.filter((server) => server.name !== name);
    target.command(async (server) => {
      const { platform } = server;
      const surveyed = await surveyServers(platform, others);
      const risk =
        findRunningRisk(surveyed, 'Stop them') ??
        (replaces ? undefined : findRestoreLossRisk(surveyed, { hasOtherServers: false, isCopy: false }));
      guardStep({ action: 'restore', isForced: false, logger: platform.logger }, risk);
      const held = replaces
        ? []
        : this.#keysOn(
            target,
            this.#hosts.filter((each) => each !== target),
          );
      target.pending = { name: `that was restored on ${name}`, keys: [...saved.keys, ...held] };
      const own = await DurableLog.readIdentity(platform, storeDirectory);
      const source = {
        batches: saved.batches,
        replacedClusters: [saved.clusterId, ...(own === undefined ? [] : [own.clusterId])],
        formerPeers: others.map(({ peerAddress }) => peerAddress),
      };
      await replaceServerData(server, (staging) =>
        writeNewStore(platform, new JournalBackends(platform), staging, target.config, source),
      );
    });
  }

  /** `drydock server recover`, or `drydock etcd --force-new-cluster`. */
  #recover(target: MemberHost, replace: boolean, discardWrites: boolean): void {
    const { host, disk } = target;
    const name = `that was recovered on ${host.name}`;
    const own = this.#keysOn(target, [target]);
    host.kill();
    if (this.#settings.program === 'etcd') {
      target.pending = { name, keys: own };
      return target.start({ forceNewCluster: true });
    }
    const { world } = this.#run;
    const startMillis = world.now;
    const isStopped = (other: MemberHost): boolean =>
      disk.peers.includes(other.host.name) && other.host.hasPower && !world.path(host, other.host).isCut;
    const held = this.#keysOn(target, discardWrites ? [] : this.#hosts.filter(isStopped));
    target.command(async (server) => {
      const requireReplaceable = async (): Promise<void> => {
        target.pending = { name, keys: this.#changedAtMillis > startMillis ? own : [...own, ...held] };
      };
      const backends = new JournalBackends(server.platform);
      await recoverStore({ ...server, requireReplaceable }, backends, target.config, {
        replace,
        discardWrites,
      });
    });
  }

  async #remove({ member }: MemberHost, target: MemberHost): Promise<void> {
    const id = target.member?.id;
    if (member === undefined || id === undefined) return;
    const sentMillis = this.#run.world.now;
    try {
      await member.memberRemove(id);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return;
    }
    if (this.#changedAtMillis > sentMillis - noticeMillis) return;
    const voters = member.members().filter(({ learner }) => !learner);
    const killed = voters.filter(({ name }) =>
      this.#hosts.some(({ host }) => host.name === name && host.hasPower && !host.isUp),
    );
    const message = (): string =>
      `after the removal of ${target.host.name}, ${killed.length} of ${voters.length} voters are down`;
    this.#run.check(rules['removal-keeps-quorum'], killed.length < voters.length / 2, message);
  }

  /** Adds a host whose member has exited to a cluster that does not list it, with an empty directory. */
  async #join(target: MemberHost, promotes: boolean): Promise<void> {
    const { name } = target.host;
    const self = this.#servers.find((server) => server.name === name)!;
    const url = httpsUrl(self.peerAddress);
    const sponsor = this.#hosts.find(
      ({ member }) =>
        member?.leading === true && !member.members().some(({ peerUrls }) => peerUrls.includes(url)),
    );
    const member = sponsor?.member;
    if (member === undefined || target.error === undefined) return;
    try {
      const { id } = await member.memberAdd([url], true, self.user);
      const urls = new Set(member.members().flatMap(({ peerUrls }) => peerUrls));
      const members = this.#servers.filter(({ peerAddress }) => urls.has(httpsUrl(peerAddress)));
      // A host that has become a cluster of its own meanwhile loses that. A later step on a new voter's host can take
      // the quorum from the successor that wins.
      this.#mayBeUnavailable ||= target.error === undefined || promotes;
      target.wipe({ name, clusterToken: sponsor!.config.clusterToken, members, hasJoined: true });
      target.start();
      for (let left = promotes ? promoteAttemptsMax : 0; left > 0 && sponsor!.member === member; left--) {
        await this.#run.sleep(300);
        if (target.disk.generation !== undefined && sponsor!.member === member)
          return await member.memberPromote(id);
      }
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
    }
  }
}
