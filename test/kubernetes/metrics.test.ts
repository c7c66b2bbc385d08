import { join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { TestCluster } from '../multi-host/test-cluster.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { MixedCluster } from './mixed-cluster.ts';

const timeout = 300_000;
const contentType = 'application/json';
const components = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy'];
const insecure = (port) => [
  `--server=https://127.0.0.1:${port}`,
  '--insecure-skip-tls-verify',
  '--certificate-authority=',
];
const endpoints = {
  'kube-apiserver': [],
  'kube-scheduler': insecure(10_259),
  'kube-controller-manager': insecure(10_257),
  'kube-proxy': ['--server=http://127.0.0.1:10249'],
};

/** Returns the type, label names and bucket bounds of each family that has samples. */
function shapesOf(text) {
  const shapes = new Map();
  let family;
  for (const line of text.split('\n')) {
    const [, name, type] = /^# TYPE (\S+) (\S+)/.exec(line) ?? [];
    if (name !== undefined) family = { name, type, labels: new Set(), buckets: new Set() };
    if (line === '' || line.startsWith('#')) continue;
    shapes.set(family.name, family);
    for (const [, label, value] of line.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)) {
      // Upstream computes some bounds with a rounding error.
      if (label === 'le')
        family.buckets.add(Number(Number(value.replace('+Inf', 'Infinity')).toPrecision(9)));
      else family.labels.add(label);
    }
  }
  return shapes;
}

/** Labels that describe what drydock does not have: a Go build, two IP families, block devices. */
const omittedLabels = new Set([
  'build_date',
  'compiler',
  'git_commit',
  'git_tree_state',
  'go_version',
  'platform',
  'ip_family',
  'device',
  'boot_id',
  'machine_id',
  'system_uuid',
]);

function differences(ours, theirs) {
  const upstream = shapesOf(theirs);
  const found = [];
  for (const { name, type, labels, buckets } of shapesOf(ours).values()) {
    if (/^(drydock|os_fd)_/.test(name)) continue;
    const other = upstream.get(name);
    const describe = (...parts) =>
      JSON.stringify(parts.map((part) => (part instanceof Set ? [...part] : part)));
    const sorted = (names) => [...names].filter((label) => !omittedLabels.has(label)).toSorted();
    const [own, expected] = [
      describe(type, sorted(labels), buckets),
      other && describe(other.type, sorted(other.labels), other.buckets),
    ];
    if (own !== expected) found.push(other === undefined ? name : `${name}: ${own}, upstream ${expected}`);
  }
  return found;
}

const valuesOf = (text, pattern) => new Set(Array.from(text.matchAll(pattern), ([, value]) => value));

describe(
  'metrics compared with upstream',
  { ...requires('test-hosts', 'containerd', 'kubernetes', 'kubectl'), timeout },
  () => {
    let hosts;
    let upstream;
    let drydock;

    beforeAll(async () => {
      hosts = await TestHosts.create(3);
      upstream = new MixedCluster(hosts.all[0], { ours: [], contentType });
      drydock = new MixedCluster(hosts.all[1], { ours: components, contentType });
      for (const cluster of [upstream, drydock]) {
        await cluster.start();
        await cluster.kubectl('apply', '--server-side', '-f', join(import.meta.dirname, 'shop.yaml'));
        await cluster.kubectl(
          '-nshop',
          'rollout',
          'status',
          '--timeout=90s',
          'deployment/web',
          'statefulset/stock',
        );
        await cluster.kubectl('-nshop', 'logs', 'stock-0');
        await cluster.kubectl('-nshop', 'exec', 'stock-0', '--', 'sh', '-c', ':');
        await cluster.kubectl('-nshop', 'create', 'configmap', 'counted');
        await cluster.kubectl('delete', '--raw=/api/v1/namespaces/shop/configmaps?labelSelector=none');
      }
      // A family has no samples before its first event, and drydock's requests may fail on a busy machine.
      await eventually('failed requests', 60_000, async () => {
        await upstream
          .kubectl('get', '--raw=/api/v1/namespaces/shop/pods/stock-0?timeout=1ns')
          .catch(() => {});
        const shapes = shapesOf(await upstream.kubectl('get', '--raw=/metrics'));
        return shapes.has('apiserver_request_terminations_total') && shapes.has('etcd_request_errors_total');
      });
    }, timeout);

    afterAll(async () => {
      await hosts.close();
      await upstream.close();
      await drydock.close();
    }, timeout);

    const scrape = (component) =>
      Promise.all(
        [drydock, upstream].map((each) => each.kubectl(...endpoints[component], 'get', '--raw=/metrics')),
      );

    it.each(Object.keys(endpoints))('have the names, types, labels and buckets of %s', async (component) => {
      const [ours, theirs] = await scrape(component);
      expect(shapesOf(ours).size).toBeGreaterThan(12);
      expect(differences(ours, theirs)).toEqual([]);
    });

    it('label the same requests equally', async () => {
      const pattern =
        /^apiserver_request_total(\{.*(?:resource="configmaps".*verb="(?:POST|DELETE.*)"|subresource="(?:log|\/readyz)"|resource="deployments".*verb="APPLY").*\})/gm;
      const [ours, theirs] = (await scrape('kube-apiserver')).map((text) =>
        [...valuesOf(text, pattern)].filter((labels) => labels.startsWith('{code="20')).toSorted(),
      );
      expect(ours).toEqual(theirs);
    });

    it('name the work queues like kube-controller-manager', async () => {
      const [ours, theirs] = (await scrape('kube-controller-manager')).map((text) =>
        valuesOf(text, /^workqueue_depth\{name="([^"]*)"/gm),
      );
      // Upstream disables these controllers by default, or gives them no queue of their own.
      expect([...ours].filter((name) => !theirs.has(name)).toSorted()).toEqual([
        'bootstrap-signer',
        'certificatesigningrequest-cleaner',
        'certificatesigningrequest-signing',
        'node-ipam',
        'serviceaccount-token',
        'token_cleaner',
      ]);
    });

    it('have the names, types, labels and buckets of the kubelet', async () => {
      const host = hosts.all[2];
      const cluster = new TestCluster(host);
      await cluster.startServer(host);
      await cluster.startAgent(host);
      const kubectl = async (...args) =>
        (await host.run(findTool('kubectl'), ['--kubeconfig=/var/lib/drydock/server/kubeconfig', ...args]))
          .stdout;
      await eventually('a running pod', 60_000, async () => {
        await kubectl('run', 'idle', '--image=host', '--command', 'sleep', '600');
        return (await kubectl('get', 'pod', 'idle')).includes('Running');
      });
      const found = [];
      for (const page of ['?component=kubelet', '/cadvisor', '/resource']) {
        const path = ({ name }) => `--raw=/api/v1/nodes/${name}/proxy/metrics${page}`;
        const ours = await kubectl('get', path(host));
        expect(ours).toContain('# TYPE');
        found.push(...differences(ours, await upstream.kubectl('get', path(hosts.all[0]))));
      }
      // This upstream kubelet does not rotate its certificates, and no longer has the older name of resource_scrape_error.
      expect(found).toEqual([
        'kubelet_certificate_manager_client_ttl_seconds',
        'kubelet_certificate_manager_server_ttl_seconds',
        'scrape_error',
      ]);
    });
  },
);
