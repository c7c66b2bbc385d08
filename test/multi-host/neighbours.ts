/**
 * A database and a site keep serving through an upgrade, and beside workloads and hosts that misbehave. The tests are
 * consecutive steps.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { archiveOf, currentArchive } from '../package/release-archive.ts';
import { findTool, lastReleaseCommit, toolCache } from '../tools.ts';
import { copyRelease, releaseDirectory } from './release-install.ts';

const timeout = 600_000;
const polling = { timeout: 180_000, interval: 1000 };
const faultMillis = 300_000;
const [virtualIp, poolIp] = ['10.77.0.100', '10.77.0.101'];
const data = '/var/lib/drydock/server';
const postgres = join(toolCache, 'workloads/postgres');

export function testNeighbours() {
  let hosts, h1, h3, outside, servers, containers, images;
  const load = new AbortController();
  let pauseMillis = 250;
  const calls = { database: { ok: 0, failures: [] }, site: { ok: 0, failures: [] } };

  const run = (host, script) =>
    host.run('bash', [
      '-c',
      `set -e -o pipefail; cd; export KUBECONFIG=${host === outside ? 'kubeconfig' : `${data}/kubeconfig`}
      kubectl() { ${findTool('kubectl')} --request-timeout 20s "$@"; }
      ${script}`,
    ]);
  async function succeed(host, script) {
    const { code, stdout, stderr } = await run(host, script);
    expect(code, `${script}\n${stdout}\n${stderr}`).toBe(0);
    return stdout.trim();
  }
  const eventually = (host, script) => vi.waitFor(() => succeed(host, script), polling);
  const onAll = (script) => Promise.all(servers.map((host) => succeed(host, script)));
  const listContainers = async () =>
    (await onAll("pgrep -f '^(postgres -c|nginx: master|sleep 7777)' || :")).join(' ').match(/\d+/g);

  async function keepCalling(name, script) {
    while (!load.signal.aborted) {
      const { code, stderr } = await run(outside, script);
      if (code === 0) calls[name].ok++;
      else calls[name].failures.push(`${new Date().toISOString()} ${code} ${stderr}`);
      await sleep(pauseMillis);
    }
  }
  /** Expects that calls still succeed, that none has failed since the last time, and that no container has restarted. */
  async function expectServing() {
    for (const each of Object.values(calls)) {
      const before = each.ok;
      await expect.poll(() => each.ok, polling).toBeGreaterThan(before + 1);
    }
    const seen = structuredClone(calls);
    for (const each of Object.values(calls)) Object.assign(each, { ok: 0, failures: [] });
    console.log(expect.getState().currentTestName, JSON.stringify(seen));
    expect([seen.database.failures, seen.site.failures]).toEqual([[], []]);
    expect(await listContainers()).toEqual(containers);
  }

  beforeAll(async () => {
    images = mkdtempSync(join(tmpdir(), 'drydock-neighbours-'));
    for (const name of ['nginx', 'postgres']) {
      const path = 'PATH=/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/bin';
      const flags = ['--tag', `drydock.test/${name}:1`, '--env', path, '--output', `${name}.tar`];
      execFileSync(drydock, ['image', 'build', join(toolCache, 'workloads', name), ...flags], {
        cwd: images,
      });
    }
    cpSync(join(import.meta.dirname, 'neighbours.yaml'), join(images, 'neighbours.yaml'));
    hosts = await TestHosts.create(4, { init: 'systemd', diskMegabytes: 4096 });
    [h1, , h3, outside] = hosts.all;
    servers = hosts.all.slice(0, 3);
    for (const host of servers) {
      host.limitMemory(1400 * 2 ** 20);
      for (const directory of [images, await archiveOf(lastReleaseCommit)]) copyRelease(host, directory);
    }
    await succeed(h1, `sh install.sh server --agent --virtual-ip ${virtualIp}`);
    const token = await succeed(h1, `cat ${data}/server-token`);
    for (const host of servers.slice(1))
      await succeed(host, `sh install.sh server --agent --join https://${h1.address}:6443 --token ${token}`);
    await onAll('drydock image import nginx.tar; rm nginx.tar');
    await succeed(h3, 'drydock image import postgres.tar');
    await onAll('rm postgres.tar');
    await succeed(
      h1,
      `kubectl -n kube-system create configmap drydock-load-balancer --from-literal addresses=${poolIp}/32
      kubectl apply -f neighbours.yaml`,
    );
    for (const workload of ['-n shop statefulset/db', '-n shop deployment/site', '-n logs daemonset/shipper'])
      await eventually(h1, `kubectl rollout status ${workload} --timeout 15s`);
    await succeed(h1, 'kubectl -n shop exec db-0 -- dd if=/dev/zero of=/data/archive bs=1M count=480');
    mkdirSync(outside.pathOf(releaseDirectory), { recursive: true });
    writeFileSync(outside.pathOf(`${releaseDirectory}/kubeconfig`), await succeed(h1, 'drydock kubeconfig'));
    const psql = `timeout 20 chroot ${postgres} /usr/lib/postgresql/15/bin/psql -qAt -v ON_ERROR_STOP=1 -h ${poolIp} -U postgres`;
    const site = `curl -fsS -m 20 http://${poolIp}/`;
    await eventually(outside, `${site}; ${psql} -c 'create table visits (at timestamp)'`);
    containers = await listContainers();
    expect(containers).toHaveLength(6);
    const statements = `{ echo 'insert into visits values (now());'; seq -f 'select %g;' 200; }`;
    void keepCalling('database', `${statements} | ${psql} >/dev/null`);
    void keepCalling('site', site);
  }, timeout);

  afterAll(async () => {
    load.abort();
    await sleep(1000);
    await hosts?.close();
    rmSync(images, { recursive: true, force: true });
  }, timeout);

  it('are upgraded without a restart, and only the DaemonSet needs a label', async () => {
    for (const host of servers) {
      copyRelease(host, await currentArchive());
      const output = await succeed(host, 'sh install.sh; rm *.tar.gz');
      expect(output.match(/^ {2}\S+: .*/gm)).toEqual(['  logs: daemonsets/shipper']);
      await eventually(host, 'drydock status');
    }
    await expectServing();
    await succeed(h1, 'kubectl -n logs delete pods --all');
    await eventually(h1, 'kubectl rollout status -n logs daemonset/shipper --timeout 15s');
    await vi.waitFor(async () => expect((containers = await listContainers())).toHaveLength(6), polling);
  });

  it('do not freeze it while all agents are stopped', async () => {
    await onAll('systemctl stop drydock-server');
    await sleep(faultMillis);
    await expectServing().finally(() => onAll('systemctl start drydock-server'));
    await eventually(h1, 'drydock status');
    await eventually(h1, "kubectl -n shop logs db-0 --since 20s --tail 5 | grep 'statement: '");
    await expectServing();
  });

  it('do not evict it when a pod, and then a program of the host, fills the disk', async () => {
    const spec = { nodeName: 'h3', volumes: [{ name: 'v', emptyDir: {} }], restartPolicy: 'Never' };
    const fill = (path) => `while dd if=/dev/zero bs=1M count=30 >>${path}; do sleep 1; done`;
    const container = { name: 'c', image: 'drydock.test/nginx:1', command: ['sh', '-c', fill('/v/file')] };
    const pod = { ...spec, containers: [{ ...container, volumeMounts: [{ name: 'v', mountPath: '/v' }] }] };
    await succeed(h1, `kubectl -n shop run filler --image x --overrides '${JSON.stringify({ spec: pod })}'`);
    await eventually(h1, 'kubectl -n shop get pod filler -o jsonpath={.status.reason} | grep Evicted');
    await expectServing();
    await eventually(h3, '[ $(df -m --output=avail /var/lib | tail -1) -gt 1000 ]');
    onTestFinished(() => succeed(h3, 'rm -r /var/lib/runaway'));
    const hasRoom = '[ $(df -m --output=avail /var/lib | tail -1) -gt 150 ]';
    await succeed(
      h3,
      `mkdir /var/lib/runaway; while ${hasRoom}; do fallocate -l 30M /var/lib/runaway/$((i += 1)); sleep 0.5; done`,
    );
    const status = await eventually(h1, '{ drydock status || :; } | grep /var/lib/runaway');
    console.log(status);
    await sleep(60_000);
    await expectServing();
  });

  it('can replace a pod while a client creates Events without end', async () => {
    const user = (field) => `grep -m1 ${field} kubeconfig | awk '{print $2}' | base64 -d >${field}`;
    await succeed(
      outside,
      ['client-certificate', 'client-key', 'certificate-authority'].map(user).join('\n'),
    );
    const event = {
      metadata: { generateName: 'e' },
      involvedObject: { namespace: 'shop' },
      message: 'x'.repeat(9000),
    };
    const flood = `curl -s -o /dev/null -w '%{http_code}\\n' --cert client-certificate --key client-key --cacert certificate-authority \\
      -H content-type:application/json -d '${JSON.stringify(event)}' 'https://${virtualIp}:6443/api/v1/namespaces/shop/events?timeout=[100-599]s' -o /dev/null`;
    const stop = new AbortController();
    let sent = 0;
    const flooding = (async () => {
      for (; !stop.signal.aborted; sent += 500) await succeed(outside, `${flood} >/dev/null`);
    })();
    onTestFinished(() => (stop.abort(), flooding));
    // These are 54 MB, which is more than the store's quota on hosts of this size.
    await expect.poll(() => sent, { ...polling, timeout: 600_000 }).toBeGreaterThanOrEqual(6000);
    await succeed(
      h1,
      'kubectl -n logs delete pod $(kubectl -n logs get pods --field-selector spec.nodeName=h1 -o jsonpath={..metadata.name})',
    );
    await vi.waitFor(async () => expect((containers = await listContainers())).toHaveLength(6), polling);
    await succeed(h1, 'kubectl -n shop create configmap during-flood');
    console.log(sent, await succeed(h1, 'kubectl -n shop get events -o name | wc -l'));
    await expectServing();
  });

  it('give a user with `edit` no key', async () => {
    const asUser = 'kubectl -n team --as user';
    await succeed(
      h1,
      'kubectl create namespace team; kubectl -n team create rolebinding user --clusterrole edit --user user',
    );
    const container = {
      name: 'c',
      image: 'drydock.test/nginx:1',
      command: ['sh', '-c', 'ls /var/lib/drydock /proc/1/root/var/lib/drydock'],
    };
    const create = (spec) =>
      `${asUser} run p --image x --restart Never --overrides '${JSON.stringify({ spec: { containers: [container], ...spec } })}'`;
    for (const spec of [
      { volumes: [{ name: 'v', hostPath: { path: data } }] },
      { hostPID: true },
      { containers: [{ ...container, securityContext: { privileged: true } }] },
      { containers: [{ ...container, image: 'host' }] },
    ])
      expect((await run(h1, create(spec))).stderr).toContain(
        'namespace team pod-security.kubernetes.io/enforce=privileged',
      );
    expect(
      (await run(h1, `${asUser} label namespace team pod-security.kubernetes.io/enforce=privileged`)).stderr,
    ).toContain('Forbidden');
    await succeed(h1, create({ nodeName: 'h1' }));
    await eventually(h1, `[ $(${asUser} logs p | grep -c 'No such file') = 2 ]`);
  });

  it("do not get the API's port, even with the label", async () => {
    const container = {
      name: 'c',
      image: 'drydock.test/nginx:1',
      ports: [{ containerPort: 80, hostPort: 6443 }],
    };
    const spec = { nodeName: 'h1', priorityClassName: 'system-node-critical', containers: [container] };
    await succeed(h1, `kubectl -n logs run gateway --image x --overrides '${JSON.stringify({ spec })}'`);
    await eventually(
      h1,
      "kubectl -n logs get pod gateway -o jsonpath={.status.message} | grep 'the API server uses'",
    );
  });

  // The result depends on the speed of the machine's cores.
  it('keep the API and the nodes up on a tenth of a core each', async () => {
    const setQuota = (micros) => {
      for (const directory of servers.flatMap((host) => host.cgroupDirectories()))
        for (const [name, value] of [
          ['cpu.cfs_quota_us', micros ?? -1],
          ['cpu.max', micros ?? 'max'],
        ])
          if (existsSync(join(directory, name))) writeFileSync(join(directory, name), String(value));
    };
    pauseMillis = 2000;
    const transitions =
      'kubectl get nodes -o jsonpath=\'{..conditions[?(@.type=="Ready")].lastTransitionTime} {..conditions[?(@.type=="Ready")].status}\'';
    await eventually(h1, 'kubectl wait --for=condition=Ready nodes --all --timeout 10s');
    const before = await succeed(outside, transitions);
    setQuota(10_000);
    const writes = [];
    for (const until = performance.now() + faultMillis; performance.now() < until; await sleep(3000))
      writes.push(await run(outside, `kubectl create configmap slow-${writes.length}`));
    setQuota();
    const failed = writes.filter(({ code }) => code !== 0);
    console.log(
      `${failed.length} of ${writes.length} writes failed`,
      failed.map(({ stderr }) => stderr),
    );
    await sleep(10_000);
    expect(await eventually(outside, transitions)).toBe(before);
    expect(failed.length / writes.length).toBeLessThanOrEqual(0.1);
    await expectServing();
  });
}
