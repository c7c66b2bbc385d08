import { readdirSync, readFileSync } from 'node:fs';

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { TestHosts } from '../../sim/live/test-hosts/test-hosts.ts';
import { TestCluster } from '../multi-host/test-cluster.ts';
import { Containerd } from '../kubelet/runtime/containerd.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { programs } from './builds.ts';

const patiently = { timeout: 60_000, interval: 250 };
const needs = requires('test-hosts', 'release', 'containerd', 'kubectl');

describe('container logs on a node that is upgraded', { ...needs, timeout: 240_000 }, () => {
  it.each(['embedded', 'containerd'])(
    'stay readable under %s, and new ones are in /var/log',
    async (runtime) => {
      const hosts = await TestHosts.create(2);
      const [server, node] = hosts.all;
      const containerd = runtime === 'containerd' ? await Containerd.start(node) : undefined;
      onTestFinished(async () => {
        await hosts.close();
        await containerd?.stop();
      }, 60_000);
      const image = containerd === undefined ? 'host' : 'drydock.test/shell:1';
      await containerd?.importShell(image);
      const endpoint = containerd === undefined ? [] : ['--container-runtime-endpoint', containerd.socket];
      const flags = containerd === undefined ? [] : ['--runtime', runtime, ...endpoint];
      const [released, current] = [programs.released, programs.current].map(
        (program) => new TestCluster(server, [process.execPath, program]),
      );
      const kubectl = async (...args) =>
        (await server.run(findTool('kubectl'), ['--kubeconfig=/var/lib/drydock/server/kubeconfig', ...args]))
          .stdout;
      const run = (name) =>
        vi.waitFor(async () => {
          // This containerd has no CNI plugin, so the upgraded node is not Ready and the scheduler avoids it.
          const overrides = `--overrides={"spec":{"hostNetwork":true,"nodeName":"${node.name}"}}`;
          const script = `while :; do echo ${name}; sleep 1; done`;
          await kubectl('run', name, `--image=${image}`, overrides, '--command', '--', 'sh', '-c', script);
          expect(await kubectl('logs', name)).toContain(name);
        }, patiently);

      await released.startServer(server);
      // The release logs another phrase when it is ready, so the first pod is the signal.
      released.launchAgent(node, true, flags).ready.catch(() => {});
      await run('old');
      const before = await kubectl('logs', '--timestamps', 'old');
      await released.processOf(node).stop();
      await current.launchAgent(node, false, flags).ready;
      await run('new');
      await vi.waitFor(async () => {
        const after = await kubectl('logs', '--timestamps', 'old');
        expect([after.startsWith(before), after.length > before.length]).toEqual([true, true]);
      }, patiently);
      const list = (name) => readdirSync(node.pathOf(`/var/log/${name}`));
      expect(list('containers')).toEqual([expect.stringMatching(/^new_default_new-[0-9a-f]{64}\.log$/)]);
      expect(readFileSync(node.pathOf(`/var/log/pods/${list('pods')[0]}/new/0.log`), 'utf8')).toMatch(
        / stdout F new\n/,
      );

      await current.processOf(node).stop();
      expect(await current.run(node, 'uninstall', '--yes', ...endpoint)).toMatchObject({ code: 0 });
      expect([list('pods'), list('containers')]).toEqual([[], []]);
    },
  );
});
