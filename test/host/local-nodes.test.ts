import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';

import { mirrorPaths } from '../../src/host/namespaces/private-root.ts';
import { readCgroupUsage } from '../../src/host/node-usage.ts';
import { findWantedPorts } from '../../src/host/supervisor/node-address-ports.ts';
import { checkMounts } from '../../src/host/supervisor/node-files.ts';
import { parsePublications } from '../../src/host/supervisor/publications.ts';

function createHome() {
  const home = realpathSync(mkdtempSync(join(tmpdir(), 'drydock-nodes-')));
  onTestFinished(() => rmSync(home, { recursive: true }));
  mkdirSync(join(home, 'src/inner'), { recursive: true });
  return home;
}

describe('the files of a local node', () => {
  it('have the links that lead to a path, and not their neighbors', () => {
    const home = createHome();
    symlinkSync('src', join(home, 'link'));
    const { mounts, links } = mirrorPaths([], [join(home, 'link/inner')]);
    const inner = join(home, 'src/inner');
    expect(mounts.filter(({ source }) => source.startsWith(home))).toEqual([
      { source: inner, target: inner, isReadOnly: false },
    ]);
    expect(links).toContain(join(home, 'link'));
  });

  it.each([
    [['/src', '/var/lib/app', '/src/inner'], undefined],
    [['/'], 'root of the node'],
    [['/usr/src/app'], 'needs its /usr'],
    [['/var/lib'], 'needs its /var/lib/kubelet'],
    [['HOME'], 'needs its HOME/cluster'],
    [['HOME/cluster/x'], "cluster's directory"],
    [['/src', '/src/absent'], 'HOME/src/absent is missing'],
  ])('can have the targets %j, unless: %s', (targets, cause) => {
    const home = createHome();
    const source = join(home, 'src');
    const mounts = targets.map((target) => ({ source, target: target.replace('HOME', home) }));
    const check = () => checkMounts(join(home, 'cluster'), { path: 'c.yaml', mounts, agent: {}, paths: [] });
    if (cause === undefined) expect(check).not.toThrow();
    else expect(check).toThrow(cause.replace('HOME', home));
  });
});

it('measures a local node in cgroup v2', () => {
  const files = {
    'memory.current': '1000\n',
    'memory.stat': 'anon 600\ninactive_anon 5\ninactive_file 300\n',
    'cpu.stat': 'usage_usec 7\nuser_usec 4\n',
  };
  expect(readCgroupUsage((path) => files[path.replace('/sys/fs/cgroup/', '')] ?? '')).toEqual({
    cpuUsageNanos: 7000,
    workingSetBytes: 700,
    memory: { usageBytes: 1000, rssBytes: 600 },
  });
  expect(readCgroupUsage(() => '')).toBeUndefined();
});

describe('a publication', () => {
  const metadata = (name) => ({ namespace: 'default', name, creationTimestamp: '2026-01-01T00:00:00Z' });
  const service = {
    metadata: metadata('web'),
    spec: { type: 'LoadBalancer', ports: [{ port: 80, nodePort: 30_080 }] },
    status: { loadBalancer: { ingress: [{ ip: '127.0.0.2', ipMode: 'Proxy' }] } },
  };
  const pod = {
    metadata: metadata('p'),
    spec: { nodeName: 'n', containers: [{ ports: [{ hostPort: 80 }] }] },
  };

  it.each([
    [[], ['LoadBalancer 30080 undefined']],
    [['8081:80'], ['HostPort 80 8081', 'LoadBalancer 30080 undefined']],
    [['8081:default/web:80'], ['LoadBalancer 30080 8081']],
    [
      ['8081:80', '8082:hostPort:80'],
      ['HostPort 80 8082', 'LoadBalancer 30080 8081'],
    ],
  ])('of %j selects its port', (texts, expected) => {
    const found = findWantedPorts([service], [pod], parsePublications(texts))
      .filter(({ port }) => port.type !== 'NodePort')
      .map(({ port, targetPort, publication }) => `${port.type} ${targetPort} ${publication?.listen.port}`);
    expect(found).toEqual(expected);
  });

  it.each([[['8081:web:80']], [['8081:a/b:80', '8082:a/b:80']]])('of %j is rejected', (texts) => {
    expect(() => parsePublications(texts)).toThrow('invalid --publish');
  });
});
