/** Three hosts with a fence command, whose power switch this test operates. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { isNodeReady, isOutOfService } from '../../src/api/nodes/node-state.ts';
import { isPodReady } from '../../src/api/pods/state.ts';
import { configMaps, nodes, pods, statefulSets } from '../../src/client/resources.ts';
import { requires } from '../requirements.ts';
import { TestCluster } from './test-cluster.ts';

const poll = (read) => expect.poll(read, { timeout: 120_000, interval: 250 });

describe('a fence command', { ...requires('test-hosts'), timeout: 300_000 }, () => {
  let directory, hosts, cluster, flags;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'drydock-fencing-'));
    const script = `#!/bin/sh\ncd ${directory}; echo "$@" >>requests\nuntil [ -e "$1.off" ]; do sleep 0.1; done\n`;
    writeFileSync(`${directory}/fence`, script, { mode: 0o755 });
    flags = ['--agent', '--fence-command', `${directory}/fence`];
    hosts = await TestHosts.create(3);
    cluster = new TestCluster(hosts.all[0]);
    for (const host of hosts.all) await cluster.startServer(host, flags);
  }, 240_000);

  afterAll(async () => {
    await hosts?.close();
    rmSync(directory, { recursive: true, force: true });
  });

  it("moves a StatefulSet's pod only once its host is off, and lets the host return", async () => {
    let client = cluster.client(...hosts.all);
    const readNode = (name) => client.resource(nodes).get(name);
    const readyNode = async () =>
      (await client.resource(pods).list({ namespace: 'default' })).items.find(isPodReady)?.spec.nodeName;
    await poll(async () => (await client.resource(nodes).list()).items.filter(isNodeReady)).toHaveLength(3);
    const data = { 'grace-period': '20s' };
    await client
      .resource(configMaps)
      .create(
        { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'drydock-failover' }, data },
        'kube-system',
      );
    const labels = { app: 'writer' };
    const command = ['sh', '-c', 'while echo $NODE >>/data/writes; do sleep 0.1; done'];
    const env = [{ name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }];
    const spec = {
      containers: [
        { name: 'main', image: 'host', command, env, volumeMounts: [{ name: 'data', mountPath: '/data' }] },
      ],
      volumes: [{ name: 'data', hostPath: { path: directory } }],
    };
    await client.resource(statefulSets).create(
      {
        apiVersion: 'apps/v1',
        kind: 'StatefulSet',
        metadata: { name: 'writer' },
        spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
      },
      'default',
    );
    await poll(readyNode).toBeDefined();
    const name = await readyNode();
    const lost = hosts.all.find((host) => host.name === name);
    client = cluster.client(...hosts.all.filter((host) => host !== lost));

    // The host is only cut off, so its pod keeps writing.
    await hosts.partition(lost);
    await poll(() => existsSync(`${directory}/requests`)).toBe(true);
    await new Promise((resume) => setTimeout(resume, 3000));
    expect(await readNode(name)).not.toSatisfy(isOutOfService);
    await lost.crash({ silently: true });
    writeFileSync(`${directory}/${name}.off`, '');
    const writers = () =>
      readFileSync(`${directory}/writes`, 'utf8')
        .trim()
        .split('\n')
        .filter((one, i, all) => one !== all[i - 1]);
    await poll(async () => ![name, undefined].includes(await readyNode())).toBe(true);
    expect(await readNode(name)).toSatisfy(isOutOfService);

    await hosts.heal();
    await lost.boot();
    await cluster.startServer(lost, flags);
    await poll(() => readNode(name)).toSatisfy((node) => isNodeReady(node) && !isOutOfService(node));
    expect(writers()).toEqual([name, await readyNode()]);
    expect(readFileSync(`${directory}/requests`, 'utf8')).toBe(`${name}\n`);
  });
});
