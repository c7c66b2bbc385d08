import { JournalBackends } from '../../../sim/engine/backend/journal-backend.ts';
import { World } from '../../../sim/engine/world.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { Member } from '../../../src/etcd/member/member.ts';
import type { ClusterConfig } from '../../../src/etcd/membership/cluster.ts';
import { DataDirectoryError } from '../../../src/etcd/storage/data-directory.ts';
import { engine } from '../../sim/engine/engine.ts';

export function configOf(names: string, more: Partial<ClusterConfig> = {}): ClusterConfig {
  const members = names.split('').map((name) => ({ name, peerAddress: { host: name, port: 2380 } }));
  return { token: 'test', members, bootstrapOnly: true, ...more };
}

/** Simulated hosts a, b and c, whose members are started one by one, with any configuration. */
export class Hosts {
  readonly world = new World({ seed: 1, engine });
  readonly members: Record<string, Member> = {};
  readonly errors: Record<string, Error> = {};
  backendCommitMillis = 100;
  /** Further options of the members that start from now on. */
  options = {};

  constructor() {
    for (const name of 'abc') this.world.addHost(name);
  }

  async start(names: string, cluster = configOf('abc'), before = async (_platform, _name) => {}) {
    for (const name of names) {
      const host = this.world.host(name);
      const ended = (error: Error) => {
        if (!(error instanceof DataDirectoryError)) throw error;
        this.errors[name] = error;
        delete this.members[name];
        host.kill();
      };
      const options = { ...this.options };
      host.kill();
      delete this.errors[name];
      host.boot(async (platform) => {
        await before(platform, name);
        const backends = new JournalBackends(platform, { commitMillis: this.backendCommitMillis });
        await Member.start(platform, {
          name,
          cluster,
          dataDirectory: '/data',
          backends,
          ...options,
        }).then((member) => {
          this.members[name] = member;
          void member.failed.then(ended);
        }, ended);
      });
    }
    await this.run(20_000);
  }

  async run(forMillis: number) {
    const { failure } = await this.world.run({ forMillis });
    if (failure !== undefined) throw failure.error;
  }

  async call<T>(work: () => Promise<T>): Promise<T> {
    let result: Promise<T> | undefined;
    this.world.schedule(0, 'test', () => void (result = work()).catch(() => {}));
    await this.run(8000);
    return await result!;
  }

  put(name: string, key: string) {
    return this.call(() =>
      this.members[name].propose({ type: 'put', request: { key, value: encodeUtf8('v') } }),
    );
  }

  has(name: string, key: string): boolean {
    return this.members[name].store.range({ key }).value.count === 1;
  }

  crash(names: string) {
    for (const name of names) {
      this.world.host(name).crash();
      delete this.members[name];
    }
  }

  wipe(name: string) {
    this.crash(name);
    this.world.host(name).disk.wipe();
  }
}
