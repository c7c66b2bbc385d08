import { expect, it, onTestFinished } from 'vitest';

import { TestHosts } from '../../sim/live/test-hosts/test-hosts.ts';
import { TestCluster } from '../multi-host/test-cluster.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { programs } from './builds.ts';

const patiently = { timeout: 90_000, interval: 500 };
const needs = requires('test-hosts', 'release', 'oci', 'kubectl');

it('needs runc and nftables, unless it last ran without them', { ...needs, timeout: 400_000 }, async () => {
  const hosts = await TestHosts.create(1);
  onTestFinished(() => hosts.close());
  const [host] = hosts.all;
  const [released, current] = [programs.released, programs.current].map(
    (program) => new TestCluster(host, [process.execPath, program]),
  );
  const shell = async (script) => (await host.run('sh', ['-c', script])).stdout;
  const paths = await shell('for name in nft runc crun; do readlink -f "$(command -v $name)"; done | xargs');
  const hide = () => shell(`for path in ${paths.trim()}; do mount --bind /dev/null $path; done`);
  const expectRefusal = async (...flags) =>
    expect(await current.run(host, 'server', '--agent', ...flags)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/install runc.*--runtime namespaces[^]*nftables.*--proxy userspace/),
    });
  const client = [findTool('kubectl'), '--kubeconfig=/var/lib/drydock/server/kubeconfig'];
  const kubectl = async (...args) => (await host.run('env', [...client, ...args])).stdout;
  const pod = () => shell('pgrep -fx "sleep 601"');
  const runAgent = async () => {
    const { process: server, ready } = current.launchServer(host, ['--agent']);
    // It waits for the instructions of a new cluster.
    ready.catch(() => {});
    await server.waitForOutput('kubelet started', patiently.timeout);
    return server;
  };

  await hide();
  await expectRefusal();
  await expectRefusal('--check-config');
  const weaker = ['--runtime', 'namespaces', '--proxy', 'userspace'];
  expect(await current.run(host, 'server', '--agent', ...weaker, '--check-config')).toMatchObject({
    code: 0,
  });
  expect(await shell('ls -d /var/lib/drydock*/*/')).toBe('');

  await released.startServer(host, ['--agent', ...weaker]);
  const flags = ['--namespace=kube-system', '--image=host', '--command', '--', 'sleep', '601'];
  await expect.poll(() => kubectl('run', 'old', ...flags), patiently).toContain('created');
  await expect.poll(pod, patiently).not.toBe('');
  const before = await pod();
  expect(await current.run(host, 'server', '--check-config')).toMatchObject({ code: 0 });
  await released.processOf(host).stop();
  const weak = await runAgent();
  await expect
    .poll(() => kubectl('exec', '-n', 'kube-system', 'old', '--', 'echo', 'on'), patiently)
    .toBe('on\n');
  expect(await pod()).toBe(before);
  await weak.stop();

  await shell(`umount ${paths}`);
  await (await runAgent()).stop();
  await hide();
  await expectRefusal();
});
