/** The release archive and its install script, on a host with systemd and without Node.js. */
import { realpathSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { copyRelease } from './release-install.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { currentArchive } from '../package/release-archive.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';

const timeout = 300_000;
const polling = { timeout: 120_000, interval: 500 };
const hideNode = `mount --bind /dev/null ${realpathSync(process.execPath)}`;
const program = '/usr/local/lib/drydock';

describe('the install script', { ...requires('systemd-hosts', 'archive', 'kubectl'), timeout }, () => {
  let hosts;
  let h1;
  let h2;

  const run = (host, script) =>
    host.run('bash', [
      '-c',
      `set -e -o pipefail; cd; export KUBECONFIG=/var/lib/drydock/server/kubeconfig
      kubectl() { ${findTool('kubectl')} "$@"; }
      ${script}`,
    ]);
  async function succeed(host, script) {
    const { code, stdout, stderr } = await run(host, script);
    expect(code, `${script}\n${stdout}\n${stderr}`).toBe(0);
    return stdout.trim();
  }
  async function cutPower(host) {
    await host.crash();
    await host.boot();
    await succeed(host, hideNode);
  }
  const isUntouched = `[ -z "$(ls -d /usr/local/*/drydock* /etc/systemd/system/drydock* /etc/drydock-records /var/lib/drydock/* /var/lib/kubelet /dev/shm/drydock*)" ]`;

  beforeAll(async () => {
    const release = await currentArchive();
    hosts = await TestHosts.create(2, { init: 'systemd' });
    [h1, h2] = hosts.all;
    for (const host of hosts.all) {
      copyRelease(host, release);
      await succeed(host, `sync -f .; ${hideNode}`);
    }
  }, timeout);

  afterAll(async () => {
    await hosts?.close();
  }, timeout);

  /** Packs a small directory as if it were a release. */
  const fake = (script) =>
    `mkdir -p fake/x; cd fake/x; echo ${process.arch} >ARCHITECTURE; sha256sum ARCHITECTURE >SHA256SUMS
    ${script}; cd; tar -czf fake.tgz -C fake x; sh install.sh --archive fake.tgz`;

  it.each([
    ['a flag without a role', 'sh install.sh --agent', 'expected "server" or "agent"'],
    ['a user other than root', 'setpriv --reuid 65534 sh -s server <install.sh', 'requires root'],
    [
      'a host without systemd',
      `unshare --mount sh -c 'mount -t tmpfs none /run; sh install.sh server'`,
      'systemd is not running',
    ],
    [
      'a missing archive',
      'mkdir alone; cp install.sh alone; sh alone/install.sh',
      'found no drydock-VERSION',
    ],
    [
      'an archive for another host',
      'touch alone/drydock-1-linux-mips.tar.gz; sh alone/install.sh',
      'another architecture',
    ],
    ['a renamed archive for another host', fake('echo mips >ARCHITECTURE'), 'another architecture'],
    [
      'a truncated archive',
      'head -c 99999 drydock-*.gz >cut.tgz; sh install.sh --archive cut.tgz',
      'is damaged',
    ],
    [
      'a changed file',
      fake('echo a >file; sha256sum file >>SHA256SUMS; echo b >file'),
      'is damaged (file: FAILED)',
    ],
    [
      'a wrong checksum',
      `cp SHA256SUMS alone; echo >alone/$(ls drydock-*.gz); sh alone/install.sh`,
      'checksum differs',
    ],
    [
      'a host without libatomic',
      fake(
        `mkdir -p bin; echo 'echo libatomic.so.1: not found >&2; exit 127' >bin/drydock; chmod +x bin/drydock`,
      ),
      'install the package libatomic1',
    ],
    [
      'a server whose store does not load',
      `${fake(`echo 'echo GLIBC_2.34 not found; exit 1' >bin/node; chmod +x bin/node; echo 'echo 1' >bin/drydock`)} server`,
      'a server needs glibc 2.34 or later: GLIBC_2.34 not found',
    ],
    [
      'several archives without a list',
      `mkdir two; cp install.sh two; touch two/drydock-{1,2}-linux-${process.arch}.tar.gz; sh two/install.sh`,
      'found several archives',
    ],
    ['a foreign archive', fake('rm SHA256SUMS'), 'is not a drydock release'],
    ['an invalid flag', 'sh install.sh server --tls-san https://api', 'invalid --tls-san'],
  ])('rejects %s, and changes nothing', async (_, script, message) => {
    const { code, stderr } = await run(h1, script);
    expect(stderr).toContain(message);
    expect(code).not.toBe(0);
    await succeed(h1, isUntouched);
  });

  // The tutorial's test covers the first installation in every run.
  describe('on a cluster', () => {
    const sleepers = `pgrep -xf 'sleep 7777'`;
    const mainPid = (role) => `systemctl show --value -p MainPID drydock-${role}`;

    it('starts a server and an agent, and keeps secrets from other users', async () => {
      const proxy = "HTTPS_PROXY='http://user:pa\"s$s@proxy.test:3128'";
      // The script must take the archive that SHA256SUMS names.
      await succeed(h1, `touch drydock-{0.0.1,99.0.0}-linux-${process.arch}.tar.gz`);
      const output = await succeed(h1, `${proxy} sh install.sh server --agent --failover fast`);
      const [join] = /sh install.sh agent --server .*/.exec(output);
      const token = await succeed(h1, 'cat /var/lib/drydock/server/agent-token');
      await succeed(h2, `tar -xf drydock-*.gz; cd drydock-*/; echo ${token} >agent-token; ${join}`);
      // Everything that the script has reported as installed is durable.
      await cutPower(h2);
      await vi.waitFor(() => succeed(h2, 'systemctl is-active drydock-agent'), polling);
      await succeed(h1, 'kubectl wait --for=condition=Ready node/h1 node/h2 --timeout 120s');

      for (const [host, role] of [
        [h1, 'server'],
        [h2, 'agent'],
      ]) {
        expect(await run(host, `systemd-analyze verify /etc/systemd/system/drydock-${role}.service`)).toEqual(
          {
            code: 0,
            stdout: '',
            stderr: '',
          },
        );
        expect(await succeed(host, `systemctl show drydock-${role}`)).not.toMatch(/token|proxy\.test/);
      }
      expect(await succeed(h1, 'stat -c %a /etc/systemd/system/drydock-server.service.env')).toBe('600');
      expect(await succeed(h1, `grep -z HTTPS_PROXY /proc/$(${mainPid('server')})/environ`)).toContain(
        'pa"s$s@',
      );
    });

    it('keeps pods running through an upgrade, a restart and a stop', async () => {
      await succeed(
        h1,
        'kubectl label --overwrite namespace default pod-security.kubernetes.io/enforce=privileged',
      );
      for (const { name } of hosts.all) {
        const overrides = JSON.stringify({ spec: { nodeName: name } });
        await succeed(
          h1,
          `kubectl run ${name} --image host --overrides '${overrides}' --command -- sleep 7777`,
        );
      }
      await succeed(h1, 'kubectl wait --for=condition=Ready pods --all --timeout 120s');
      for (const [host, role] of [
        [h1, 'server'],
        [h2, 'agent'],
      ]) {
        const [pod, before] = [await succeed(host, sleepers), await succeed(host, mainPid(role))];
        await succeed(host, `touch ${program}/outdated; sh install.sh; [ ! -e ${program}/outdated ]`);
        expect(await succeed(host, mainPid(role))).not.toBeOneOf([before, '0']);
        expect(await succeed(h1, `kubectl -n kube-node-lease get lease ${host.name} -o yaml`)).toContain(
          'drydock.dev/planned-stop',
        );
        await succeed(host, `systemctl restart drydock-${role}; systemctl stop drydock-${role}`);
        expect((await run(host, `pgrep -f '${program}/bin/nod[e]'`)).stdout).toBe('');
        // An upgrade does not start a service that the operator has stopped, and only warns of a missing tool.
        const withoutNft = `command() { [ "$2" != nft ] && builtin command "$@"; }; export -f command`;
        expect(await succeed(host, `${withoutNft}; bash install.sh 2>&1`)).toContain(
          'install the package nftables',
        );
        expect(await succeed(host, mainPid(role))).toBe('0');
        // The pods of a failed node would be evicted by now.
        if (role === 'agent') await succeed(host, 'sleep 8');
        await succeed(host, `systemctl start drydock-${role}`);
        await vi.waitFor(() => succeed(h1, `kubectl exec ${host.name} -- true`), 60_000);
        expect(await succeed(host, sleepers)).toBe(pod);
      }
    });

    it('changes the flags of a unit, and reports a service that fails', async () => {
      await succeed(
        h1,
        'sh install.sh server --agent --tls-san api.test; drydock kubeconfig --server api.test',
      );
      const failed = await run(h2, 'sh install.sh agent --runtime containerd');
      expect(failed).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/failed to start[^]*containerd/),
      });
      await succeed(h2, 'sh install.sh agent');
    });

    it('survives a power cut right after an upgrade, and starts its pods at boot', async () => {
      // A slow boot must not evict the pod.
      const patch = JSON.stringify(
        [0, 1].map((i) => ({ op: 'replace', path: `/spec/tolerations/${i}/tolerationSeconds`, value: 3600 })),
      );
      await succeed(h1, `kubectl patch pod h1 --type json --patch '${patch}'; sh install.sh`);
      await cutPower(h1);
      await succeed(h1, `cd ${program}; sha256sum --quiet -c SHA256SUMS`);
      await vi.waitFor(() => succeed(h1, sleepers), polling);
    });

    it('has a complete program after a power cut in the middle of an upgrade', async () => {
      // After each step, this commits the journal, as any other program's fsync would, and stops once the old program is gone.
      const steps = ['mv', 'perl', 'ln', 'rm'].map(
        (name) =>
          `${name}() { command ${name} "$@" || return; sync /usr/local/lib; [ -e ${program}/outdated ] || kill -9 $$; }`,
      );
      await succeed(
        h2,
        `touch ${program}/outdated; { echo '${steps.join('\n')}'; cat install.sh; } >interrupted.sh`,
      );
      expect((await run(h2, 'sh interrupted.sh || echo $?')).stdout).toBe('137\n');
      await cutPower(h2);
      await succeed(h2, `cd ${program}; [ ! -e outdated ]; sha256sum --quiet -c SHA256SUMS`);
    });

    it('installs a CNI plugin and runs worker threads with its own Node.js', async () => {
      const install = 'drydock cni --pod-cidr 10.244.9.0/24 --bin-dir cni --conf-dir cni >/dev/null';
      await succeed(h2, install);
      await cutPower(h2);
      expect(await succeed(h2, `echo {} | CNI_COMMAND=VERSION cni/drydock`)).toContain('supportedVersions');
      await succeed(h1, 'drydock sim leader-crash --seed 7');
      expect(await succeed(h1, 'ln -s /usr/local/bin/drydock etcd; ./etcd --help')).toContain(
        '--initial-cluster',
      );
    });

    it.each([
      ['drydock uninstall --yes', '/var/lib/drydock/server/manifests/extra'],
      ['drydock uninstall --yes', `${program}/extra`],
      ['sh install.sh', `${program}/extra`],
      ['sh install.sh', `${program}.old/extra`],
    ])('rejects `%s` with a mount on %s, before it changes anything', async (command, path) => {
      const before = await succeed(
        h1,
        `mkdir -p ${path}; mount -t tmpfs none ${path}; touch ${path}/kept; ${mainPid('server')}`,
      );
      const { code, stderr } = await run(h1, command);
      expect(await succeed(h1, `rm ${path}/kept; umount ${path}; ${mainPid('server')}`)).toBe(before);
      expect([code, ...stderr.trim().split('\n')]).toEqual([
        1,
        expect.stringContaining(`mounted on ${path}: unmount it`),
      ]);
    });

    it('rejects a restore over a store that is a mount point, and keeps the server usable', async () => {
      const store = '/var/lib/drydock/server/etcd';
      await succeed(
        h1,
        `drydock snapshot save saved.db; systemctl stop drydock-server; mount --bind ${store} ${store}`,
      );
      expect((await run(h1, 'drydock snapshot restore saved.db')).stderr).toContain(
        `cannot replace ${store}, because a file system is mounted`,
      );
      await succeed(h1, `systemctl start drydock-server; umount --lazy ${store}`);
    });

    it('is undone by drydock uninstall', async () => {
      for (const host of hosts.all) {
        await succeed(host, 'drydock uninstall --yes');
        if (host === h1) await succeed(h1, 'cd /var/lib/drydock; rm server/server-token; rmdir server');
        await succeed(host, isUntouched);
        expect((await run(host, `${sleepers}; systemctl list-units --no-legend 'drydock*'`)).stdout).toBe('');
      }
    });
  });
});
