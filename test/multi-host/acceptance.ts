/**
 * The release archive on three hosts, running nginx and PostgreSQL (acceptance.yaml) and the release's manifest
 * for Traefik beside a tenant, before and after the leader's host loses power. The hosts have a firewall, dnsmasq
 * and a second interface. A fourth host is the client. The tests of one runtime are consecutive steps on one cluster.
 */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { get as getTls } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';

import { isPodReady } from '../../src/api/pods/state.ts';
import { apiPort, HostedCluster } from '../../sim/test-hosts/hosted-cluster.ts';
import { copyRelease, runInstallScript } from './release-install.ts';
import { TenantLoad } from './tenant-load.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { pods } from '../../src/client/resources.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { drydock, eventually } from '../e2e/live-cluster.ts';
import { Containerd } from '../kubelet/runtime/containerd.ts';
import { archiveOf, currentArchive } from '../package/release-archive.ts';
import { requires } from '../requirements.ts';
import { shareOf } from '../thorough.ts';
import { findTool, lastReleaseCommit, toolCache } from '../tools.ts';
import { faults } from './acceptance-faults.ts';
import { callerPod, setUpOrdinaryHost, waitForFiveCalls } from './acceptance-host.ts';
import { confinedLog, createScratchDevice, tenantPod, tenantSetup, tenantUser } from './acceptance-tenant.ts';
import { setUpContainerdNetwork } from './containerd-network.ts';

const what = 'the installed release with real workloads';
const workloads = join(toolCache, 'workloads');
const imagesByNode = {
  h1: ['tenant'],
  h2: ['traefik', 'postgres', 'tenant'],
  h3: ['nginx', 'postgres', 'tenant'],
};
const traefikLabel = 'app.kubernetes.io/name=traefik';
const selectors = ['app=nginx', 'app=postgres', traefikLabel];
const searchPath = '/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/bin';
/** A server sizes its budgets at startup, so the limit is there before the unit. */
const limitServerMemory = `cd /etc/systemd/system; mkdir drydock-server.service.d
printf '[Service]\\nMemoryMax=1G\\n' >drydock-server.service.d/memory.conf`;
/** A bound for one step on a busy machine, not an expected duration. */
const millisMax = 180_000;

export function testAcceptance(runtime: 'OCI' | 'containerd') {
  const needs = requires('systemd-hosts', 'oci', 'archive', 'dnsmasq', 'workloads', 'kubectl');
  describe(what, { ...needs, timeout: 3 * millisMax }, () => {
    let directory;
    let device;
    /** The path of the manifest that `drydock addon traefik` prints, and the image that it names. */
    let traefikManifest, traefikImage;
    const imageOf = (name) => (name === 'traefik' ? traefikImage : `drydock.test/${name}:1`);

    beforeAll(async () => {
      directory = await mkdtemp(join(tmpdir(), 'drydock-acceptance-'));
      device = createScratchDevice(directory);
      const { stdout: manifest } = await promisify(execFile)(drydock, ['addon', 'traefik']);
      traefikManifest = join(directory, 'traefik.yaml');
      await writeFile(traefikManifest, manifest);
      [, traefikImage] = /image: (\S+)/.exec(manifest);
      await Promise.all(
        ['nginx', 'postgres', 'traefik', 'tenant'].map((name) => {
          const root = name === 'tenant' ? device.imageRoot : join(workloads, name);
          const flags = ['--tag', imageOf(name), '--env', `PATH=${searchPath}`, '--output', `${name}.tar`];
          if (name === 'traefik') flags.push('--entrypoint', '/traefik');
          return promisify(execFile)(drydock, ['image', 'build', root, ...flags], {
            cwd: directory,
          });
        }),
      );
    }, 3 * millisMax);

    afterAll(async () => {
      device?.close();
      await rm(directory, { recursive: true, force: true });
    }, millisMax);

    describe(`under the ${runtime} runtime`, requires(runtime === 'OCI' ? 'release' : 'containerd'), () => {
      const containerds = [];
      const apiAddresses = new Map();
      let hosts, h1, h2, h3, outside;
      /** The hosts that run an agent. */
      let nodeHosts;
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

      async function runScript(host, script) {
        const { code, stderr } = await host.run('sh', ['-ec', script]);
        expect(code, stderr).toBe(0);
      }

      async function install(host, role, ...flags) {
        const joinFlags =
          host === h1
            ? []
            : [
                role === 'server' ? '--join' : '--server',
                `https://${h1.address}:${apiPort}`,
                '--token',
                cluster.token(role),
              ];
        const { code, stderr } = await runInstallScript(host, role, ...joinFlags, ...flags);
        expect(code, stderr).toBe(0);
        if (role !== 'server') return;
        apiAddresses.set(host, { host: '127.0.0.1', port: await host.forwardPort(apiPort) });
        servers.push(host);
      }

      const adminClient = () =>
        cluster.clientAt(
          servers.map((host) => apiAddresses.get(host)),
          20_000,
        );
      const readStatus = async () => JSON.parse((await cluster.run(servers[0], 'status', '--json')).stdout);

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
        const client = adminClient();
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
        if (host !== h1) await install(host, 'agent', '--node-ip', host.address);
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
        await install(host, 'agent', ...flags);
        await setUpContainerdNetwork({ cluster, client: adminClient() }, host, containerd);
        for (const name of imagesByNode[host.name]) {
          await containerd.import(imageOf(name), await readFile(join(directory, `${name}.tar`)));
        }
      }

      async function printDiagnostics() {
        for (const args of [
          ['get', 'pods,endpointslices,events', '--all-namespaces'],
          ['logs', '--namespace=kube-system', 'deployment/traefik', '--tail=20'],
          ['logs', '--selector=app', '--prefix', '--tail=20'],
        ]) {
          const { stdout, stderr } = await tryKubectl(...args);
          console.log(stdout + stderr);
        }
        for (const host of [h1, h2, h3].filter(({ isUp }) => isUp))
          console.log((await host.run('journalctl', ['--identifier=drydock', '--lines=25'])).stdout);
      }

      beforeAll(async () => {
        hosts = await TestHosts.create(4, { init: 'systemd' });
        [h1, h2, h3, outside] = hosts.all;
        nodeHosts = runtime === 'OCI' ? [h1, h2, h3] : [h2, h3];
        const release = await (runtime === 'OCI' ? archiveOf(lastReleaseCommit) : currentArchive());
        for (const host of [h1, h2, h3]) {
          copyRelease(host, release);
          await runScript(host, setUpOrdinaryHost);
        }
        await runScript(h1, limitServerMemory);
        servers = [];
        cluster = new HostedCluster({ first: h1, drydock: ['/usr/local/bin/drydock'] });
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

      it('installs a server and two agents', async () => {
        await install(h1, 'server', `--agent=${nodeHosts.includes(h1)}`, '--advertise-address', h1.address);
        await Promise.all(nodeHosts.map(runtime === 'OCI' ? startEmbeddedAgent : startContainerdAgent));
      });

      if (runtime === 'OCI') {
        const readCalls = async ({ name }) =>
          (await kubectl('logs', `caller-${name}`)).split('\n').slice(0, -1);

        /** Waits until the pod on `host` has made several more calls that succeeded, and returns all its calls. */
        async function waitForCalls(host) {
          let calls, countBefore;
          await eventually(`calls from ${host.name} succeed`, millisMax, async () => {
            calls = await readCalls(host);
            countBefore ??= calls.length;
            return calls.slice(countBefore).slice(-3).join() === 'ok,ok,ok';
          });
          return calls;
        }

        it('is upgraded from the previous release while pods call a Service by name', async () => {
          await kubectl('create', 'service', 'clusterip', 'caller', '--tcp=80');
          for (const { name } of nodeHosts) await kubectl(...callerPod(name, imageOf('tenant')));
          await Promise.all(nodeHosts.map(waitForCalls));
          for (const host of nodeHosts) {
            copyRelease(host, await currentArchive());
            expect(await runInstallScript(host)).toMatchObject({ code: 0 });
            await waitForCalls(host);
          }
          expect(await run(h2, 'check')).toMatch(
            /OCI runtime: runc \S+ \(\/usr\/local\/lib\/drydock\/libexec/,
          );
        });

        it('fails no call of those pods while each agent restarts', async () => {
          const before = await Promise.all(nodeHosts.map(waitForCalls));
          for (const host of nodeHosts) {
            const unit = host === h1 ? 'drydock-server' : 'drydock-agent';
            await runScript(host, `systemctl stop ${unit}; ${waitForFiveCalls}; systemctl start ${unit}`);
            await waitForCalls(host);
          }
          for (const [i, host] of nodeHosts.entries())
            expect(new Set((await readCalls(host)).slice(before[i].length))).toEqual(new Set(['ok']));
          const restarts = '--output=jsonpath={..restartCount}';
          expect(await kubectl('get', 'pods', '--selector=app=caller', restarts)).toBe('0 0 0');
          const lookup = ['busybox', 'nslookup', '-type=a', 'outside.test.'];
          expect(await kubectl('exec', 'caller-h2', '--', ...lookup)).toContain('192.0.2.1');
          await kubectl('delete', 'pods', '--selector=app=caller', '--wait=false');
        });
      }

      it('starts the workloads', async () => {
        // nginx has a host port.
        await kubectl('label', 'namespace', 'default', 'pod-security.kubernetes.io/enforce=privileged');
        await kubectl('apply', '--filename', join(import.meta.dirname, 'acceptance.yaml'));
        // Only h2 has the image.
        await kubectl('cordon', '--selector=kubernetes.io/hostname!=h2');
        await kubectl('apply', '--filename', traefikManifest);
        await waitForPod(traefikLabel, ({ spec }) => spec.nodeName === 'h2');
        await kubectl('uncordon', '--selector=kubernetes.io/hostname!=h2');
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
        if (runtime === 'OCI')
          expect((await cluster.run(h1, 'status')).stdout).toContain('Container isolation: oci on 3 nodes');
        // The client is outside the pod network, and calls the node that does not run Traefik.
        traefikPort = await outside.forwardPort(80, h3.address);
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
        const tls = await issueCertificate(authority, {
          commonName: host,
          organizations: [],
          hosts: [host],
        });
        const data = [`--from-literal=tls.crt=${tls.cert}`, `--from-literal=tls.key=${tls.key}`];
        await kubectl('create', 'secret', 'generic', 'secure', '--type=kubernetes.io/tls', ...data);
        await kubectl('create', 'ingress', 'secure', `--rule=${host}/*=nginx:80,tls=secure`);
        const port = await outside.forwardPort(443, h2.address);
        await eventually('Traefik serves the certificate', millisMax, async () => {
          const options = { port, host: '127.0.0.1', headers: { host }, ca: tls.ca, agent: false };
          const [response] = await once(getTls(options), 'response');
          return (await text(response)) === `nginx serves ${host}`;
        });
        const fields = '--output=jsonpath={.spec.ingressClassName} {.status.loadBalancer.ingress[*].ip}';
        await expect
          .poll(() => kubectl('get', 'ingress', 'secure', fields), { timeout: millisMax })
          .toBe(`traefik ${nodeHosts.map(({ address }) => address).join(' ')}`);
      });

      it("applies a loopback host port, and a pod's own sysctl over the default", async () => {
        const port = await h3.forwardPort(8080, '127.0.0.1');
        expect(await request('loopback', '/', port)).toBe('200 nginx serves loopback');
        const files = ['ip_unprivileged_port_start', 'ping_group_range'].map(
          (name) => `/proc/sys/net/ipv4/${name}`,
        );
        expect(await kubectl('exec', 'postgres-0', '--', 'cat', ...files)).toBe('1024\n0\t2147483647\n');
      });

      if (runtime === 'OCI') {
        // They join this late so that Traefik is connected to the first server, which is the leader.
        it('joins two more servers, which apply the manifest with --enable traefik', async () => {
          await kubectl('delete', 'ingressclass', 'traefik');
          // This also replaces the program and restarts the agents, under their running containers.
          for (const host of [h2, h3]) await install(host, 'server', '--enable', 'traefik');
          await eventually('the IngressClass is back', millisMax, () =>
            kubectl('get', 'ingressclass', 'traefik'),
          );
          // A node that knows only the first server could not fail over.
          for (const agent of [h2, h3]) {
            await eventually(`${agent.name} knows all servers`, millisMax, async () => {
              const config = await readFile(agent.pathOf('/var/lib/drydock/agent/agent.json'), 'utf8');
              return JSON.parse(config).apiServers.length === servers.length;
            });
          }
        });
      }

      it('runs a non-root CronJob that writes to PostgreSQL by its DNS name', async () => {
        const { name, rows } = await waitForVisit('app=visit');
        expect(rows).toContain(name);
        firstRow = name;
      });

      it('passes check --cluster', () => run(h1, 'check', '--cluster'));

      const expectConfined = (pod) =>
        expect
          .poll(() => kubectl('-n', 'tenant', '--as', tenantUser, 'logs', pod), {
            timeout: millisMax,
            interval: 500,
          })
          .toMatch(confinedLog);

      it("denies a restricted tenant the node's disk through a device file in its image", async () => {
        for (const args of tenantSetup) await kubectl(...args);
        for (const { name } of nodeHosts.filter((host) => host !== h2)) {
          await kubectl(...tenantPod(`on-${name}`, name, imageOf('tenant')));
          await expectConfined(`on-${name}`);
        }
        expect(device.isUnchanged()).toBe(true);
      });

      // These do not depend on the runtime.
      if (runtime === 'OCI') {
        it.each(['baseline', 'restricted'])('denies a %s tenant the image "host"', async (level) => {
          await kubectl(
            'label',
            'namespace',
            'tenant',
            `pod-security.kubernetes.io/enforce=${level}`,
            '--overwrite',
          );
          const { stderr } = await tryKubectl(...tenantPod('host-files', 'h1', 'host'));
          expect(stderr).toContain(`violates PodSecurity "${level}:latest"`);
        });

        it("withstands the tenant's most expensive requests on a server with 1 GiB", async () => {
          const ca = await readFile(h1.pathOf('/var/lib/drydock/server/pki/ca.crt'), 'utf8');
          const [load, withoutRole] = await Promise.all(
            ['developer', 'without-role'].map(async (account) => {
              const token = (await kubectl('-n', 'tenant', 'create', 'token', account)).trim();
              return new TenantLoad({ port: apiAddresses.get(h1).port, ca, namespace: 'tenant', token });
            }),
          );
          onTestFinished(() => [load, withoutRole].forEach((each) => each.close()));
          const expectOnly = (counts, statuses) =>
            expect(statuses).toEqual(expect.arrayContaining(Object.keys(counts).map(Number)));
          const longestWait = await load.longestLivezWait(async () => {
            expectOnly(await load.fill(), [201]);
            expectOnly(await load.openUnread('watch', 300), [200, 429]);
            expect(await load.rewrite(200)).toEqual({ 200: 200 });
            expectOnly(await load.sendLargeRequests(), [200, 201, 413, 422, 429]);
            expectOnly(await withoutRole.sendLargeRequests(), [403, 413]);
            // The tenant's watches are still unread, and that of Traefik must get its event.
            await addIngress('during.test');
          });
          expect(longestWait, 'every probe of /livez succeeds').toBeLessThan(Infinity);
          for (const host of servers)
            expect(
              (await host.run('systemctl', ['show', '--property=NRestarts', 'drydock-server'])).stdout,
            ).toBe('NRestarts=0\n');
        });

        it("keeps serving after the leader's host loses power", async () => {
          // The applications have one replica each, on the other hosts. If a busy machine has caused an election, the
          // leader is restarted, which hands its leadership over.
          await eventually('h1 is the leader', millisMax, async () => {
            const { name } = (await readStatus()).servers.find(({ role }) => role === 'leader');
            if (name !== 'h1')
              await servers
                .find((host) => host.name === name)
                .run('systemctl', ['restart', 'drydock-server']);
            return name === 'h1';
          });
          await h1.crash({ silently: true });
          servers = [h2, h3];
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
      }

      it('still has the earlier row, also in a replacement of the PostgreSQL pod', async () => {
        const { metadata } = await waitForPod('app=postgres', isPodReady);
        await kubectl('delete', 'pod', metadata.name, '--wait=false');
        await waitForPod('app=postgres', (pod) => pod.metadata.uid !== metadata.uid && isPodReady(pod));
        await kubectl('create', 'job', 'after', '--from=cronjob/visit');
        const { name, rows } = await waitForVisit('job-name=after');
        expect(rows).toEqual(expect.arrayContaining([firstRow, name]));
      });

      if (runtime === 'OCI') {
        it("brings the server and the tenant's pod back when the power returns", async () => {
          await h1.boot();
          servers = [h1];
          await waitForPod(
            'run=on-h1',
            (pod) => isPodReady(pod) && pod.status.containerStatuses[0].restartCount > 0,
          );
          await expectConfined('on-h1');
          expect(device.isUnchanged()).toBe(true);
        });

        it.each(shareOf(faults, 3))(
          'names the fault $name in check --cluster',
          async ({ inject, repair, expected }) => {
            const context = { h1, h2, h3, kubectl };
            await inject(context);
            const { code, stdout } = await cluster.run(h1, 'check', '--cluster', '--json');
            await repair(context);
            const failed = JSON.parse(stdout).filter(({ verdict }) => verdict === 'failed');
            expect(failed, JSON.stringify(failed)).toContainEqual(expect.objectContaining(expected));
            expect(code).toBe(1);
          },
        );

        it('passes check --cluster after the repairs', () => run(h1, 'check', '--cluster'));
      }
    });
  });
}
