import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { configMaps, nodes, persistentVolumeClaims, pods } from '../../src/client/resources.ts';
import { requires } from '../requirements.ts';
import { TestCluster } from './test-cluster.ts';

const timeout = 240_000;
const data = '/var/lib/drydock';
const manifests = `${data}/server/manifests`;
const resolvConf = '/var/lib/resolv.conf';
const apiServices = {
  group: 'apiregistration.k8s.io',
  version: 'v1',
  resource: 'apiservices',
  kind: 'APIService',
  namespaced: false,
};
const leftover = 'v1.leftover.example.com';

const until = (read) => expect.poll(read, { timeout: 90_000, interval: 500 });

async function shell(host, script) {
  const { code, stderr } = await host.run('sh', ['-ec', script]);
  expect(code, stderr).toBe(0);
}

describe('status and check --cluster', { ...requires('test-hosts', 'dnsmasq'), timeout }, () => {
  let hosts, h1, h2, h3, cluster, client;

  async function output(host, ...args) {
    const { code, stdout, stderr } = await cluster.run(host, ...args);
    return `${stdout}${stderr}exit code ${code}`;
  }
  const status = (host) => output(host, 'status');
  const check = () => output(h1, 'check', '--cluster', '--timeout', '30');
  /** What the console shows. Polling this is much cheaper than polling a command. */
  const published = async () =>
    (await client.read('/debug/errors/cluster'))
      .flatMap(({ errors, notAsked }) => notAsked ?? errors.map(({ object, cause }) => `${object}: ${cause}`))
      // A busy machine has slow fsyncs of its own.
      .filter((line) => !line.includes('slow disk'))
      .join('\n');
  const readiness = async () =>
    (await client.resource(nodes).get('h1')).status.conditions.find(({ type }) => type === 'Ready').status;
  const phaseOf = async (name) => (await client.resource(pods).get(name, 'default')).status.phase;

  function createWriter(name) {
    const volumeMounts = [{ name: 'data', mountPath: '/mnt' }];
    const spec = {
      restartPolicy: 'Never',
      containers: [{ name, image: 'host', command: ['touch', '/mnt/table'], volumeMounts }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
    };
    return client.resource(pods).create({ metadata: { name }, spec }, 'default');
  }

  beforeAll(async () => {
    hosts = await TestHosts.create(3);
    [h1, h2, h3] = hosts.all;
    // Only h2 runs a resolver.
    await shell(h2, 'dnsmasq --conf-file=/dev/null --no-resolv --pid-file= --address=/#/192.0.2.66');
    await shell(h1, `echo nameserver ${h3.address} >${resolvConf}`);
    cluster = new TestCluster(h1);
    await cluster.startServer(h1, ['--agent', '--resolv-conf', resolvConf]);
    await cluster.startServer(h2);
    client = cluster.client(h1).withTimeout(20_000);
  }, timeout);

  afterAll(() => hosts?.close());

  it("name a pod range that contains the hosts' network", async () => {
    const range = h3.address.replace(/\d+\.\d+$/, '0.0/16');
    expect((await cluster.run(h3, 'server', '--cluster-cidr', range)).code).not.toBe(0);
    expect(await status(h3)).toMatch(/the server exited .*overlaps/);
  });

  it('report no failed start after a successful one, or beside it', async () => {
    await cluster.startServer(h3);
    expect((await cluster.run(h3, 'server')).code).toBe(1);
    const text = await status(h3);
    expect(text).not.toContain('exited');
    expect(text).toContain('exit code 0');
  });

  it('name a leftover APIService, a failing manifest and a dead resolver', async () => {
    await shell(
      h2,
      `mkdir ${manifests}/team
      echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: absent}}' >${manifests}/team/a.yaml`,
    );
    const spec = {
      group: 'leftover.example.com',
      version: 'v1',
      groupPriorityMinimum: 100,
      versionPriority: 100,
      service: { name: 'gone', namespace: 'default' },
    };
    await client.resource(apiServices).create({ metadata: { name: leftover }, spec });
    await until(readiness).toBe('True');
    const checked = await check();
    expect(checked).toMatch(/cleanup: not removed yet.*leftover\.example\.com/);
    expect(checked).toContain(`the node itself cannot resolve example.com with ${h3.address}`);
    const text = await status(h1);
    expect(text).toMatch(/APIService v1\.leftover\.example\.com: .*gone.* is not present/);
    expect(text).toMatch(/manifests \(h2\): .*team\/a\.yaml: ConfigMap a: .*"absent" not found/);
    await client.resource(apiServices).delete(leftover);
    await shell(h2, `touch ${manifests}/team/a.yaml.skip`);
  });

  it("show that pods follow a change of the host's resolver", async () => {
    await shell(h1, `echo nameserver ${h2.address} >${resolvConf}`);
    await until(published).toBe('');
    expect(await check()).toMatch(/pods resolve example\.com on h1.*exit code 0/s);
  });

  it('name the missing directory of a volume', async () => {
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
    await client.resource(persistentVolumeClaims).create({ metadata: { name: 'data' }, spec }, 'default');
    await createWriter('first');
    await until(() => phaseOf('first')).toBe('Succeeded');
    await shell(h1, `mv ${data}/volumes /var/lib/unmounted`);
    await createWriter('second');
    await until(published).toContain('default/second');
    expect(await status(h1)).toMatch(/pod volumes \(h1\): default\/second: .*\/var\/lib\/drydock\/volumes/);
    await shell(h1, `mv -T /var/lib/unmounted ${data}/volumes`);
    await until(() => phaseOf('second')).toBe('Succeeded');
  });

  it("name an agent's read-only disk and a server's hung disk, and then nothing", async () => {
    await shell(h1, `mount --bind --read-only ${data}/agent ${data}/agent`);
    onTestFinished(() => h3.run('fsfreeze', ['--unfreeze', '/var/lib']));
    await shell(h3, 'findmnt -no SOURCE /var/lib | grep -q ^/dev/loop; fsfreeze --freeze /var/lib');
    await until(readiness).toBe('False');
    await until(published).toContain('the disk hangs');
    const text = await status(h1);
    expect(text).toMatch(/disk \(h1\): \/var\/lib\/drydock\/agent: .*read-only file system/);
    expect(text).toContain(`disk (h3): ${data}/server: the disk hangs`);
    expect(await status(h3)).toContain('the disk hangs');
    await shell(h3, 'fsfreeze --unfreeze /var/lib');
    await shell(h1, `umount --lazy ${data}/agent`);
    await until(readiness).toBe('True');
    await until(published).toBe('');
  });

  it('name the rolled-back data of a server, and that it stays a member', async () => {
    await cluster.processOf(h3).stop();
    await shell(h3, `cp -a ${data}/server/etcd /var/lib/earlier`);
    await cluster.startServer(h3);
    await cluster
      .client(h3)
      .withTimeout(20_000)
      .resource(configMaps)
      .create({ metadata: { name: 'later' } }, 'default');
    await cluster.processOf(h3).stop();
    await shell(h3, `rm -r ${data}/server/etcd; mv /var/lib/earlier ${data}/server/etcd`);
    expect((await cluster.run(h3, 'server')).code).toBe(1);
    expect(await status(h3)).toMatch(
      /FAILED +startup \(h3\): the server exited .*its log ends at.*exit code 1/s,
    );
    expect(await status(h1)).toMatch(/still a store member.*drydock server remove h3.*exit code 0/s);
  });

  it("name the first server's missing data directory, without creating it", async () => {
    await cluster.processOf(h1).stop();
    await shell(h1, `mv ${data} /var/lib/unmounted`);
    expect((await cluster.run(h1, 'server')).code).toBe(2);
    expect(await status(h1)).toMatch(
      /the server exited .*missing from \/var\/lib\/drydock\/server.*exit code 1/s,
    );
    await shell(h1, `test ! -e ${data}/server`);
  });
});
