import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';

import { runCniPlugin } from '../../src/kubelet/network/cni-plugin.ts';
import { TestHosts } from '../linux/test-hosts.ts';
import { fetchFrom } from '../linux/traffic.ts';
import { requires } from '../requirements.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-cni-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const drydock = join(import.meta.dirname, '../../dist/program/cli/drydock.js');

it('connects the containers of an external runtime to the bridge', requires('test-hosts'), async () => {
  using machines = new TestHosts(1);
  const host = machines.hosts[0]!.namespacePath!;
  const flags = ['cni', '--pod-cidr', '10.244.1.0/24', '--bin-dir', directory, '--conf-dir', directory];
  const written = spawnSync(process.execPath, [drydock, ...flags], { encoding: 'utf8' });
  const [plugin, loopback, configuration] = written.stdout.split('\n');
  const { plugins, name, cniVersion } = JSON.parse(readFileSync(configuration!, 'utf8')) as {
    readonly plugins: readonly object[];
    readonly name: string;
    readonly cniVersion: string;
  };
  const bridge = `${machines.prefix}-b1`;
  const runtimeConfig = {
    portMappings: [
      { hostPort: 8088, containerPort: 80, protocol: 'tcp' },
      // containerd capitalizes the keys.
      { HostPort: 8089, ContainerPort: 80, Protocol: 'tcp', HostIP: '127.0.0.1' },
    ],
  };
  const input = JSON.stringify({ ...plugins[0], name, cniVersion, bridge, runtimeConfig });
  /** Invokes a plugin as containerd does, in the host's network namespace. */
  const call = (program: string, command: string, id: string): Record<string, unknown> => {
    const namespace = `/run/netns/${machines.prefix}-${id}`;
    const { status, stdout } = spawnSync('nsenter', [`--net=${host}`, program], {
      env: {
        ...process.env,
        CNI_COMMAND: command,
        CNI_CONTAINERID: id,
        CNI_NETNS: namespace,
        CNI_IFNAME: 'eth0',
      },
      input,
      encoding: 'utf8',
    });
    return { status, ...(stdout === '' ? {} : (JSON.parse(stdout) as object)) };
  };
  await machines.hosts[0]!.ip([`netns add ${machines.prefix}-one`, `netns add ${machines.prefix}-two`]);

  expect(call(loopback!, 'ADD', 'one')).toMatchObject({ status: 0, cniVersion: '1.0.0' });
  const added = call(plugin!, 'ADD', 'one') as { ips: { address: string }[] };
  expect(added).toMatchObject({ status: 0, ips: [{ gateway: '10.244.1.1' }] });
  await machines.serve(`/run/netns/${machines.prefix}-one`, 80, 'one');
  expect(await fetchFrom(host, added.ips[0]!.address.split('/')[0]!, 80)).toBe('one 10.244.1.1');
  expect(await fetchFrom(host, machines.addressOf(0), 8088)).toMatch(/^one /);
  expect(await fetchFrom(host, '127.0.0.1', 8089)).toBe('one 10.244.1.1');
  const sysctl = [
    `--net=/run/netns/${machines.prefix}-one`,
    'cat',
    '/proc/sys/net/ipv4/ip_unprivileged_port_start',
  ];
  expect(spawnSync('nsenter', sysctl, { encoding: 'utf8' }).stdout).toBe('0\n');
  expect(call(plugin!, 'CHECK', 'one')).toEqual({ status: 0 });
  expect(call(plugin!, 'CHECK', 'two')).toMatchObject({ status: 1, code: 3 });
  expect(call(plugin!, 'DEL', 'one')).toEqual({ status: 0 });
  expect(call(plugin!, 'DEL', 'one')).toEqual({ status: 0 });
  expect(call(plugin!, 'VERSION', '')).toMatchObject({ status: 0, cniVersion: '1.0.0' });
});

it.each([
  [{ CNI_CONTAINERID: 'a" up' }, {}, 4, 'CNI_CONTAINERID'],
  [{ CNI_NETNS: '/run/netns/a\nsecond line' }, {}, 4, 'CNI_NETNS'],
  [{ CNI_IFNAME: 'eth0 up' }, {}, 4, 'CNI_IFNAME'],
  [{}, { bridge: 'br0; x' }, 7, 'bridge'],
  [{}, { podCidrs: ['10.244.1.0/24\n'] }, 7, 'podCidrs'],
  [{}, { podCidrs: ['10.244.1.0/31'] }, 7, 'podCidrs'],
])('rejects %j %j before it runs a command', async (variables, config, code, name) => {
  const { exitCode, output } = await runCniPlugin(
    { processes: { spawn: () => expect.unreachable() } },
    { CNI_COMMAND: 'ADD', CNI_CONTAINERID: 'a', CNI_NETNS: '/run/netns/a', ...variables },
    JSON.stringify({ podCidrs: ['10.244.1.0/24'], ...config }),
  );
  expect({ exitCode, ...JSON.parse(output) }).toMatchObject({
    exitCode: 1,
    code,
    msg: expect.stringContaining(`invalid ${name}`),
  });
});
