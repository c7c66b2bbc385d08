import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { finishLog, printLines, rangesOf, resumeLog, scriptIn } from '../kubelet/runtime/logged-output.ts';
import { osWorld } from '../kubelet/worlds.ts';
import { TestCluster } from '../multi-host/test-cluster.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { programs, release } from './builds.ts';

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

/** Starts a script under the shim of the last release, and finds it as an upgraded agent does. */
async function takeOver(script, whenReady) {
  const { platform, directory, close } = await osWorld();
  onTestFinished(close);
  const { launch } = await import(join(release.root, 'src/platform/os/process/launcher.ts'));
  (await launch(scriptIn(directory, script))).release();
  await expect.poll(() => existsSync(join(directory, whenReady)), patiently).toBe(true);
  const program = await platform.processes.find(directory);
  // A second start of the agent changes nothing.
  (await platform.processes.find(directory)).release();
  writeFileSync(join(directory, 'go'), '');
  const finish = async () => {
    const streams = await finishLog(
      platform,
      directory,
      program,
      await resumeLog(platform, directory, program),
    );
    expect(readFileSync(join(directory, 'shim.log'), 'utf8')).toBe('');
    for (const end of ['stdout.end', 'stderr.end'])
      await expect.poll(() => readFileSync(join(directory, end), 'utf8'), patiently).toBe('');
    return streams;
  };
  return { program, finish };
}

const ofRelease = { ...requires('release'), timeout: 120_000 };

it('takes over the output of a busy container without losing a line', ofRelease, async () => {
  const script =
    'i=0; until [ -e go ]; do echo $((i += 1)); done; for _ in $(seq 30000); do echo $((i += 1)); done';
  const { finish } = await takeOver(script, 'stdout.1');
  const { stdout, stderr } = await finish();
  expect([rangesOf(stdout), stderr]).toEqual([[expect.stringMatching(/^1-\d{5,}$/)], '']);
});

it('lets a container of the last release write without a reader', ofRelease, async () => {
  const script = `until [ -e go ]; do sleep 0.1; done; ${printLines(1, 20_000)}; echo 1 >&2`;
  const { program, finish } = await takeOver(script, 'stdout.0');
  expect(await program.exited).toMatchObject({ exitCode: 0 });
  const { stdout, stderr } = await finish();
  const ranges = rangesOf(stdout);
  expect([ranges[0], ranges.at(-1), stderr]).toEqual([
    expect.stringContaining('output was dropped here'),
    expect.stringMatching(/-20000$/),
    '1\n',
  ]);
});
