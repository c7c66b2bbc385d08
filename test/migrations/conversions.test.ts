/** The conversions that the fixtures do not need. */
import { expect, it } from 'vitest';

import { splitIdOf } from '../../sim/application/findings/baseline-migration.ts';
import { migrateAgentConfig } from '../../src/migrations/agent-directory.ts';
import { migrateImage } from '../../src/migrations/image-list.ts';
import { migrateClusterPlan } from '../../src/migrations/local-cluster.ts';

/** `written` are the files of an agent's directory, oldest first. */
const filesOf = (written: readonly string[]) => ({
  list: (name) => written.filter((path) => path.startsWith(`${name}/`)).map((path) => path.split('/')[1]),
  changedAtMillis: (name) => 1 + written.findLastIndex((path) => path.startsWith(`${name}/`)),
});

it.each([
  [[], 'oci nftables'],
  [['isolation/report', 'network/kube-proxy.nft'], 'oci nftables'],
  [['isolation/tools', 'network/kube-proxy.nft'], 'process nftables'],
  [['isolation/report', 'network/routes.json'], 'oci userspace-bridge'],
  [['isolation/report', 'addresses/a'], 'oci userspace'],
  [['isolation/report', 'addresses/a', 'network/kube-proxy.nft'], 'oci nftables'],
  [['isolation/report', 'network/kube-proxy.nft', 'addresses/a'], 'oci userspace'],
  [['container-logs/a', 'network/kube-proxy.nft'], 'containerd nftables'],
  [['container-logs/a'], 'containerd userspace'],
])('an agent that has written %j, in that order, last ran with %s', (written, expected) => {
  const config = migrateAgentConfig({ registration: 'claimed', podNetwork: 'cluster' }, filesOf(written));
  expect(`${config.isolation.runtime} ${config.isolation.proxy}`).toBe(expected);
  expect(migrateAgentConfig(config, filesOf(['isolation/other']))).toEqual(config);
});

it('an agent with loopback pods last ran with the userspace proxy', () => {
  const stored = {
    kubeletListen: { host: '10.0.0.2' },
    serviceCidr: '10.96.0.0/16',
    podCidr: '127.112.0.0/24',
  };
  expect(migrateAgentConfig(stored, filesOf([]))).toEqual({
    ...stored,
    mode: 'multi-host',
    registration: 'claimed',
    podNetwork: 'loopback',
    isolation: { runtime: 'oci', lacks: [], proxy: 'userspace' },
  });
});

it("an image gets Docker Hub's current name, and keeps the format of its layers", () => {
  const tags = ['index.docker.io/nginx:1', 'docker.io/library/nginx:1', 'index.docker.io/a/b:1', 'r.io/c:1'];
  expect(migrateImage({ id: 'a', tags, digests: ['index.docker.io/nginx@sha256:0'] })).toStrictEqual({
    id: 'a',
    tags: ['docker.io/library/nginx:1', 'docker.io/a/b:1', 'r.io/c:1'],
    digests: ['docker.io/library/nginx@sha256:0'],
    importedNames: [],
    retiredLayers: [],
  });
});

it('a local cluster keeps all its agents', () => {
  const names = ['agent-1', 'agent-10', 'agent-2', 'agent-99', 'server-1'];
  expect(migrateClusterPlan({}, 'file', names)).toEqual({ version: 3, agents: 10 });
  expect(migrateClusterPlan({ version: 2, agents: 1 }, 'file', names)).toEqual({ version: 3, agents: 1 });
  expect(() => migrateClusterPlan({ version: 4 }, 'file', names)).toThrow('from a newer release');
});

it.each([
  ['missing-reference/Deployment/default/web', 'security-context/Deployment/default/web'],
  ['job-never-ends/CronJob/default/backup', 'job-blocks-schedule/CronJob/default/backup'],
  ['single-replica/Deployment/default/job-never-ends', 'single-replica/Deployment/default/job-never-ends'],
])('the entry %s of a baseline accepts %s', (id, accepted) => {
  expect(splitIdOf(id)).toBe(accepted);
});
