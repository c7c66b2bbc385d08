/**
 * The packed tarball on five hosts, running nginx and PostgreSQL (acceptance.yaml) and the package's manifest
 * for Traefik, before and after the leader's host loses power. The tests of one runtime are consecutive steps
 * on one cluster.
 */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { get as getTls } from 'node:https';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { isPodReady } from '../../src/api/pods/state.ts';
import { TestHosts } from '../../sim/live/test-hosts/test-hosts.ts';
import { nodes, pods } from '../../src/client/resources.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { Containerd } from '../kubelet/runtime/containerd.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { installPackage } from '../package/install.ts';
import { TestCluster } from './test-cluster.ts';

const what = 'the installed package with real workloads';
const workloads = resolve(import.meta.dirname, '../../node_modules/.cache/drydock/workloads');
const imagesByNode = { h4: ['traefik', 'postgres'], h5: ['nginx', 'postgres'] };
const traefikLabel = 'app.kubernetes.io/name=traefik';
const selectors = ['app=nginx', 'app=postgres', traefikLabel];
const searchPath = '/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/bin';
/** A bound for one step on a busy machine, not an expected duration. */
const millisMax = 180_000;

describe(what, { ...requires('test-hosts', 'workloads', 'kubectl'), timeout: 3 * millisMax }, () => {
  let directory;
  let drydock;
  /** The path of the manifest that `drydock addon traefik` prints, and the image that it names. */
  let traefikManifest, traefikImage;
  const imageOf = (name) => (name === 'traefik' ? traefikImage : `drydock.test/${name}:1`);

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'drydock-acceptance-'));
    drydock = await installPackage(directory);
    const { stdout: manifest } = await promisify(execFile)(drydock, ['addon', 'traefik']);
    traefikManifest = join(directory, 'traefik.yaml');
    await writeFile(traefikManifest, manifest);
    [, traefikImage] = /image: (\S+)/.exec(manifest);
    await Promise.all(
      ['nginx', 'postgres', 'traefik'].map((name) => {
        const flags = ['--tag', imageOf(name), '--env', `PATH=${searchPath}`, '--output', `${name}.tar`];
        if (name === 'traefik') flags.push('--entrypoint', '/traefik');
        return promisify(execFile)(drydock, ['image', 'build', join(workloads, name), ...flags], {
          cwd: directory,
        });
      }),
    );
  }, 3 * millisMax);

  afterAll(() => rm(directory, { recursive: true, force: true }), millisMax);

  for (const runtime of ['embedded', 'containerd']) {
    describe(`under the ${runtime} runtime`, runtime === 'containerd' ? requires('containerd') : {}, () => {
      const containerds = [];
      let hosts;
      let cluster;
      /** The servers that have joined and have power. */
      let servers;
      let traefikPort;
      let firstRow;
      let hasFailed = false;

      async function run(host, ...args) {
        const output = await cluster.run(host, ...args);
        expect(output).toMatchObject({ code: 0 });
        return output.stdout;
      }

      function tryKubectl(...args) {
        return servers[0].run(findTool('kubectl'), [
          '--kubeconfig',
          '/var/lib/drydock/server/kubeconfig',
          ...args,
        ]);
      }

      async function kubectl(...args) {
        const output = await tryKubectl(...args);
        expect(output).toMatchObject({ code: 0 });
        return output.stdout;
      }

      async function waitForPod(labelSelector, isWanted) {
        const client = cluster.client(...servers);
        let pod;
        await eventually(`a pod with ${labelSelector}`, millisMax, async () => {
          pod = (await client.resource(pods).list({ labelSelector })).items.find(isWanted);
          return pod !== undefined;
        });
        return pod;
      }

      /**
       * Waits for a pod of the CronJob's template to succeed, and returns its name and the rows that it read.
       */
      async function waitForVisit(labelSelector) {
        const { metadata } = await waitForPod(labelSelector, ({ status }) => status.phase === 'Succeeded');
        return { name: metadata.name, rows: (await kubectl('logs', metadata.name)).trim().split('\n') };
      }

      async function request(host, path = '/', port = traefikPort) {
        const options = { port, host: '127.0.0.1', path, headers: { host }, agent: false };
        const [response] = await once(get({ ...options, signal: AbortSignal.timeout(20_000) }), 'response');
        return `${response.statusCode} ${await text(response)}`;
      }

      async function addIngress(host) {
        expect(await request(host)).toMatch(/^404 /);
        await kubectl('create', 'ingress', host, `--rule=${host}/*=nginx:80`);
        await eventually(
          `Traefik routes ${host}`,
          millisMax,
          async () => (await request(host)) === `200 nginx serves ${host}`,
        );
      }

      async function startEmbeddedAgent(host) {
        await cluster.startAgent(host);
        for (const name of imagesByNode[host.name]) {
          await run(
            host,
            'image',
            'import',
            join(directory, `${name}.tar`),
            '--data-dir',
            '/var/lib/drydock/agent',
          );
        }
      }

      async function startContainerdAgent(host) {
        const containerd = await Containerd.start(host);
        containerds.push(containerd);
        const flags = ['--runtime', 'containerd', '--container-runtime-endpoint', containerd.socket];
        await cluster.launchAgent(host, true, flags).ready;
        const { spec } = await cluster
          .client(...servers)
          .resource(nodes)
          .get(host.name);
        const cni = join(containerd.directory, 'cni');
        await run(host, 'cni', '--pod-cidr', spec.podCIDR, '--bin-dir', cni, '--conf-dir', cni);
        for (const name of imagesByNode[host.name]) {
          await containerd.import(imageOf(name), await readFile(join(directory, `${name}.tar`)));
        }
      }

      async function printDiagnostics() {
        for (const args of [
          ['get', 'pods,endpointslices,events'],
          ['logs', '--namespace=kube-system', 'deployment/traefik', '--tail=20'],
          ['logs', '--selector=app', '--prefix', '--tail=20'],
        ]) {
          const { stdout, stderr } = await tryKubectl(...args);
          console.log(stdout + stderr);
        }
        for (const host of [...servers, ...hosts.all.slice(3)])
          console.log(`${host.name}:\n${cluster.processOf(host).output.slice(-3000)}`);
      }

      beforeAll(async () => {
        hosts = await TestHosts.create(5);
        servers = hosts.all.slice(0, 1);
        cluster = new TestCluster(servers[0], [drydock]);
      }, millisMax);

      beforeEach(({ onTestFailed, skip }) => {
        skip(hasFailed, 'an earlier step failed');
        onTestFailed(async () => {
          hasFailed = true;
          await printDiagnostics();
        }, millisMax);
      });

      afterAll(async () => {
        await hosts?.close();
        for (const containerd of containerds) await containerd.stop();
      }, millisMax);

      it('joins a server and two agents, and starts the workloads', async () => {
        await cluster.startServer(servers[0]);
        const agents = hosts.all.slice(3);
        await Promise.all(agents.map(runtime === 'embedded' ? startEmbeddedAgent : startContainerdAgent));
        await kubectl('apply', '--filename', join(import.meta.dirname, 'acceptance.yaml'));
        // Only h4 has the image.
        await kubectl('cordon', 'h5');
        await kubectl('apply', '--filename', traefikManifest);
        await waitForPod(traefikLabel, ({ spec }) => spec.nodeName === 'h4');
        await kubectl('uncordon', 'h5');
        // The controller catches up on a missed run at once, which saves waiting for the next full minute.
        const lastScheduleTime = new Date(Date.now() - 90_000).toISOString().replace(/\.\d+/, '');
        const patch = JSON.stringify({ status: { lastScheduleTime } });
        await kubectl('patch', 'cronjob', 'visit', '--subresource=status', '--type=merge', '--patch', patch);
        for (const selector of selectors) {
          const { status } = await waitForPod(selector, isPodReady);
          expect(status.containerStatuses[0].containerID.startsWith('containerd:')).toBe(
            runtime === 'containerd',
          );
        }
        // The client is outside the pod network, and calls the node that does not run Traefik.
        traefikPort = await hosts.all[2].forwardPort(80, agents[1].address);
        await eventually('Traefik responds', millisMax, async () =>
          (await request('none')).startsWith('404 '),
        );
      });

      it('routes an Ingress through Traefik to nginx, which runs as uid 101 and logs to stdout', async () => {
        await addIngress('before.test');
        expect(await request('before.test', '/by-name')).toBe(
          '200 nginx serves nginx.default.svc.cluster.local',
        );
        const identity = 'echo "$(id -u) $KUBERNETES_SERVICE_HOST"';
        expect(await kubectl('exec', 'deployment/nginx', '--', 'sh', '-c', identity)).toBe('101 10.96.0.1\n');
        await eventually('the request is in the log', millisMax, async () =>
          (await kubectl('logs', 'deployment/nginx')).includes('"GET /by-name HTTP/1.1" 200'),
        );
      });

      it("terminates TLS with an Ingress's Secret, and reports the nodes' addresses in its status", async () => {
        const authority = await createAuthority(join(directory, `ca-${runtime}`));
        const host = 'secure.test';
        const tls = await issueCertificate(authority, { commonName: host, organizations: [], hosts: [host] });
        const data = [`--from-literal=tls.crt=${tls.cert}`, `--from-literal=tls.key=${tls.key}`];
        await kubectl('create', 'secret', 'generic', 'secure', '--type=kubernetes.io/tls', ...data);
        await kubectl('create', 'ingress', 'secure', `--rule=${host}/*=nginx:80,tls=secure`);
        const port = await hosts.all[2].forwardPort(443, hosts.all[3].address);
        await eventually('Traefik serves the certificate', millisMax, async () => {
          const options = { port, host: '127.0.0.1', headers: { host }, ca: tls.ca, agent: false };
          const [response] = await once(getTls(options), 'response');
          return (await text(response)) === `nginx serves ${host}`;
        });
        const fields = '--output=jsonpath={.spec.ingressClassName} {.status.loadBalancer.ingress[*].ip}';
        await expect
          .poll(() => kubectl('get', 'ingress', 'secure', fields), { timeout: millisMax })
          .toBe(`traefik ${hosts.all[3].address} ${hosts.all[4].address}`);
      });

      it("applies a loopback host port, and a pod's own sysctl over the default", async () => {
        const port = await hosts.all[4].forwardPort(8080, '127.0.0.1');
        expect(await request('loopback', '/', port)).toBe('200 nginx serves loopback');
        const files = ['ip_unprivileged_port_start', 'ping_group_range'].map(
          (name) => `/proc/sys/net/ipv4/${name}`,
        );
        expect(await kubectl('exec', 'postgres-0', '--', 'cat', ...files)).toBe('1024\n0\t2147483647\n');
      });

      // They join this late so that Traefik is connected to the first server, which is the leader.
      it('joins two more servers, which apply the manifest with --enable traefik', async () => {
        await kubectl('delete', 'ingressclass', 'traefik');
        for (const host of hosts.all.slice(1, 3)) {
          await cluster.startServer(host, ['--enable', 'traefik']);
          servers.push(host);
        }
        await eventually('the IngressClass is back', millisMax, () =>
          kubectl('get', 'ingressclass', 'traefik'),
        );
        // A node that knows only the first server could not fail over.
        for (const agent of hosts.all.slice(3)) {
          await eventually(`${agent.name} knows all servers`, millisMax, async () => {
            const config = await readFile(agent.pathOf('/var/lib/drydock/agent/agent.json'), 'utf8');
            return JSON.parse(config).apiServers.length === servers.length;
          });
        }
      });

      it('runs a non-root CronJob that writes to PostgreSQL by its DNS name', async () => {
        const { name, rows } = await waitForVisit('app=visit');
        expect(rows).toContain(name);
        firstRow = name;
      });

      it("keeps serving after the leader's host loses power", async () => {
        const status = JSON.parse(await run(servers[0], 'status', '--json'));
        const leader = servers.find(({ name }) =>
          status.servers.some((each) => each.name === name && each.role === 'leader'),
        );
        await leader.crash({ silently: true });
        servers = servers.filter((host) => host !== leader);
        expect(await request('before.test')).toBe('200 nginx serves before.test');
        await eventually('the API accepts writes', millisMax, async () => {
          const { code } = await tryKubectl(
            'label',
            'namespace',
            'default',
            'failed-over=true',
            '--overwrite',
          );
          return code === 0;
        });
        await addIngress('after.test');
        expect(await request('after.test', '/by-name')).toBe(
          '200 nginx serves nginx.default.svc.cluster.local',
        );
        for (const selector of selectors) {
          expect((await waitForPod(selector, isPodReady)).status.containerStatuses).toMatchObject([
            { restartCount: 0 },
          ]);
        }
      });

      it('still has the earlier row, also in a replacement of the PostgreSQL pod', async () => {
        const { metadata } = await waitForPod('app=postgres', isPodReady);
        await kubectl('delete', 'pod', metadata.name, '--wait=false');
        await waitForPod('app=postgres', (pod) => pod.metadata.uid !== metadata.uid && isPodReady(pod));
        await kubectl('create', 'job', 'after', '--from=cronjob/visit');
        const { name, rows } = await waitForVisit('job-name=after');
        expect(rows).toEqual(expect.arrayContaining([firstRow, name]));
      });
    });
  }
});
