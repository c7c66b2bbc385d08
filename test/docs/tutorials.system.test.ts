/** Runs the tutorials for real hosts and the guides that continue them, as they are written, with the release archive. */
import { copyFileSync, readFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';

import { copyRelease, releaseDirectory } from '../multi-host/release-install.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { currentArchive } from '../package/release-archive.ts';
import { requires } from '../requirements.ts';
import { isThorough } from '../thorough.ts';
import { findTool } from '../tools.ts';
import { joinSteps, readSteps, readTranscripts } from './pages.ts';
import { expectShown, expectSuccess } from './run-guide.ts';

const runOn = async (host, script) =>
  expectSuccess(await host.run('bash', ['-c', `mkdir -p ~ && cd\n${script}`]));

const setPath = 'export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n';

/** Removes the numbers, roles, column widths and order of the servers in `drydock status`, which vary between runs. */
const withoutState = (text) =>
  text
    .replaceAll(/^(h\d) +\S+ +\S+:6443 +.*$/gm, '$1')
    .replace(/^(h\d\n)+/m, (rows) => rows.match(/.+\n/g).toSorted().join(''))
    .replaceAll(/ +/g, ' ');

async function prepare(host, release) {
  copyRelease(host, release);
  expectSuccess(await host.run('ln', ['-sf', findTool('kubectl'), '/usr/local/bin/kubectl']));
}

describe('the manual', { timeout: 900_000 }, () => {
  // CI has no room for another installation.
  if (isThorough)
    it('runs a workload on one host', requires('systemd-hosts', 'archive', 'kubectl'), async () => {
      await using hosts = await TestHosts.create(1, { init: 'systemd' });
      const [host] = hosts.all;
      await prepare(host, await currentArchive());
      const script = setPath + joinSteps(readSteps('docs/guides/one-host.md'));
      expect(await runOn(host, script)).toMatch(/^hello$/m);
    });

  it(
    'builds, operates and restores a cluster on three hosts',
    requires('systemd-hosts', 'archive', 'kubectl'),
    async () => {
      const release = await currentArchive();
      await using hosts = await TestHosts.create(4, { init: 'systemd' });
      const [h1, , h3] = hosts.all;
      const hostNamed = (name) => hosts.all.find((host) => host.name === name);
      for (const host of hosts.all) await prepare(host, release);
      // The first server's token, until a step creates another. The reader copies it to the hosts that join.
      let token = '';
      let exports = setPath;
      const run = (host, script) => runOn(host, exports + script);

      const manualActions = {
        'power-off': (host) => host.crash({ silently: true }),
        'power-on': (host) => host.boot(),
        empty: (host) => run(host, 'drydock uninstall --yes --force'),
        'copy-backup': (host) => {
          for (const path of ['backup.db', 'server-token'].map((name) => `${releaseDirectory}/${name}`))
            copyFileSync(h1.pathOf(path), host.pathOf(path));
        },
      };

      async function follow(page) {
        for (const step of readSteps(page)) {
          if (step.manual !== undefined) {
            await manualActions[step.manual.action](hostNamed(step.manual.host));
            continue;
          }
          const copyToken = step.script.includes('--join') ? `echo ${token} >server-token\n` : '';
          const script = `${copyToken}${joinSteps([step]).replaceAll('10.0.0.100', '10.77.0.100').replaceAll('10.0.0.1', h1.address)}`;
          const [stdout] = await Promise.all<string>(
            (step.hosts ?? ['h1']).map((name) => run(hostNamed(name), script)),
          );
          if (step.script.includes('Suspect node/h1')) {
            expect(stdout).toMatch(/^Suspect, but still counted as ready with their pods: h1$/m);
            expect(stdout).toMatch(/^hello$/m);
            expect(stdout).not.toMatch(/agent tunnels.*h1/);
          }
          if (step.script.includes('node/h1 node/h2 node/h3')) {
            const status = readTranscripts('README.md').find((each) => each.hosts !== undefined);
            expectShown(stdout.slice(stdout.indexOf('SERVER')), status.shown, withoutState);
          }
          token ||= readFileSync(h1.pathOf('/var/lib/drydock/server/server-token'), 'utf8').trim();
          if (step.script === 'drydock token create --server\n') [token] = stdout.match(/\w{6}\.\w{16}\.\w+/);
          exports += step.script.match(/^export .*\n/m) ?? '';
        }
      }

      await follow('docs/guides/three-hosts.md');
      const ready = `kubectl get pods -o jsonpath='{.items[?(@.status.containerStatuses[0].ready==true)].spec.nodeName}'`;
      expect((await run(h1, ready)).match(/h[23]/g)).toHaveLength(3);
      expect(await run(h1, 'kubectl config view --minify')).toContain('server: https://10.77.0.100:6443');
      expect(await run(h1, 'systemd-analyze verify /etc/systemd/system/drydock-server.service 2>&1')).toBe(
        '',
      );
      const podProcesses = `pgrep -f '^sh -c while dat[e]'`;
      const before = await run(h3, podProcesses);
      expect(await run(h3, `sh install.sh --require-quorum >&2 && ${podProcesses}`)).toBe(before);

      // The guide to operations replaces this server.
      await h3.crash({ silently: true });
      await vi.waitFor(() => run(h1, 'kubectl label --overwrite --request-timeout 2s node h1 a=b'), 60_000);
      const serverPid = 'systemctl show --value -p MainPID drydock-server';
      const pid = await run(h1, serverPid);
      for (const upgrade of ['sh install.sh', `echo y | script -qec 'sh install.sh' /dev/null`])
        expect(await run(h1, `${upgrade} 2>&1 || echo $?`)).toMatch(
          /h3 does not respond[^]*Nothing was changed.*\s+1\s*$/,
        );
      expect(await run(h1, serverPid)).toBe(pid);
      await follow('docs/guides/operations.md');

      const readUid = () =>
        run(h1, `kubectl get deployment clock --request-timeout 2s -o jsonpath='{.metadata.uid}'`);
      const uid = await vi.waitFor(readUid, 60_000);
      await follow('docs/guides/backups.md');
      expect(await vi.waitFor(readUid, 60_000)).toBe(uid);
    },
  );
});
