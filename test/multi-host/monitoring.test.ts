import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parse, stringify } from 'yaml';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { pods } from '../../src/client/resources.ts';
import { requires } from '../requirements.ts';
import { findCachedTool, findTool } from '../tools.ts';
import { TestCluster } from './test-cluster.ts';

const directory = '/var/lib/monitoring';
const patiently = { timeout: 90_000, interval: 200 };
/** These depend on the speed of the machine, so they may be pending while other tests load it. */
const latencyAlerts = /Slow$/;

const workload = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Mi } } }
---
apiVersion: v1
kind: Pod
metadata: { name: talker }
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{ name: data, persistentVolumeClaim: { claimName: data } }]
  containers:
    - name: main
      image: host
      command: [sh, -c, 'echo ahoy; exec sleep 600']
      resources: { limits: { cpu: 500m } }
      readinessProbe: { exec: { command: ['true'] } }
      volumeMounts: [{ name: data, mountPath: /mnt }]
`;

/** Follows docs/guides/monitoring.md. Prometheus runs on the host of the first server, which is also the node. */
describe(
  'a cluster that Prometheus monitors',
  { ...requires('test-hosts', 'prometheus', 'kubectl'), timeout: 180_000 },
  () => {
    let hosts;
    let h1, h2, h3;
    let cluster;
    let port;
    let rules;

    const kubectl = (args, input) =>
      h1.run(findTool('kubectl'), ['--kubeconfig=/var/lib/drydock/server/kubeconfig', ...args], { input });
    const asScraper = (server, ...args) =>
      h1.run(findTool('kubectl'), [
        `--server=https://${server}`,
        `--certificate-authority=${directory}/${server.endsWith(':6443') ? 'ca' : 'kubelet-ca'}.crt`,
        `--client-certificate=${directory}/client.crt`,
        `--client-key=${directory}/client.key`,
        ...args,
      ]);
    const api = async (path) => (await (await fetch(`http://127.0.0.1:${port}/api/v1/${path}`)).json()).data;
    const query = async (text) => (await api(`query?query=${encodeURIComponent(text)}`)).result;
    const valueOf = async (text) => Number((await query(text))[0]?.value[1]);
    const alerts = async (state) =>
      (await api('alerts')).alerts
        .filter((alert) => alert.state === state)
        .map(({ labels }) => `${labels.alertname} ${labels.instance ?? labels.name ?? ''}`.trim())
        .toSorted();
    const untilFiring = (...expected) =>
      vi.waitFor(async () => expect(await alerts('firing')).toEqual(expected), patiently);

    beforeAll(async () => {
      hosts = await TestHosts.create(3);
      [h1, h2, h3] = hosts.all;
      cluster = new TestCluster(h1);
      await cluster.startServer(h1);
      await Promise.all([
        cluster.startServer(h2).then(() => cluster.startServer(h3)),
        cluster.startAgent(h1),
      ]);
      await vi.waitFor(
        async () => expect(await kubectl(['apply', '-f-'], workload)).toMatchObject({ code: 0 }),
        patiently,
      );
    }, 180_000);

    afterAll(() => hosts.close());

    it('is scraped completely with the exported files', async () => {
      await vi.waitFor(async () => {
        expect((await cluster.run(h1, 'monitoring', 'export', directory)).stdout).toContain(
          `${h3.address}:6443`,
        );
      }, patiently);
      // Only the intervals are shortened, and the waits of the alerts that take a minute.
      const edit = (name, change) => {
        const path = h1.pathOf(`${directory}/${name}`);
        const content = parse(readFileSync(path, 'utf8'));
        change(content);
        writeFileSync(path, stringify(content));
        return content;
      };
      edit('prometheus.yml', ({ global }) =>
        Object.assign(global, { scrape_interval: '2s', evaluation_interval: '500ms' }),
      );
      rules = edit('alerts.yml', ({ groups }) => {
        for (const rule of groups.flatMap((group) => group.rules)) if (rule.for === '1m') delete rule.for;
      }).groups.flatMap((group) => group.rules);
      h1.start(findCachedTool('prometheus'), [
        `--config.file=${directory}/prometheus.yml`,
        '--storage.tsdb.path=/var/lib/prometheus',
      ]);
      port = await h1.forwardPort(9090);
      await vi.waitFor(async () => {
        const { activeTargets } = await api('targets');
        const targets = activeTargets.map(
          ({ scrapePool, health, lastError }) => `${scrapePool} ${health}${lastError}`,
        );
        const serverJobs = ['apiserver', 'etcd', 'kube-controller-manager', 'kube-scheduler'];
        const jobs = [
          ...serverJobs,
          ...serverJobs,
          ...serverJobs,
          'kube-proxy',
          'kubelet',
          'kubelet-cadvisor',
          'kubelet-probes',
        ];
        expect(targets.toSorted()).toEqual(jobs.map((job) => `${job} up`).toSorted());
      }, patiently);
    });

    it('reports what happened, and raises no alert', async () => {
      const expected = {
        'sum(etcd_server_is_leader)': 1,
        'sum(etcd_network_active_peers)': 6,
        'count(etcd_disk_wal_fsync_duration_seconds_sum > 0)': 3,
        'count(etcd_disk_backend_commit_duration_seconds_sum > 0)': 3,
        'count(etcd_network_peer_round_trip_time_seconds_sum > 0)': 6,
        'sum(grpc_server_handled_total{grpc_method="Txn", grpc_code="OK"}) > bool 100': 1,
        'sum(leader_election_master_status)': 2,
        'sum(apiserver_request_total{resource="pods", subresource="binding", code="201"})': 1,
        'sum(scheduler_pod_scheduling_attempts_count)': 1,
        'sum(node_collector_zone_size)': 1,
        'sum(workqueue_adds_total{name="serviceaccount"}) > bool 0': 1,
        'count(count by (job) (rest_client_requests_total))': 5,
        'kubelet_pod_start_duration_seconds_count{node="h1"}': 1,
        'kubelet_runtime_operations_total{operation_type="start_container"}': 1,
        'count(kubelet_volume_stats_capacity_bytes{persistentvolumeclaim="data"} > 0)': 1,
        'count(container_memory_rss{job="kubelet", metrics_path="/metrics/cadvisor", pod="talker"} > 0)': 1,
        'count(container_cpu_cfs_periods_total{pod="talker"})': 1,
        'count(prober_probe_total{pod="talker", result="successful"})': 1,
        'round(kubelet_certificate_manager_client_ttl_seconds / 86400)': 365,
        'count(drydock_certificate_expiration_seconds{file="ca.crt"})': 4,
        'drydock_proxy_rules > bool 0': 1,
      };
      await vi.waitFor(async () => {
        const actual = {};
        for (const text of Object.keys(expected)) actual[text] = await valueOf(text);
        expect(actual).toEqual(expected);
        expect(await alerts('firing')).toEqual([]);
        expect((await alerts('pending')).filter((alert) => !latencyAlerts.test(alert.split(' ')[0]))).toEqual(
          [],
        );
      }, patiently);
    });

    it('exports every metric that a rule uses', async () => {
      const exported = await api('metadata');
      const expressions = rules.map(({ expr }) => expr.replace(/\{[^}]*\}|by \([^)]*\)/g, '')).join(' ');
      const used = new Set(expressions.match(/\b[a-z]+(_[a-z]+)+\b(?!\()/g));
      expect(used.size).toBeGreaterThan(25);
      expect([...used].filter((name) => !(name.replace(/_bucket$/, '') in exported))).toEqual([]);
    });

    it('serves pages that promtool accepts', async () => {
      const pages = [
        `6443/metrics`,
        ...['', '/cadvisor', '/resource', '/probes'].map((page) => `10250/metrics${page}`),
      ];
      const problems = await Promise.all(
        pages.map(async (page) => {
          const [, at, path] = /^(\d+)(.*)/.exec(page);
          const { stdout: input } = await asScraper(`${h1.address}:${at}`, 'get', `--raw=${path}`);
          expect(input).toContain('# TYPE');
          const { stdout, stderr } = await h1.run(findCachedTool('promtool'), ['check', 'metrics'], {
            input,
          });
          return (stdout + stderr).split('\n').filter((line) => line !== '');
        }),
      );
      // promtool also objects to some of upstream's names.
      const isUpstreamName = (line) =>
        !line.startsWith('drydock_') && /suffix$|abbreviated units$|base unit|camelCase'$/.test(line);
      expect(problems.flat().filter((line) => !isUpstreamName(line))).toEqual([]);
    });

    it('gives the scraper no other access', async () => {
      const attempts = [
        [6443, '/api/v1/secrets'],
        [6443, '/api/v1/nodes/h1/proxy/pods'],
        [10_250, '/containerLogs/default/talker/main'],
      ].map(([at, path]) => asScraper(`${h1.address}:${at}`, 'get', `--raw=${path}`));
      for (const { stderr } of await Promise.all(attempts)) expect(stderr).toContain('Forbidden');
    });

    it('lets a pod that mounts only /var/log read the logs, and removes them with their pod', async () => {
      const client = cluster.client(h1).withTimeout(30_000).resource(pods);
      const command = ['sh', '-c', 'cat /var/log/containers/talker_default_main-*.log >/dev/termination-log'];
      await client.create({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: 'shipper', namespace: 'default' },
        spec: {
          restartPolicy: 'Never',
          volumes: [{ name: 'logs', hostPath: { path: '/var/log' } }],
          containers: [
            {
              name: 'main',
              image: 'host',
              command,
              volumeMounts: [{ name: 'logs', mountPath: '/var/log', readOnly: true }],
            },
          ],
        },
      });
      await vi.waitFor(async () => {
        const { status } = await client.get('shipper', 'default');
        expect(status.containerStatuses[0].state.terminated.message).toMatch(/^\S+Z stdout F ahoy\n$/);
      }, patiently);
      await client.delete('shipper', { namespace: 'default' });
      await vi.waitFor(() => {
        expect(readdirSync(h1.pathOf('/var/log/pods'))).toEqual([expect.stringMatching(/^default_talker_/)]);
        expect(readdirSync(h1.pathOf('/var/log/containers'))).toHaveLength(1);
      }, patiently);
    });

    it('alerts when a server is lost', async () => {
      await h3.crash();
      await untilFiring(`DrydockServerDown ${h3.address}:6443`);
    });

    it('alerts when the quorum is lost, and still scrapes what runs', async () => {
      await h2.crash();
      await vi.waitFor(async () => {
        const down = [h2, h3].map(({ address }) => `DrydockServerDown ${address}:6443`);
        expect(await alerts('firing')).toEqual(['DrydockQuorumLost', ...down]);
        expect([await valueOf('sum(up)'), await valueOf('etcd_server_has_leader')]).toEqual([8, 0]);
      }, patiently);
    });

    it('scrapes a server that restarts without a quorum, and a node without any server', async () => {
      await cluster.processOf(h1).stop();
      const [server] = readFileSync(h1.pathOf('/var/lib/drydock/server/pid'), 'utf8').split('\n');
      await h1.run('kill', ['-KILL', server]);
      await cluster.startAgent(h1, false);
      await h2.boot();
      await cluster.startServer(h2);
      await vi.waitFor(async () => {
        expect(await valueOf(`etcd_server_has_leader{instance="${h2.address}:6443"}`)).toBe(0);
        expect([await valueOf('sum(up{node=""})'), await valueOf('sum(up{node="h1"})')]).toEqual([4, 4]);
        expect(await alerts('firing')).toContain('DrydockQuorumLost');
      }, patiently);
    });

    it('removes the container logs on uninstall', async () => {
      await cluster.processOf(h1).stop();
      writeFileSync(h1.pathOf('/var/log/containers/foreign.log'), '');
      expect(await cluster.run(h1, 'uninstall', '--yes', '--force')).toMatchObject({ code: 0 });
      const left = ['pods', 'containers'].flatMap((name) => readdirSync(h1.pathOf(`/var/log/${name}`)));
      expect(left).toEqual(['foreign.log']);
    });
  },
);
