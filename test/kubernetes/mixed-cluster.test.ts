import { join } from 'node:path';

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { oneOf } from '../thorough.ts';
import { MixedCluster, type Mixture } from './mixed-cluster.ts';

const protobuf = 'application/vnd.kubernetes.protobuf';
const mixtures: readonly Mixture[] = [
  { ours: ['etcd', 'kube-apiserver'], contentType: protobuf },
  { ours: ['kube-apiserver'], contentType: 'application/json' },
  { ours: ['etcd', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy'], contentType: protobuf },
];

describe.each(oneOf(mixtures))(
  'a Kubernetes cluster with drydock’s $ours, using $contentType',
  { ...requires('test-hosts', 'containerd', 'kubernetes', 'kubectl'), timeout: 180_000 },
  (mixture) => {
    let hosts: TestHosts;
    let host: TestHost;
    let cluster: MixedCluster;

    const kubectl = (...args: readonly string[]): Promise<string> =>
      cluster.kubectl('--namespace=shop', ...args);
    const waitForResponse = (url: string): Promise<number> =>
      eventually(`${url} responds`, 60_000, async () => {
        const script = `fetch('${url}', { signal: AbortSignal.timeout(2000) }).then((response) => response.text()).then(console.log)`;
        return (await host.run(process.execPath, ['-e', script])).stdout === 'ahoy\n';
      });

    beforeAll(async () => {
      hosts = await TestHosts.create(1);
      host = must(hosts.all[0]);
      cluster = new MixedCluster(host, mixture);
    });

    beforeEach(({ onTestFailed }) => onTestFailed(() => console.log(cluster.logs)));

    afterAll(async () => {
      await hosts.close();
      await cluster.close();
    });

    it('starts', () => cluster.start());

    it('runs a Deployment, a StatefulSet with its volume, and a Job', async () => {
      await cluster.kubectl('apply', '--server-side', '-f', join(import.meta.dirname, 'shop.yaml'));
      await kubectl('rollout', 'status', '--timeout=90s', 'deployment/web', 'statefulset/stock');
      await kubectl('wait', '--timeout=90s', '--for=condition=Complete', 'job/count');
      expect(await kubectl('get', 'pvc')).toMatch(/shelf-stock-0 +Bound +shelf/);
      expect(await kubectl('events')).toMatch(/Scheduled +Pod\/stock-0 +Successfully assigned/);
    });

    it('routes a Service', () => waitForResponse('http://10.96.0.80'));

    it('shows logs, runs commands and forwards ports', async () => {
      expect(await kubectl('logs', 'deployment/web')).toBe('open sesame\n');
      await expect(kubectl('exec', 'stock-0', '--', 'sh', '-c', 'exit 3')).rejects.toThrow('exit code 3');
      const forward = cluster.startKubectl('port-forward', '--namespace=shop', 'service/web', '8080:80');
      await waitForResponse('http://127.0.0.1:8080');
      await forward.stop();
    });

    it('forwards a port for client-node', async () => {
      const pod = await kubectl(
        'get',
        'pods',
        '--selector=app=web',
        '--output=jsonpath={.items[0].metadata.name}',
      );
      const script = `
        const input = new stream.PassThrough();
        await new k8s.PortForward(config).portForward('shop', '${pod}', [80], process.stdout, process.stdout, input);
        input.write('GET / HTTP/1.0\\r\\n\\r\\n');`;
      expect(await cluster.withClientNode(script)).toMatch(/200 OK[^]*ahoy/);
    });

    it('gives a pod a token that identifies it', async () => {
      const token = await kubectl(
        'exec',
        'stock-0',
        '--',
        'cat',
        '/var/run/secrets/kubernetes.io/serviceaccount/token',
      );
      await cluster.kubectl('config', 'set-credentials', 'pod', `--token=${token}`);
      expect(await kubectl('--user=pod', 'auth', 'whoami')).toMatch(
        /system:serviceaccount:shop:default[^]*\[stock-0\]/,
      );
    });

    it('rolls a Deployment, and rejects an eviction that violates its disruption budget', async () => {
      await kubectl('set', 'env', 'deployment/web', 'WORD=again');
      await kubectl('rollout', 'status', '--timeout=90s', 'deployment/web');
      await cluster.waitForOutput(/^open again\n$/, 'logs', '--namespace=shop', '--selector=app=web');
      const drain = kubectl('drain', host.name, '--pod-selector=app=web', '--timeout=3s');
      await expect(drain).rejects.toThrow("violate the pod's disruption budget");
    });

    it('collects garbage, and empties a namespace', async () => {
      await kubectl('delete', 'job/count', '--cascade=foreground', '--timeout=90s');
      expect(await kubectl('get', 'pods')).not.toContain('count');
      await cluster.kubectl('apply', '-f', join(import.meta.dirname, 'voucher.yaml'));
      await cluster.kubectl('delete', 'namespace/shop', '--wait=false');
      await cluster.waitForOutput(
        /vouchers.shop.test has 1 resource instances[^]*shop.test\/redeem in 1 resource instances/,
        'get',
        'namespace/shop',
        '--output=json',
      );
      await kubectl('patch', 'voucher/gift', '--type=merge', '--patch={"metadata":{"finalizers":null}}');
      await cluster.kubectl('wait', 'namespace/shop', '--for=delete', '--timeout=120s');
      await cluster.waitForOutput(/Released/, 'get', 'persistentvolumes');
    });
  },
);
