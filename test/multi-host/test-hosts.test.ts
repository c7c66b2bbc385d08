import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { HostDisk } from '../../sim/test-hosts/host-disk.ts';
import type { HostProcess } from '../../sim/test-hosts/host-process.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { requires } from '../requirements.ts';

/** Prints every datagram that reaches port 7000, and responds to TCP connections on it. */
const receiver = `
  const socket = require('node:dgram').createSocket('udp4');
  socket.on('message', (message) => console.log(String(message)));
  socket.bind(7000, () => console.log('listens'));
  require('node:net').createServer((stream) => stream.end('hello')).listen(7000);`;
const deliveryMillisMax = 300;
let messageCount = 0;

const listLinks = (): string => execFileSync('ip', ['-brief', 'link']).toString();

describe('test hosts', requires('test-hosts'), () => {
  const before = listLinks();
  const receivers = new Map<TestHost, HostProcess>();
  let hosts: TestHosts;
  let h1: TestHost;
  let h2: TestHost;
  let h3: TestHost;

  const listen = async (host: TestHost): Promise<void> => {
    const program = host.start(process.execPath, ['-e', receiver]);
    await program.waitForOutput('listens');
    receivers.set(host, program);
  };
  /** Sends `count` datagrams and returns how many arrive. */
  const countDelivered = async (to: TestHost, from: TestHost, count = 1): Promise<number> => {
    const message = `word-${++messageCount}.`;
    await from.run('bash', [
      '-c',
      `for i in {1..${count}}; do echo ${message} >/dev/udp/${to.address}/7000; done`,
    ]);
    const countReceived = (): number => must(receivers.get(to)).output.split(message).length - 1;
    const until = performance.now() + deliveryMillisMax;
    while (countReceived() < count && performance.now() < until)
      await new Promise((resume) => setTimeout(resume, 10));
    return countReceived();
  };

  beforeAll(async () => {
    hosts = await TestHosts.create(3, { diskMegabytes: 1024 });
    [h1, h2, h3] = hosts.all as readonly [TestHost, TestHost, TestHost];
    await Promise.all(hosts.all.map(listen));
  });

  afterAll(async () => {
    const group = must(h1.cgroupDirectories()[0]);
    expect(existsSync(group)).toBe(true);
    const disk = h1.pathOf('/var/lib');
    await hosts.close();
    expect(listLinks()).toBe(before);
    expect([group, disk].filter((path) => existsSync(path))).toEqual([]);
  });

  it('have their own hostname, processes, cgroups and disk', async () => {
    const script =
      'hostname; ps -e -o pid= | head -1; cat /proc/self/cgroup | grep -Evc "^[1-9].*:/$|^0::/init.scope$"; echo kept > /var/lib/note';
    const { stdout } = await h2.run('bash', ['-c', script]);
    expect(stdout.split('\n').map((line) => line.trim())).toEqual(['h2', '1', '0', '']);
    expect(readFileSync(h2.pathOf('/var/lib/note'), 'utf8')).toBe('kept\n');
    expect(existsSync(h1.pathOf('/var/lib/note'))).toBe(false);
  });

  it('can pass on every controller that the machine has', async () => {
    const script = 'cd /sys/fs/cgroup; cat cgroup.controllers 2>/dev/null || cut -d: -f2 /proc/self/cgroup';
    const controllersIn = (text: string) => text.match(/\b(cpu|memory|pids)\b/g)?.toSorted();
    expect(controllersIn((await h1.run('sh', ['-c', script])).stdout)).toEqual(
      controllersIn(execFileSync('sh', ['-c', script]).toString()),
    );
  });

  it('can be paused, and then continue', async () => {
    h2.signalAll('SIGSTOP');
    expect(await countDelivered(h2, h1)).toBe(0);
    h2.signalAll('SIGCONT');
    await must(receivers.get(h2)).waitForOutput(`word-${messageCount}.`);
  });

  it('have their own /dev/shm', async () => {
    expect((await h2.run('sh', ['-c', 'touch /dev/shm/note; ls /dev/shm'])).stdout).toBe('note\n');
    expect((await h1.run('ls', ['/dev/shm'])).stdout).toBe('');
  });

  it('can be partitioned in one direction or both', async () => {
    expect(await countDelivered(h2, h1)).toBe(1);
    await hosts.cutOneWay(h1, h2);
    expect([
      await countDelivered(h2, h1),
      await countDelivered(h1, h2),
      await countDelivered(h3, h1),
    ]).toEqual([0, 1, 1]);
    await hosts.heal();
    await hosts.partition(h3);
    expect([
      await countDelivered(h3, h1),
      await countDelivered(h2, h3),
      await countDelivered(h2, h1),
    ]).toEqual([0, 0, 1]);
    await hosts.heal();
    // The kernel retries a failed neighbour lookup only after a second.
    await eventually(
      'both links to recover',
      10_000,
      async () => (await countDelivered(h3, h1)) + (await countDelivered(h2, h3)) === 2,
    );
  });

  it('can lose a share of their packets', async () => {
    await hosts.lose(hosts.linksOf([h3]), 50);
    const arrived = await countDelivered(h3, h1, 100);
    await hosts.heal();
    expect(arrived).toBeGreaterThan(20);
    expect(arrived).toBeLessThan(80);
  });

  it('lose their processes and unsynced writes in a crash', async () => {
    writeFileSync(h3.pathOf('/var/lib/note'), 'before', { flush: true });
    const read = async (): Promise<string[]> =>
      (
        await h3.run('cat', ['/proc/sys/kernel/random/boot_id', '/etc/machine-id', '/var/lib/note'])
      ).stdout.split('\n');
    const [boot, machine] = await read();
    await h3.run('touch', ['/run/here']);
    for (const host of [h2, h3]) await host.run('sh', ['-c', 'echo unsynced >>/var/lib/note']);
    await h3.crash();
    expect(readFileSync(h2.pathOf('/var/lib/note'), 'utf8')).toContain('unsynced');
    expect(await must(receivers.get(h3)).exited).not.toBe(0);
    await h3.boot();
    await listen(h3);
    expect(await countDelivered(h3, h1)).toBe(1);
    const [nextBoot, sameMachine, note] = await read();
    expect(nextBoot).not.toBe(boot);
    expect([sameMachine, note]).toEqual([machine, 'before']);
    expect((await h3.run('ls', ['/run'])).stdout).toBe('');
  });

  it("do not cut the power of a file system that is not the host's own disk", async () => {
    const [, rack, directory] = must(/^\/proc\/(\d+)\/root(.*)\/h1\/lib$/.exec(h1.pathOf('/var/lib')));
    const [own, other] = ['own', 'other'].map((name) => new HostDisk(`${directory}/${name}`, Number(rack)));
    for (const disk of [own, other]) await disk.create(16);
    execFileSync('nsenter', ['-t', rack, '-m', 'mount', '--bind', other.mountPoint, own.mountPoint]);
    expect(() => own.cutPower()).toThrow(`it is not a mount of ${own.mountPoint}.img`);
    writeFileSync(`${other.path}/note`, 'still writable', { flush: true });
  });

  it('can have a full disk', async () => {
    const write = () => h2.run('sh', ['-c', 'head -c 4096 /dev/zero >/var/lib/block']);
    await h2.setDiskFull(true);
    expect((await write()).stderr).toContain('No space left');
    await h2.setDiskFull(false);
    expect(await write()).toMatchObject({ code: 0 });
  });

  it('have forwarded ports that network faults do not affect', async () => {
    const port = await h1.forwardPort(7000);
    await hosts.partition(h1);
    const response = await new Promise((resolve) => {
      connect(port, '127.0.0.1').on('data', (data) => resolve(data.toString()));
    });
    await hosts.heal();
    expect(response).toBe('hello');
  });

  it('can be closed while they boot again', async () => {
    await h3.crash();
    await Promise.all([h3.boot(), h3.close()]);
    expect(h3.isUp).toBe(false);
  });
});
