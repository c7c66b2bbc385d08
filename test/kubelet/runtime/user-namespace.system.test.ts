import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import { describe, expect, it, onTestFinished } from 'vitest';

import { requires } from '../../requirements.ts';

/** Waits for its ID maps, and then becomes a host without cgroups. */
const hostScript = `echo >&3; read -r _
exec unshare --net --mount --uts --ipc --pid --fork --kill-child --mount-proc sh -ec '
  mount -t tmpfs run /run; mount -t sysfs sys /sys; "$@"; exit' sh "$@"`;

/** Runs user-namespace-node.ts as the root of a user namespace with `ids` IDs. */
async function observe(ids: number, ...args: string[]) {
  const node = [process.execPath, join(import.meta.dirname, 'user-namespace-node.ts')];
  const child = spawn('unshare', ['--user', 'sh', '-c', hostScript, 'sh', ...node, ...args], {
    stdio: ['pipe', 'pipe', 'inherit', 'pipe'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdio[3], 'data');
  if (ids === 1) writeFileSync(`/proc/${child.pid}/setgroups`, 'deny');
  for (const map of ['uid_map', 'gid_map'])
    writeFileSync(`/proc/${child.pid}/${map}`, `0 0 1\n${ids === 1 ? '' : `1 100000 ${ids - 1}\n`}`);
  child.stdin.end('\n');
  return JSON.parse(await text(child.stdout));
}

const matching = (pattern: RegExp) => expect.stringMatching(pattern);
const common = { orphans: '', isMeasured: true, expectsCgroups: false, warnings: [] };

describe('the runtime in a user namespace without cgroups', requires('oci', 'user-namespaces'), () => {
  it.each(['oci', 'namespaces'])('uses the subordinate IDs at the level %s', async (level) => {
    const tooHigh = matching(/100000.* only the users 0-65535 .*\/etc\/subuid/);
    expect(await observe(65_536, 'runtime', level)).toEqual({
      ...common,
      users: { root: '0', image: '65532', nonRoot: '65532', high: tooHigh, group: '0' },
      chown: 'succeeded',
      layers: [101, tooHigh],
    });
  });

  it.each(['oci', 'namespaces'])('runs only root with one ID at the level %s', async (level) => {
    const missing = (id: string) =>
      matching(new RegExp(`${id}.* only the user and group 0: install newuidmap`));
    const [image, high, group] = ['user 65532', 'user 100000', 'group 1000'].map(missing);
    expect(await observe(1, 'runtime', level)).toEqual({
      ...common,
      users: { root: '0', image, nonRoot: image, high, group },
      chown: missing('failed change of a user or an owner'),
      layers: [0, 0],
    });
  });

  it('rejects the user of an image at the level user-namespaces', async () => {
    expect((await observe(1, 'runtime', 'user-namespaces')).users).toMatchObject({
      root: '0',
      image: matching(/cannot run as user 65532, because an agent without root/),
      nonRoot: matching(/cannot run as user 65532, because an agent without root/),
      group: matching(/users and groups other than root \(an agent without root/),
    });
  });
});

describe('the network in a user namespace', requires('test-hosts', 'user-namespaces'), () => {
  it.each([
    ['with nft', 65_536, 'opened'],
    ['without nft', 1, matching(/hostPort.*install nftables/)],
  ])('serves Services to pods %s', async (variant, ids, hostPort) => {
    expect(await observe(ids, 'network', variant)).toEqual({
      service: 'hello',
      nodePort: 'hello',
      pingGroups: `0\t${ids - 1}\n`,
      hostPort,
      isRemoved: true,
      warnings: [],
    });
  });
});
