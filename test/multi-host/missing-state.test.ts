/** Hosts with systemd boot without their disks. Each disk is a bind mount, which a reboot removes. */
import { expect, it, vi } from 'vitest';

import { admitHostImage, HostedCluster } from '../../sim/test-hosts/hosted-cluster.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { events, persistentVolumeClaims, persistentVolumes, pods } from '../../src/client/resources.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';

const virtualIp = '10.77.0.100';
const namespace = 'default';
const program = `${process.execPath} ${drydock}`;
const [data, volumes] = ['/var/lib/drydock', '/var/lib/drydock/volumes'];
const eventually = (check) => vi.waitFor(check, { timeout: 120_000, interval: 500 });

async function succeed(host, script) {
  const { code, stdout, stderr } = await host.run('sh', ['-ec', script]);
  expect(code, stderr).toBe(0);
  return stdout;
}

const mountDisk = (host, path) =>
  succeed(host, `mkdir -p /var/lib/disk ${path}; mount --bind /var/lib/disk ${path}`);

/** Creates a claim, and a pod that adds a row to it at each start. */
async function createDatabase(client, name, nodeName) {
  const metadata = { name, namespace };
  const request = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
  const command = ['sh', '-c', 'echo row >>/mnt/table; sync /mnt/table /mnt; exec sleep 600'];
  const spec = {
    nodeName,
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
    containers: [
      { name: 'main', image: 'host', command, volumeMounts: [{ name: 'data', mountPath: '/mnt' }] },
    ],
  };
  const apply = (resource, object) =>
    eventually(() =>
      client.resource(resource).patch(name, object, { type: 'apply', fieldManager: 'test', namespace }),
    );
  await apply(persistentVolumeClaims, {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata,
    spec: request,
  });
  await apply(pods, { apiVersion: 'v1', kind: 'Pod', metadata, spec });
}

it(
  'replaces no data while disks are missing, and recovers when they return',
  { ...requires('systemd-hosts'), timeout: 600_000 },
  async () => {
    await using hosts = await TestHosts.create(4, { init: 'systemd' });
    const [first, second, third, agent] = hosts.all;
    const cluster = new HostedCluster({ drydock: [process.execPath, drydock], first });
    await mountDisk(first, data);
    await mountDisk(agent, volumes);
    const overlapping = await cluster.run(first, 'server', '--cluster-cidr', '10.77.0.0/16', '--systemd');
    expect(overlapping.stderr).toContain("overlaps the host's network 10.77.0.0/24 on eth0");
    await succeed(first, `${program} server --virtual-ip ${virtualIp} --systemd --now`);
    const token = (await succeed(first, `cat ${data}/server/server-token`)).trim();
    const joinFlags = `https://${first.address}:6443 --token ${token} --systemd --now`;
    for (const host of [second, third]) await succeed(host, `${program} server --join ${joinFlags}`);
    await succeed(agent, `ip route add 10.244.7.0/24 via ${third.address}`);
    const routed = await agent.run('sh', ['-c', `${program} agent --server ${joinFlags}`]);
    expect(routed.stderr).toContain("overlaps the host's route 10.244.7.0/24");
    await succeed(agent, `ip route delete 10.244.7.0/24; ${program} agent --server ${joinFlags}`);

    // The files of the first host's disk are not visible from outside at their usual path.
    const survivors = new HostedCluster({ drydock: [], first: second });
    const clientOf = async (address) =>
      survivors.clientAt([{ host: '127.0.0.1', port: await third.forwardPort(6443, address) }], 5000);
    const client = await clientOf(virtualIp);
    const expectRows = (count) =>
      eventually(async () =>
        expect(await succeed(agent, 'cat /var/lib/disk/*/table')).toBe('row\n'.repeat(count)),
      );
    await admitHostImage(client);
    await createDatabase(client, 'old', agent.name);
    await expectRows(1);
    await eventually(async () => {
      const [{ metadata }] = (await client.resource(persistentVolumes).list()).items;
      expect(metadata.annotations['drydock.dev/used']).toBe('true');
    });

    for (const host of [first, agent]) {
      await host.crash({ silently: true });
      await host.boot();
    }
    await eventually(() =>
      succeed(first, `journalctl -t drydock | grep 'data is missing from ${data}/server'`),
    );
    await createDatabase(client, 'new', agent.name);
    await eventually(async () => {
      const { items } = await client.resource(events).list({ namespace });
      const failures = items.filter(({ reason }) => reason === 'FailedMount');
      const text = failures
        .map(({ involvedObject, message }) => `${involvedObject.name}: ${message}`)
        .join('\n');
      expect(text).toMatch(/^old: .* is missing: the directory does not exist/m);
      expect(text).toMatch(/^new: .* no disk is mounted on \/var\/lib\/drydock\/volumes/m);
    });
    expect(await succeed(first, 'ip address')).not.toContain(virtualIp);
    expect(await succeed(first, `ls -A ${data}`)).toBe('');
    expect(await succeed(agent, `ls -A ${volumes}`)).toBe('');

    await mountDisk(first, data);
    await mountDisk(agent, volumes);
    await expectRows(3);
    const returned = await clientOf(first.address);
    await eventually(() => returned.resource(pods).get('new', namespace));
    expect(await succeed(agent, 'journalctl -t drydock')).not.toContain('overlaps');
  },
);
