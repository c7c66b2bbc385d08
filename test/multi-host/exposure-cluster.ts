import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { isPodReady } from '../../src/api/pods/state.ts';
import { pods, services } from '../../src/client/resources.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { findTool } from '../tools.ts';
import { probeArguments, probePorts } from './network-probe.ts';
import { TestCluster } from './test-cluster.ts';

/** A bound for one step on a busy machine, not an expected duration. */
export const millisMax = 90_000;
const namespace = 'default';

/** Retries `read` until its result matches. */
export function until(read) {
  return expect.poll(read, { timeout: millisMax, interval: 100 });
}

/** A cluster on two subnets whose first host is a server without an agent, with probes in pods and on hosts. */
export class ExposureCluster {
  static async create(count, behindRouter) {
    const created = new ExposureCluster();
    created.hosts = await TestHosts.create(count, { behindRouter });
    const [server] = created.hosts.all;
    created.cluster = new TestCluster(server);
    await created.cluster.startServer(server, ['--failover', 'fast']);
    const port = await server.forwardPort(6443, '127.0.0.1');
    created.client = created.cluster.clientAt([{ host: '127.0.0.1', port }], millisMax);
    const directory = mkdtempSync(join(tmpdir(), 'drydock-test-'));
    const subject = { commonName: 'hook', organizations: [], hosts: ['hook.default.svc'] };
    created.tls = await issueCertificate(await createAuthority(directory), subject);
    rmSync(directory, { recursive: true });
    return created;
  }

  /** Returns the standard output, or the error output if the command fails. */
  async kubectl(args, objects) {
    const flags = ['--kubeconfig', '/var/lib/drydock/server/kubeconfig', ...args.split(' ')];
    const input =
      objects === undefined ? '' : JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects });
    const { code, stdout, stderr } = await this.hosts.all[0].run(findTool('kubectl'), flags, { input });
    return code === 0 ? stdout : stderr;
  }

  /** Starts a probe in a pod with the label `app: NAME`, and returns it once it is ready. */
  async startPod(name, host, more = {}) {
    const env = Object.entries({ NAME: name, TLS_CERT: this.tls.cert, TLS_KEY: this.tls.key });
    const container = {
      name: 'probe',
      image: 'host',
      command: [process.execPath, ...probeArguments],
      env: env.map(([key, value]) => ({ name: key, value })),
      readinessProbe: { tcpSocket: { port: probePorts.http }, periodSeconds: 1 },
    };
    const spec = {
      nodeName: host.name,
      terminationGracePeriodSeconds: 0,
      containers: [container],
      tolerations: [{ operator: 'Exists' }],
      ...more,
    };
    const metadata = { name, namespace, labels: { app: name } };
    await this.client.resource(pods).create({ apiVersion: 'v1', kind: 'Pod', metadata, spec });
    const { status } = await this.readyPod(name);
    const path = `/api/v1/namespaces/default/pods/${name}:${probePorts.http}/proxy`;
    // The test reaches the pod from its own node, so that a probe depends only on the path under test.
    return { ip: status.podIP, path, ...probeAt(await host.forwardPort(probePorts.http, status.podIP)) };
  }

  async readyPod(name) {
    const get = () => this.client.resource(pods).get(name, namespace);
    await eventually(`pod ${name} is ready`, millisMax, async () => isPodReady(await get()));
    return await get();
  }

  /** Starts a probe in the network of a host. */
  async startHostProbe(host) {
    await host
      .start('env', [`NAME=${host.name}`, process.execPath, ...probeArguments])
      .waitForOutput('listening');
    return probeAt(await host.forwardPort(probePorts.http, '127.0.0.1'));
  }

  /** Creates a Service that serves `port` over TCP and UDP from the pod `app`. */
  createService(name, app, port, more = {}) {
    const ports = [
      { name: 'tcp', port, targetPort: probePorts.http },
      { name: 'udp', port, targetPort: probePorts.udp, protocol: 'UDP' },
    ];
    const spec = { type: 'LoadBalancer', selector: { app }, ports, ...more };
    return this.client
      .resource(services)
      .create({ apiVersion: 'v1', kind: 'Service', metadata: { name, namespace }, spec });
  }

  patchService(name, spec) {
    return this.client.resource(services).patch(name, { spec }, { type: 'merge', namespace });
  }

  async addressesOf(name) {
    const { status } = await this.client.resource(services).get(name, namespace);
    return (status.loadBalancer.ingress ?? []).map(({ ip }) => ip);
  }

  /** Returns the kubelet's count of the bytes that a pod has sent. */
  async sentBytesOf(pod, host) {
    const text = await this.kubectl(`get --raw /api/v1/nodes/${host.name}/proxy/metrics/cadvisor`);
    const lines = text.match(/^container_network_transmit_bytes_total.*interface="eth0".*/gm) ?? [];
    return Number(lines.find((line) => line.includes(`pod="${pod}"`))?.split(' ')[1]);
  }
}

/** `tcp` and `udp` return `SERVER CLIENT_ADDRESS BYTES`, or an error code. */
function probeAt(localPort) {
  const sender =
    (protocol, portDefault) =>
    async (host, port = portDefault, bytes = 1) => {
      const query = new URLSearchParams({ protocol, host, port, bytes });
      return await (await fetch(`http://127.0.0.1:${localPort}/probe?${query}`)).text();
    };
  return { tcp: sender('tcp', probePorts.http), udp: sender('udp', probePorts.udp) };
}
