import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { nodes, pods, serviceAccounts, services } from '../../src/client/resources.ts';
import { Containerd } from '../kubelet/runtime/containerd.ts';
import { requires } from '../requirements.ts';
import { TestCluster } from './test-cluster.ts';

const timeout = 300_000;
const until = (check) => vi.waitFor(check, { timeout: 120_000, interval: 300 });
const image = 'drydock.test/shell:1';
const namespace = 'kube-system';

const admissionFile = (level) => `kind: AdmissionConfiguration
plugins:
  - name: PodSecurity
    configuration:
      kind: PodSecurityConfiguration
      defaults: { enforce: ${level} }
      exemptions: { namespaces: [${namespace}] }`;

/** Gives each pod a routed veth pair, with an address outside the node's pod CIDR. Pods must start one at a time. */
const cniPlugin = `#!/bin/sh -e
config=$(cat)
[ "$CNI_COMMAND" = ADD ] || exit 0
inside() { nsenter --net="$CNI_NETNS" ip "$@"; }
if [ "$CNI_IFNAME" = lo ]; then inside link set lo up; echo '{"cniVersion":"0.3.1"}'; exit; fi
echo >>"$0.count"; n=$(wc -l <"$0.count")
echo 1 >/proc/sys/net/ipv4/ip_forward
ip link add own$n type veth peer name eth0 netns "$CNI_NETNS"
ip address add 10.244.200.254 peer 10.244.200.$n dev own$n; ip link set own$n up
inside address add 10.244.200.$n peer 10.244.200.254 dev eth0; inside link set eth0 up
inside route add default via 10.244.200.254
echo '{"cniVersion":"0.3.1","interfaces":[{"name":"eth0"}],"ips":[{"version":"4","interface":0,"address":"10.244.200.'$n'/32"}]}'
`;

/** Responds to every query, which must have no EDNS record, with the address 192.0.2.7. */
const resolverProgram = `const socket = require('node:dgram').createSocket('udp4', (query, { port, address }) => {
  query.write('818000010001', 2, 'hex');
  socket.send([query, Buffer.from('c00c00010001000000050004c0000207', 'hex')], port, address);
}).bind(53, process.argv[1], () => console.log('listening'));`;

describe('the settings of a whole cluster', { ...requires('test-hosts', 'containerd'), timeout }, () => {
  let hosts, h1, h2, cluster, containerd, client;

  const write = (host, name, text) => writeFileSync(host.pathOf(`/var/lib/${name}`), text);
  const connect = async (host) =>
    cluster.clientAt([{ host: '127.0.0.1', port: await host.forwardPort(6443) }], 60_000);
  const succeed = async (host, ...args) =>
    expect(await cluster.run(host, ...args)).toMatchObject({ code: 0 });
  const networkOf = async (host) => (await host.run('sh', ['-c', 'ip -o address; nft list tables'])).stdout;
  const storedOn = (host) =>
    JSON.parse(readFileSync(host.pathOf('/var/lib/drydock/server/server.json'), 'utf8'));
  const podOf = (name, script, { image: chosen = image, ...spec } = {}) => ({
    metadata: { name, labels: { name } },
    spec: {
      restartPolicy: 'Never',
      containers: [{ name, image: chosen, command: ['sh', '-c', script] }],
      ...spec,
    },
  });
  async function startPod(pod, phase) {
    await until(() => client.resource(serviceAccounts).get('default', namespace));
    await client.resource(pods).create(pod, namespace);
    return until(async () => {
      const { status } = await client.resource(pods).get(pod.metadata.name, namespace);
      expect(status.phase, JSON.stringify(status)).toBe(phase);
      return status;
    });
  }
  async function outputOf(name, script, spec) {
    const status = await startPod(podOf(name, `exec >/dev/termination-log; ${script}`, spec), 'Succeeded');
    return status.containerStatuses[0].state.terminated.message;
  }
  async function expectEnforced(host, level) {
    const resource = (await connect(host)).resource(pods);
    await until(() =>
      expect(resource.create(podOf('p', 'true', { hostPID: true }), 'kube-public')).rejects.toThrow(
        `violates PodSecurity "${level}:latest"`,
      ),
    );
  }

  beforeAll(async () => {
    hosts = await TestHosts.create(2);
    [h1, h2] = hosts.all;
    cluster = new TestCluster(h1);
    write(h1, 'admission.yaml', admissionFile('baseline'));
    write(h2, 'admission.yaml', admissionFile('restricted'));
    write(h2, 'resolv.conf', `nameserver ${h1.address}\nsearch office.test\n`);
    write(
      h1,
      'config.yaml',
      'cluster-domain: corp.test\nflannel-backend: none\nkube-apiserver-arg: admission-control-config-file=admission.yaml',
    );
    await h1.start(process.execPath, ['-e', resolverProgram, h1.address]).waitForOutput('listening', timeout);
    await cluster.startServer(h1, ['--config', '/var/lib/config.yaml']);
    client = await connect(h1);
    // The host itself reaches a ClusterIP only if some route covers it.
    await h2.run('ip', ['route', 'replace', 'default', 'via', h1.address]);
    containerd = await Containerd.start(h2);
    await containerd.importShell(image);
  }, timeout);

  afterAll(async () => {
    await hosts?.close();
    await containerd?.stop();
  }, timeout);

  it.each([
    ['agent', 'use --runtime containerd'],
    ['server --cluster-domain other.test', 'has set it to corp.test'],
    ['server --admission-control-config-file /var/lib/admission.yaml', "differs from that server's"],
  ])('keep `%s` from joining', async (line, message) => {
    const flags = ['--server', h1.address, '--token', cluster.token('server')];
    expect((await cluster.run(h2, ...line.split(' '), ...flags)).stderr).toContain(message);
    expect(existsSync(h2.pathOf(`/var/lib/drydock/${line.split(' ')[0]}/pki`))).toBe(false);
  });

  it("reach a joining host, whose pods use the operator's CNI plugin and resolver", async () => {
    const runtime = ['--runtime', 'containerd', '--container-runtime-endpoint', containerd.socket];
    await cluster.startServer(h2, ['--agent', ...runtime, '--resolv-conf', '/var/lib/resolv.conf']);
    await expectEnforced(h2, 'baseline');
    await until(async () =>
      expect(JSON.stringify((await client.resource(nodes).get(h2.name)).status)).toContain(
        'install a CNI plugin',
      ),
    );
    // The installer of a CNI plugin runs like this.
    const installer = { hostNetwork: true, tolerations: [{ operator: 'Exists' }] };
    expect(await outputOf('installer', 'busybox cat /etc/resolv.conf', installer)).toBe(
      `search office.test\nnameserver ${h1.address}\n`,
    );
    const directory = join(containerd.directory, 'cni');
    for (const name of ['own', 'loopback']) writeFileSync(join(directory, name), cniPlugin, { mode: 0o755 });
    writeFileSync(join(directory, 'own.conf'), '{"cniVersion":"0.3.1","name":"own","type":"own"}');

    const web = podOf('web', 'echo ahoy >/index.html; exec busybox httpd -f -h /');
    expect((await startPod(web, 'Running')).podIP).toMatch(/^10\.244\.200\./);
    await client
      .resource(services)
      .create(
        { metadata: { name: 'web' }, spec: { selector: { name: 'web' }, ports: [{ port: 80 }] } },
        namespace,
      );
    const visit = `until busybox timeout 5 busybox wget -qO- http://web; do sleep 1; done
      until busybox nslookup -type=a outside.test.; do sleep 1; done; busybox cat /etc/resolv.conf`;
    const expected =
      /^ahoy\n.*192\.0\.2\.7.* svc\.corp\.test corp\.test office\.test\nnameserver 10\.96\.0\.10\n/s;
    expect(await outputOf('visitor', visit)).toMatch(expected);
    expect(
      await outputOf('on-host', visit, { hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' }),
    ).toMatch(expected);
    expect(await networkOf(h2)).not.toContain('drydock0');
  });

  it('survive a restore on an empty host, and only the admission configuration can change', async () => {
    const { network, admission } = storedOn(h1);
    await succeed(h2, 'snapshot', 'save', '/var/lib/snapshot');
    for (const host of [h2, h1]) await cluster.processOf(host).stop();
    await succeed(h2, 'uninstall', '--yes', '--force', '--container-runtime-endpoint', containerd.socket);
    expect(await networkOf(h2)).not.toMatch(/10\.96\.0\.10|kube-proxy|drydock-dns/);
    await succeed(
      h2,
      'snapshot',
      'restore',
      '/var/lib/snapshot',
      '--replace',
      '--token',
      cluster.token('server'),
    );
    expect(storedOn(h2)).toMatchObject({ network, admission });
    await expect(cluster.startServer(h2, ['--flannel-backend', 'vxlan'])).rejects.toThrow(
      'was created with --flannel-backend none',
    );
    await cluster.startServer(h2, ['--admission-control-config-file', '/var/lib/admission.yaml']);
    await expectEnforced(h2, 'restricted');
    await cluster.processOf(h2).stop();
  });

  it('turn off the service proxy and NetworkPolicies, while DNS works at the chosen address', async () => {
    await succeed(h1, 'uninstall', '--yes', '--force');
    cluster = new TestCluster(h1);
    const flags = '--agent --disable-kube-proxy --disable-network-policy --cluster-dns 10.96.0.53';
    await cluster.startServer(h1, flags.split(' '));
    client = await connect(h1);
    const script = 'until getent hosts kubernetes.default; do sleep 1; done; cat /etc/resolv.conf';
    expect(await outputOf('lookup', script, { image: 'host' })).toMatch(
      /^10\.96\.0\.1 .*nameserver 10\.96\.0\.53\n/s,
    );
    expect((await networkOf(h1)).match(/(?<=^table ).*/gm)).toEqual(['ip drydock0', 'ip drydock-dns']);
  });
});
