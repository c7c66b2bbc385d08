/**
 * PostgreSQL on a CSI volume and an NFS volume (storage.yaml), and a gang on a device plugin's GPUs (gang.yaml). h1 is
 * the server. h2 has the isolation level `oci`, and shared mounts as under systemd. h3 has the level `namespaces` and
 * private mounts. The tests are consecutive steps.
 */

import { execFile } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { adminKubeconfig } from '../../sim/test-hosts/hosted-cluster.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { findTool, toolCache } from '../tools.ts';
import { succeed } from './host-commands.ts';
import { TestCluster } from './test-cluster.ts';

const execute = promisify(execFile);
const source = resolve(import.meta.dirname, '../..');
/** A bound for one step on a busy machine, not an expected duration. */
const millisMax = 180_000;
const poll = (read) => expect.poll(read, { timeout: millisMax, interval: 1000 });
/** Needs no NFS in the kernel. It binds the export's path, or hangs like a mount from a server that is down. */
const mountNfs = '#!/bin/sh\ncase $1 in up.test:*) mount --bind "${1#*:}" "$2" ;; *) sleep 1000 ;; esac\n';
/** A user's queue policy, which starts no job with just one GPU. */
const policy = `export const policy = () => ({
  schedule(pass) {
    for (const job of pass.pending) if (job.size.gpus !== 1) pass.start(job);
  },
});`;

describe(
  'volumes and devices on hosts that fail',
  { ...requires('test-hosts', 'oci', 'workloads', 'kubectl'), timeout: 2 * millisMax },
  () => {
    let directory, hosts, h1, h2, h3, cluster, gpus;
    let hasFailed = false;

    const shell = (host, script) => succeed(host.run('sh', ['-ec', script]));
    const kubectl = (...args) =>
      succeed(h1.run(findTool('kubectl'), ['--kubeconfig', adminKubeconfig, ...args]));
    const get = (object, path) => kubectl('get', object, `--output=jsonpath=${path}`);
    const sql = (query) => kubectl('exec', 'postgres-0', '--', 'psql', '-qAtc', query);
    const readRows = () => sql("SELECT string_agg(step, ' ') FROM steps");
    /** Returns the last path segment and the ID of each mount of PostgreSQL's volumes. */
    const mountsOn = (host) =>
      shell(
        host,
        String.raw`sed -nE 's,^([0-9]+) .* /var/lib/\S*/(dumps|globalmount|mount) .*,\2 \1,p' /proc/self/mountinfo | sort`,
      );
    const allMounts = /^dumps \d+\nglobalmount \d+\nmount \d+$/;
    const offeredGpus = () => get('nodes', String.raw`{.items[*].status.allocatable.nvidia\.com/gpu}`);
    /** Returns the node, the device numbers and the allocation of each pod of the gang. */
    const readGpus = () =>
      Promise.all(
        [0, 1, 2, 3].map((i) =>
          kubectl(
            'exec',
            `gang-${i}`,
            '--',
            'sh',
            '-ec',
            'echo $NODE $(stat -c %t:%T /dev/gpu) $ALLOCATION </dev/gpu',
          ),
        ),
      );

    const startAgent = (host) =>
      cluster.launchAgent(host, undefined, ['--runtime', host === h2 ? 'oci' : 'namespaces']).ready;

    async function startNode(host) {
      await succeed(host.run('mount', ['--bind', `${directory}/sbin`, '/usr/local/sbin']));
      if (host === h2) await shell(host, 'mount --make-rshared /');
      await startAgent(host);
    }

    /** Does the work of the driver's attacher, once the volume's only attachment is that to `host`. */
    async function attachTo(host) {
      await poll(() => get('volumeattachments', '{.items[*].spec.nodeName}')).toBe(host.name);
      expect(await mountsOn(host)).not.toContain('mount');
      const name = await get('volumeattachments', '{.items[0].metadata.name}');
      await kubectl(
        'patch',
        'volumeattachment',
        name,
        '--subresource=status',
        '--patch={"status":{"attached":true}}',
      );
    }

    beforeAll(async () => {
      directory = await mkdtemp(join(tmpdir(), 'drydock-storage-'));
      for (const name of ['sbin', 'export']) await mkdir(join(directory, name));
      await chmod(`${directory}/export`, 0o777);
      await writeFile(`${directory}/sbin/mount.nfs`, mountNfs, { mode: 0o755 });
      await writeFile(`${directory}/policy.ts`, policy);
      await execute('mkfs.ext4', ['-q', `${directory}/disk`, '256M']);
      const values = { directory, source, node: process.execPath };
      const manifest = await readFile(join(import.meta.dirname, 'storage.yaml'), 'utf8');
      await writeFile(
        `${directory}/storage.yaml`,
        manifest.replaceAll(/\{\{(\w+)\}\}/g, (_match, name) => values[name]),
      );

      hosts = await TestHosts.create(3);
      [h1, h2, h3] = hosts.all;
      cluster = new TestCluster(h1);
      const root = join(toolCache, 'workloads/postgres');
      await Promise.all([
        execute(drydock, [
          'image',
          'build',
          root,
          '--tag=drydock.test/postgres:1',
          `--output=${directory}/image`,
        ]),
        cluster.launchServer(h1, ['--failover', 'fast', '--policy', `${directory}/policy.ts`]).ready,
      ]);
      await Promise.all(
        [h2, h3].map(async (host) => {
          await startNode(host);
          await succeed(cluster.run(host, 'image', 'import', `${directory}/image`));
        }),
      );
    }, 2 * millisMax);

    beforeEach(({ onTestFailed, skip }) => {
      skip(hasFailed, 'an earlier step failed');
      onTestFailed(async () => {
        hasFailed = true;
        console.log(await kubectl('get', 'pods,volumeattachments,events'));
        console.log(await kubectl('logs', '--selector=app', '--prefix', '--ignore-errors'));
      }, millisMax);
    });

    afterAll(async () => {
      await hosts?.close();
      await rm(directory, { recursive: true, force: true });
    }, millisMax);

    it('mounts the volumes beside a pod whose NFS server is down', async () => {
      await poll(() => kubectl('cordon', 'h3')).toContain('cordoned');
      await poll(() => kubectl('apply', '--filename', `${directory}/storage.yaml`)).toContain('pod/waiting');
      await attachTo(h2);
      await poll(() => sql('SELECT 1')).toBe('1');
      await sql("CREATE TABLE steps AS SELECT 'first' AS step");
      expect(await mountsOn(h2)).toMatch(allMounts);
      await poll(() => kubectl('events', '--for=pod/waiting')).toMatch(
        /FailedMount.*mount.nfs has not finished/,
      );
      await kubectl('delete', 'pod', 'waiting');
      await poll(() => shell(h2, 'pgrep -x mount.nfs || :')).toBe('');
    });

    it('does not clean a local-path volume that contains a bind mount', async () => {
      await poll(() => get('pod/local', '{.status.phase}')).toBe('Succeeded');
      await shell(h2, 'cd /var/lib; mkdir -p mine/kept; mount --bind mine drydock/volumes/pvc-*/inner');
      await kubectl('delete', 'pod', 'local');
      await poll(() => kubectl('events', '--all-namespaces')).toMatch(
        /VolumeFailedDelete.*inner: unmount it/,
      );
      expect(await shell(h2, 'ls /var/lib/mine')).toBe('kept');
    });

    it("gives distinct devices to a gang that a user's queue policy starts", async () => {
      await kubectl('uncordon', 'h3');
      await poll(offeredGpus).toBe('2 2');
      await kubectl('apply', '--filename', join(import.meta.dirname, 'gang.yaml'));
      await poll(() => get('statefulset/gang', '{.status.readyReplicas}')).toBe('4');
      await poll(async () => (gpus = await readGpus())).toHaveLength(4);
      expect(gpus.map((line) => /^(.*) [\w-]{36}$/.exec(line)?.[1]).toSorted()).toEqual([
        'h2 1:5',
        'h2 1:7',
        'h3 1:5',
        'h3 1:7',
      ]);
      expect(await get('pod/single', '{.spec.nodeName}')).toBe('');
    });

    it("keeps the mounts and the container across an agent's restart", async () => {
      const readState = async () => [await sql('SELECT pg_postmaster_start_time()'), await mountsOn(h2)];
      const before = await readState();
      expect(await cluster.processOf(h2).stop()).toBe(0);
      await startAgent(h2);
      await poll(() => kubectl('get', '--raw=/api/v1/nodes/h2/proxy/metrics')).toMatch(
        /csi.*actual_state_of_world"\} 1/,
      );
      await poll(readState).toEqual(before);
    });

    it('makes the device plugin register with the restarted agent', async () => {
      await cluster.processOf(h2).waitForOutput('nvidia.com/gpu', millisMax);
      await poll(offeredGpus).toBe('2 2');
    });

    it('moves PostgreSQL to another host with its data after a power cut', async () => {
      await sql("INSERT INTO steps VALUES ('cut')");
      await h2.crash({ silently: true });
      await kubectl('taint', 'node', 'h2', 'node.kubernetes.io/out-of-service=nodeshutdown:NoExecute');
      await attachTo(h3);
      await poll(readRows).toBe('first cut');
    });

    it('mounts them again after a reboot, and only on the new host', async () => {
      const uid = await get('pod/postgres-0', '{.metadata.uid}');
      await sql("INSERT INTO steps VALUES ('reboot')");
      await h3.crash();
      await Promise.all([h2, h3].map((host) => host.boot().then(() => startNode(host))));
      await poll(() => get('node/h2', '{.spec.taints}')).not.toContain('out-of-service');
      await poll(readRows).toBe('first cut reboot');
      expect(await get('pod/postgres-0', '{.metadata.uid}')).toBe(uid);
      expect(await mountsOn(h3)).toMatch(allMounts);
      await poll(() => get('node/h2', '{.status.volumesInUse}')).toBe('');
      // Only the empty directories of the pods that are still on the node remain.
      const uids = (await get('pods', '{.items[?(@.spec.nodeName=="h2")].metadata.uid}')).split(' ');
      const entries = () => readdirSync(h2.pathOf('/var/lib/kubelet/pods'), { recursive: true });
      await poll(() => entries().filter((entry) => !uids.includes(entry))).toEqual([]);
      expect(await mountsOn(h2)).toBe('');
    });

    it('gives the gang the same devices after the reboots', async () => {
      await poll(readGpus).toEqual(gpus);
    });

    it('keeps the data of volumes when the host is uninstalled while they are mounted', async () => {
      await sql("COPY steps TO '/dumps/steps'");
      expect(await cluster.processOf(h3).stop()).toBe(0);
      await succeed(cluster.run(h3, 'uninstall', '--yes'));
      expect(await mountsOn(h3)).toBe('');
      expect(existsSync(h3.pathOf('/var/lib/kubelet'))).toBe(false);
      expect(await readFile(`${directory}/export/steps`, 'utf8')).toBe('first\ncut\nreboot\n');
      await kubectl('taint', 'node', 'h3', 'node.kubernetes.io/out-of-service=nodeshutdown:NoExecute');
      // After a planned stop the node stays Ready for most of a minute, which would keep the pod.
      await kubectl('delete', 'pod', 'postgres-0', '--force');
      await attachTo(h2);
      await poll(readRows).toBe('first cut reboot');
    });
  },
);
