import { encodeUtf8 } from '../../src/base/bytes.ts';
import type { LimitValues } from '../../src/base/limits.ts';
import { EtcdError } from '../../src/etcd/errors.ts';
import { JournalBackends } from '../../sim/engine/backend/journal-backend.ts';
import type { Host } from '../../sim/engine/host.ts';
import { World } from '../../sim/engine/world.ts';
import { LocalEtcdClient } from '../../src/etcd/client/local-client.ts';
import { Member } from '../../src/etcd/member/member.ts';
import type { MemberOptions } from '../../src/etcd/member/options.ts';
import { DiskError } from '../../src/platform/errors.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { WalError } from '../../src/wal/wal.ts';
import { engine } from '../sim/engine/engine.ts';

/** Three store members in a simulated world, with no other components. */
export class StoreCluster {
  readonly world: World;
  readonly hosts: readonly Host[];
  /** The member of each host's latest incarnation that started successfully. */
  readonly #members = new Map<string, { readonly epoch: number; readonly member: Member }>();
  /** The error that stopped each member, by name. */
  readonly failures = new Map<string, Error>();

  constructor(
    seed: number | string,
    options: Partial<MemberOptions> | ((world: World) => Partial<MemberOptions>) = {},
    limits: LimitValues = {},
  ) {
    this.world = new World({ seed, engine, loop: { limits } });
    const memberOptions = typeof options === 'function' ? options(this.world) : options;
    const names = ['a', 'b', 'c'];
    this.hosts = names.map((name) => this.world.addHost(name, { identity: { user: name, groups: [] } }));
    for (const host of this.hosts) {
      host.boot(async (platform) => {
        const member = await this.#start(host, platform, {
          name: host.name,
          cluster: {
            token: 'test',
            members: names.map((name) => ({ name, peerAddress: { host: name, port: 2380 }, user: name })),
          },
          dataDirectory: '/data',
          backends: new JournalBackends(platform),
          ...memberOptions,
        });
        if (member === undefined) return;
        this.#members.set(host.name, { epoch: host.epoch, member });
        void member.failed.then((error) => {
          this.failures.set(host.name, error);
          host.kill();
        });
      });
    }
  }

  /**
   * Starts a member. A disk failure kills the process, as in a real server. Any other error is a bug and
   * fails the run.
   */
  async #start(host: Host, platform: Platform, options: MemberOptions): Promise<Member | undefined> {
    try {
      return await Member.start(platform, options);
    } catch (error) {
      if (!(error instanceof DiskError || (error instanceof WalError && error.code === 'broken')))
        throw error;
      this.failures.set(host.name, error);
      host.kill();
      return undefined;
    }
  }

  member(host: Host): Member | undefined {
    const known = this.#members.get(host.name);
    return host.isUp && known?.epoch === host.epoch ? known.member : undefined;
  }

  client(host: Host): LocalEtcdClient {
    return new LocalEtcdClient(this.member(host)!);
  }

  leader(): Host | undefined {
    const leading = this.hosts
      .map((host) => ({ host, status: this.member(host)?.status() }))
      .filter(({ status }) => status !== undefined && status.leader === status.memberId);
    return leading.toSorted((x, y) => y.status!.raftTerm - x.status!.raftTerm)[0]?.host;
  }

  /** Runs until `condition` holds, and fails the test if that takes more than `forMillis`. */
  async until(what: string, condition: () => boolean, forMillis = 30_000): Promise<void> {
    const result = await this.world.run({ until: condition, forMillis });
    if (result.failure !== undefined) throw result.failure.error;
    if (result.reason !== 'until') throw new Error(`${what}: not within ${forMillis} ms (${result.reason})`);
    for (const host of this.hosts) this.member(host)?.checkInvariants();
  }

  /** Starts `work` inside the world, runs until its promise settles, and returns its value. */
  async settle<T>(what: string, work: () => Promise<T>, forMillis = 30_000): Promise<T> {
    let outcome: { value: T } | { error: unknown } | undefined;
    this.world.schedule(0, 'test', () => {
      work().then(
        (value) => (outcome = { value }),
        (error: unknown) => (outcome = { error }),
      );
    });
    await this.until(what, () => outcome !== undefined, forMillis);
    if ('error' in outcome!) throw outcome.error;
    return (outcome as unknown as { value: T }).value;
  }

  /** Puts a key, retrying while the outcome is unknown. */
  async put(host: Host, key: string, value: string): Promise<void> {
    await this.settle('put', async () => {
      const client = this.client(host);
      for (;;) {
        try {
          await client.put({ key, value: encodeUtf8(value) });
          return;
        } catch (error) {
          if (!(error instanceof EtcdError) || !error.outcomeUnknown) throw error;
        }
      }
    });
  }

  async elect(): Promise<Host> {
    await this.until('a leader', () => {
      return this.leader() !== undefined && this.hosts.every((host) => this.member(host) !== undefined);
    });
    return this.leader()!;
  }
}
