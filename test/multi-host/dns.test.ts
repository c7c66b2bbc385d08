import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { configMaps, events, networkPolicies, nodes, pods } from '../../src/client/resources.ts';
import { writeQuery } from '../../src/dns/dns-message.ts';
import { requires } from '../requirements.ts';
import { TestCluster } from './test-cluster.ts';

const timeout = 240_000;
const namespace = 'default';
const until = (read) => expect.poll(read, { timeout: 60_000, interval: 200 });
const shell = async (host, script) => {
  const { code, stdout, stderr } = await host.run('sh', ['-ec', script]);
  expect(code, stderr).toBe(0);
  return stdout.trim();
};

/** Responds to every name with a wrong address. */
const dnsmasq = 'dnsmasq --conf-file=/dev/null --no-resolv --pid-file= --address=/#/192.0.2.66';
const firewall = `nft -f - <<END
table inet host {
  chain input {
    type filter hook input priority 0; policy drop
    iif lo accept; ct state established,related accept; tcp dport { 6443, 2380, 10250 } accept; udp dport 8472 accept
  }
  chain forward {
    type filter hook forward priority 0; policy drop
    ct state invalid drop; ip saddr 10.244.0.0/16 accept; ip daddr 10.244.0.0/16 accept
  }
}
END
echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter`;

/** Prints the results of a UDP and a TCP query. Like nginx, it always uses the same UDP port. */
const lookupProgram = `
const [server, millis] = process.argv.slice(1);
const query = Buffer.from([${writeQuery(7, 'kubernetes.default.svc.cluster.local', 1).join()}]);
const resultOf = (socket, event) => new Promise((resolve) => {
  socket.on(event, (bytes) => resolve(bytes.subarray(-4).join('.'))).on('error', ({ code }) => resolve(code));
  setTimeout(resolve, millis, 'timeout');
});
const udp = dgram.createSocket('udp4').bind(5300, () => udp.connect(53, server, () => {
  udp.send(query, () => console.error('sent'));
  setInterval(() => udp.send(query), 1000);
}));
const tcp = net.connect(53, server, () => tcp.write(Buffer.from([0, query.length, ...query])));
Promise.all([resultOf(udp, 'message'), resultOf(tcp, 'data')]).then((results) => {
  console.log(...results);
  process.exit();
});`;
const resolved = '10.96.0.1 10.96.0.1';

describe(
  'cluster DNS beside dnsmasq and a firewall',
  { ...requires('test-hosts', 'dnsmasq'), timeout },
  () => {
    let hosts, h1, h2, h3, cluster, client, inPod, nameserver;

    const lookupArgs = (millis, server = nameserver) => [
      process.execPath,
      '-e',
      lookupProgram,
      server,
      `${millis}`,
    ];
    const lookup = async () => (await h1.run('nsenter', [inPod, ...lookupArgs(10_000)])).stdout.trim();
    const lookupOn = async (host, ...args) => (await host.run('env', lookupArgs(...args))).stdout.trim();
    const inDns = (host, command) => shell(host, `nsenter --net=/run/netns/drydock0-dns ${command}`);
    const condition = async () =>
      (await client.resource(nodes).get(h1.name)).status.conditions.find(
        ({ type }) => type === 'ClusterDNSUnavailable',
      );

    beforeAll(async () => {
      hosts = await TestHosts.create(3, { behindRouter: ['h3'] });
      [h1, h2, h3] = hosts.all;
      for (const host of hosts.all) await shell(host, firewall);
      await shell(h1, dnsmasq);
      cluster = new TestCluster(h1);
      await cluster.startServer(h1, ['--agent']);
      client = cluster.client(h1).withTimeout(20_000);
    }, timeout);

    afterAll(() => hosts?.close());

    it('serves an isolated pod and the host, but no host outside the cluster', async () => {
      const isolation = { podSelector: {}, policyTypes: ['Ingress', 'Egress'] };
      await client
        .resource(networkPolicies)
        .create({ metadata: { name: 'deny' }, spec: isolation }, namespace);
      const spec = {
        containers: [
          {
            name: 'main',
            image: 'host',
            command: ['sleep', '3600'],
            ports: [{ containerPort: 53, hostPort: 53, protocol: 'UDP' }],
          },
        ],
      };
      await until(() =>
        client.resource(pods).create({ metadata: { name: 'client' }, spec }, namespace),
      ).toBeDefined();
      const readPod = () => client.resource(pods).get('client', namespace);
      await until(readPod).toMatchObject({ status: { phase: 'Running' } });
      const { metadata, status } = await readPod();
      inPod = `--net=/run/netns/drydock0-${metadata.uid}`;
      nameserver = status.podIP.replace(/\d+$/, '1');
      await until(() => shell(h1, 'nft list map ip network-policy egress-pods')).toContain(status.podIP);
      expect(await lookup()).toBe(resolved);
      expect(await lookupOn(h1, 10_000)).toBe(resolved);
      await shell(h2, `ip route add ${nameserver} via ${h1.address}`);
      expect(await lookupOn(h2, 500)).toBe('timeout timeout');
      await shell(h2, `ip route delete ${nameserver}`);
    });

    it('follows the ConfigMap with own names and forwarding', async () => {
      // The pod's host port takes the queries to port 53 of the node's address.
      await shell(h1, `${dnsmasq} --port 5353`);
      const data = { hosts: '192.0.2.7 nas.test', forward: `corp.test ${h1.address}:5353` };
      await client.resource(configMaps).create({ metadata: { name: 'drydock-dns' }, data }, 'kube-system');
      const resolve = (name) =>
        shell(
          h1,
          `nsenter ${inPod} ${process.execPath} -e "dns.setServers(['${nameserver}']); dns.resolve4('${name}', console.log)"`,
        );
      await until(() => resolve('nas.test')).toContain('192.0.2.7');
      expect(await resolve('a.corp.test')).toContain('192.0.2.66');
    });

    it('delays lookups while the only node restarts', async () => {
      await cluster.processOf(h1).stop();
      let output = '';
      const waiting = h1.start('nsenter', [inPod, ...lookupArgs(timeout)], (text) => (output += text));
      await waiting.waitForOutput('sent');
      await cluster.startServer(h1);
      await until(() => output).toBe(`sent\n${resolved}\n`);
    });

    it('reports a failure, and recovers from it and from a flushed ruleset', async () => {
      await shell(h1, 'nft insert rule inet host forward udp dport 53 drop');
      await Promise.all([h2, h3].map((host) => cluster.startAgent(host)));
      await until(condition).toMatchObject({ status: 'True', message: expect.stringContaining('firewall') });
      await until(async () => (await client.resource(events).list()).items).toContainEqual(
        expect.objectContaining({ type: 'Warning', reason: 'ClusterDNSUnavailable' }),
      );
      await shell(h1, `nft flush ruleset; ${firewall}`);
      await until(condition).toMatchObject({ status: 'False' });
      await until(() => shell(h1, 'nft list table ip network-policy')).toContain('forward-reply-egress');
      await until(lookup).toBe(resolved);
    });

    it('fails over when the agent is killed, also if either other node is down', async () => {
      await shell(h2, dnsmasq);
      await shell(h3, `${dnsmasq} --bind-dynamic`);
      // The rule that answers the probes of other nodes sets no fixed address.
      await until(async () => (await inDns(h1, 'nft list ruleset')).match(/daddr set \d/g)).toHaveLength(2);
      const [, agent] = /pid=(\d+)/.exec(await inDns(h1, 'ss -Hlntp'));
      // The server would restart its agent.
      await shell(h1, `kill -KILL $(ps -o ppid= ${agent}) ${agent}`);
      await until(() => inDns(h1, 'ss -Hlntu')).toBe('');
      expect(await lookup()).toBe(resolved);
      expect(await lookupOn(h1, 10_000)).toBe(resolved);
      await shell(h3, 'nft insert rule inet host input drop');
      expect(await lookup()).toBe(resolved);
      await shell(h3, `nft delete table inet host; ${firewall}`);
      await cluster.processOf(h2).stop();
      expect(await lookup()).toBe(resolved);
    });

    it('keeps using another node while the agent starts without an API server', async () => {
      await cluster.startAgent(h2, false);
      await until(() => inDns(h2, 'ss -Hlnt')).toContain(':53');
      const [gateway] = /10\.244\.\d+\.1/.exec(await shell(h2, 'ip address show drydock0'));
      expect(await lookupOn(h2, 10_000, gateway)).toBe(resolved);
    });
  },
);
