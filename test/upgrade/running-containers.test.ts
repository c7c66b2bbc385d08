import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { TestHosts } from '../../sim/live/test-hosts/test-hosts.ts';
import { TestCluster } from '../multi-host/test-cluster.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { programs, releases } from './builds.ts';

const patiently = { timeout: 90_000, interval: 500 };
const needs = requires('test-hosts', 'release', 'oci', 'kubectl');

describe('containers on a node that is upgraded to the OCI runtime', { ...needs, timeout: 400_000 }, () => {
  it('keep running and stay manageable, also when the level changes back', async () => {
    const hosts = await TestHosts.create(2);
    onTestFinished(() => hosts.close());
    const [server, node] = hosts.all;
    const [first, second, current] = [releases[0].program, releases[1].program, programs.current].map(
      (program) => new TestCluster(server, [process.execPath, program]),
    );
    const client = [findTool('kubectl'), '--kubeconfig=/var/lib/drydock/server/kubeconfig'];
    const kubectl = async (...args) => (await server.run('env', [...client, ...args])).stdout;
    const eventually = (args, expected) =>
      vi.waitFor(async () => expect(await kubectl(...args)).toMatch(expected), patiently);
    const run = (name, spec = {}) => {
      const script = 'trap "exit 5" TERM; echo "pid ${$}" | tee /tmp/word; sleep 600 & wait';
      const flags = ['--image=host', '--restart=Never', `--overrides=${JSON.stringify({ spec })}`];
      return eventually(['run', name, ...flags, '--command', '--', 'sh', '-c', script], 'created');
    };
    const status = (name, path) => ['get', 'pod', name, `-o=jsonpath={.status.containerStatuses[0].${path}}`];
    const execAndStop = async (name) => {
      await eventually(['exec', name, '--', 'cat', '/tmp/word'], /^pid \d+\n$/);
      await kubectl('patch', 'pod', name, '-p', '{"spec":{"activeDeadlineSeconds":1}}');
      await eventually(status(name, 'state.terminated.exitCode'), /^5$/);
      expect(await kubectl(...status(name, 'restartCount'))).toBe('0');
    };

    await first.startServer(server);
    // This release logs another phrase when it is ready, so the first pod is the signal.
    first.launchAgent(node, true, []).ready.catch(() => {});
    await run('first');
    await eventually(['logs', 'first'], 'pid 1\n');
    await first.processOf(node).stop();
    await second.launchAgent(node, false, []).ready;
    await run('second');
    await eventually(['logs', 'second'], 'pid 1\n');
    const runtimeClass = {
      apiVersion: 'node.k8s.io/v1',
      kind: 'RuntimeClass',
      metadata: { name: 'standard' },
      handler: 'runc',
    };
    await server.run('sh', [
      '-c',
      'echo "$0" | "$@"',
      JSON.stringify(runtimeClass),
      ...client,
      'create',
      '-f-',
    ]);
    await run('shared', { shareProcessNamespace: true, runtimeClassName: 'standard' });
    await eventually(status('shared', 'state.waiting.message'), 'does not support');
    await second.processOf(node).stop();

    await current.launchAgent(node, false, []).ready;
    await eventually(['logs', 'shared'], /^pid (?!1\n)\d+\n$/);
    expect((await current.run(server, 'status')).stdout).toContain('Container isolation: oci on 1 node');
    await Promise.all(['first', 'second'].map(execAndStop));

    await current.processOf(node).stop();
    await current.launchAgent(node, false, ['--runtime', 'namespaces']).ready;
    await execAndStop('shared');
    await vi.waitFor(
      async () => expect(await node.run('ls', ['/run/drydock/oci'])).toMatchObject({ code: 0, stdout: '' }),
      patiently,
    );
  });
});

it(
  'keeps memory volumes through an upgrade, and new ones through a logout',
  { ...needs, timeout: 400_000 },
  async () => {
    const hosts = await TestHosts.create(1);
    onTestFinished(() => hosts.close());
    const [host] = hosts.all;
    const [released, current] = [
      releases.find(({ commit }) => commit === '7f718515').program,
      programs.current,
    ].map((program) => new TestCluster(host, [process.execPath, program]));
    const client = [findTool('kubectl'), '--kubeconfig=/var/lib/drydock/server/kubeconfig'];
    const kubectl = async (...args) => (await host.run('env', [...client, ...args])).stdout;
    const shell = async (script) => (await host.run('sh', ['-c', script])).stdout;
    const eventually = (args, expected) => expect.poll(() => kubectl(...args), patiently).toMatch(expected);
    const expectFiles = (name, starts) => {
      const script = 'test -s /var/run/secrets/kubernetes.io/serviceaccount/token && wc -l </m/starts';
      return eventually(['exec', name, '--', 'sh', '-c', script], `${starts}\n`);
    };
    const run = async (name) => {
      const command = ['sh', '-c', 'echo >>/m/starts; until rm /m/exit 2>&-; do sleep 1; done'];
      const spec = {
        terminationGracePeriodSeconds: 1,
        securityContext: { runAsUser: 1000 },
        containers: [{ name, image: 'host', command, volumeMounts: [{ name: 'm', mountPath: '/m' }] }],
        volumes: [{ name: 'm', emptyDir: { medium: 'Memory' } }],
      };
      await eventually(['run', name, '--image=host', `--overrides=${JSON.stringify({ spec })}`], 'created');
      await expectFiles(name, 1);
    };
    const unsafePods = async () =>
      JSON.parse((await current.run(host, 'status', '--json')).stdout)
        .problems.filter(({ what }) => what === 'pod restart')
        .map(({ found }) => found.split(':')[0]);

    await released.startServer(host);
    let agent = released.launchAgent(host, true, []);
    await agent.ready;
    await run('old');
    for (const name of ['old', 'new']) {
      await agent.process.stop();
      agent = current.launchAgent(host, false, []);
      await agent.ready;
      if (name === 'old') await run('new');
      await eventually(['exec', name, '--', 'sh', '-c', 'echo exiting | tee /m/exit'], 'exiting');
      await expectFiles(name, 2);
    }
    expect(await unsafePods()).toEqual(['default/old']);

    // logind does this at the user's last logout.
    await shell('find /dev/shm -user 1000 -delete');
    await expectFiles('new', 2);
    await kubectl('delete', 'pod', 'old');
    expect(await shell('ls /dev/shm/*')).toBe('');
    // The agent publishes its lasting errors asynchronously.
    await expect.poll(unsafePods, patiently).toEqual([]);
  },
);

it('needs runc and nftables, unless it last ran without them', { ...needs, timeout: 400_000 }, async () => {
  const hosts = await TestHosts.create(1);
  onTestFinished(() => hosts.close());
  const [host] = hosts.all;
  const [released, current] = [releases.at(-1).program, programs.current].map(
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
  const named = ['--runtime', 'namespaces', '--proxy', 'userspace', '--check-config'];
  expect(await current.run(host, 'server', '--agent', ...named)).toMatchObject({ code: 0 });
  expect(await shell('ls -d /var/lib/drydock*/*/')).toBe('');

  await released.startServer(host, ['--agent']);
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
