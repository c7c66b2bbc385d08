/** Runs the scripts of `bench plan --script` unchanged on Kubernetes' own control plane. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { scriptPath } from '../../../src/host/program.ts';
import { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { requires } from '../../requirements.ts';
import { oneOf, seedsUpTo } from '../../thorough.ts';
import { findTool } from '../../tools.ts';
import { startComponent } from '../programs.ts';
import { FakeCluster } from './fake-cluster.ts';
import { clusterOf, generateSpareCluster, nodeOf } from './spare-cluster.ts';

const managerFlags = [
  '--controllers=deployment,replicaset,statefulset,disruption,nodelifecycle',
  // The fake nodes send no heartbeats.
  '--node-monitor-grace-period=10h',
];
const timeout = 900_000;
/** Reaching this fails the test. */
const stallMillis = 90_000;

const allRun = (pods, isSettled) => isSettled && pods.every(({ spec }) => spec.nodeName);
const isOld = ({ metadata }) => metadata.labels['pod-template-hash'] && !metadata.annotations;
const placesOf = (pods) => pods.map(({ metadata, spec }) => `${metadata.labels.app} ${spec.nodeName}`);

describe('the script of a plan', requires('kubernetes', 'kubectl', 'etcd'), () => {
  let server: ApiServerProcess;
  let components = [];
  beforeAll(async () => {
    const flags = ['--disable-admission-plugins=ServiceAccount,TaintNodesByCondition'];
    server = await ApiServerProcess.start({ flavour: 'kubernetes', store: 'etcd', flags });
    components = [
      startComponent('kubernetes', 'controller-manager', server, managerFlags, () => {}),
      startComponent('kubernetes', 'scheduler', server, [], () => {}),
    ];
  }, 120_000);
  afterAll(async () => {
    for (const child of components) child.kill('SIGKILL');
    await server?.close();
  }, 120_000);

  async function startAndPlan(generated, ...flags: string[]) {
    const cluster = new FakeCluster(server, generated);
    onTestFinished(async () => {
      // A controller may create a last pod while its owner is deleted.
      await cluster.syncUntil(async (pods) => pods.length === 0 || (await cluster.stop()));
      await server.requestOk('DELETE', '/api/v1/nodes');
    }, 120_000);
    await cluster.start();
    const dump = server.path('dump.json');
    writeFileSync(dump, await cluster.dump());
    // In this process, a search would block the connections to the server until they time out.
    const args = [
      'bench',
      'plan',
      dump,
      '--prices=1',
      '--json',
      `--script=${server.path('steps.sh')}`,
      ...flags,
    ];
    const { stdout } = await promisify(execFile)(process.execPath, [scriptPath('drydock'), ...args]);
    return { cluster, row: JSON.parse(stdout).rows.at(-1) };
  }

  /** `onRound` gets the script's process and its output so far. */
  async function runScript(cluster, flags = [], onRound = () => {}) {
    const files = [`--kubeconfig=${server.path('kubeconfig')}`, `--cache-dir=${server.path('cache')}`];
    const env = { PATH: `${dirname(findTool('kubectl'))}:${process.env.PATH}`, TIMEOUT_SECONDS: '90' };
    let output = '';
    let hasEnded = false;
    const child = execFile(
      'bash',
      [server.path('steps.sh'), ...files, ...flags],
      { env },
      () => (hasEnded = true),
    );
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
    await cluster.syncUntil(() => {
      onRound(child, output);
      return hasEnded;
    });
    return { code: child.exitCode, output };
  }

  async function cordoned() {
    const { items } = await server.requestOk('GET', '/api/v1/nodes');
    return items.filter(({ spec }) => spec.unschedulable).map(({ metadata }) => metadata.name);
  }

  it.for(oneOf(seedsUpTo(20)))('ends as predicted on cluster %i', { timeout }, async (seed) => {
    const generated = generateSpareCluster(seed);
    const { namespace } = generated;
    const shapes = seed % 2 === 0 ? ['--combine', '--shape=3x12c48g,price=1.1'] : [];
    const { cluster, row } = await startAndPlan(generated, '--cheapest', ...shapes);
    expect(row.removedNodes).not.toEqual([]);
    const added = row.nodes.filter(({ name }) => row.addedNodes.includes(name));
    const check = await runScript(cluster, ['--check']);
    expect(check.code, check.output).toBe(added.length > 0 ? 1 : 0);
    for (const [i, { name, zone }] of added.entries()) {
      expect(check.output).toContain(`first add ${name}: a ready node in zone ${zone} `);
      const cores = Number(/(\d+)c/.exec(name)[1]);
      await server.requestOk('POST', '/api/v1/nodes', nodeOf(namespace, `machine-${i}`, zone, cores));
    }
    const directed = row.steps.flatMap(({ action, pods }) => (/move|swap/.test(action) ? pods : []));
    console.log(`cluster ${seed}: ${added.length} new nodes, ${directed.length} directed pods`);

    const { code, output } = await runScript(cluster);
    expect(code, output).toBe(0);
    expect(await cordoned()).toEqual(row.removedNodes.toSorted());
    await cluster.kubectl('delete', 'nodes', ...row.removedNodes);
    let pods = await cluster.syncUntil(allRun, stallMillis);
    expect(pods.filter(({ spec }) => row.removedNodes.includes(spec.nodeName))).toEqual([]);

    expect(row.cheapest).toMatchObject({ obstacles: [], existing: [] });
    await cluster.kubectl('rollout', 'restart', '-n', namespace, 'deployments');
    pods = await cluster.syncUntil(
      (now, isSettled) => allRun(now, isSettled) && !now.some(isOld),
      stallMillis,
    );

    const lost = pods[seed % pods.length].spec.nodeName;
    await cluster.kubectl('taint', 'node', lost, 'lost:NoSchedule');
    await cluster.kubectl(
      'delete',
      'pods',
      '-n',
      namespace,
      `--field-selector=spec.nodeName=${lost}`,
      '--force',
    );
    await cluster.syncUntil(allRun, stallMillis);
  });

  it("swaps pods that need each other's room", { timeout }, async () => {
    const sizes = { a1: [4, 3], b1: [5, 2], c1: [2] };
    const applications = Object.entries(sizes).flatMap(([home, all]) =>
      all.map((cores) => ({ app: `${home}x${cores}`, kind: 'StatefulSet', cores, homes: [home] })),
    );
    const generated = clusterOf('swap', Object.keys(sizes), applications);
    const { cluster, row } = await startAndPlan(generated, '--cheapest', '--survive=none', '--replace=c1');
    const swap = row.steps.find(({ action }) => action === 'swap');
    const { code, output } = await runScript(cluster);
    expect(code, output).toBe(0);
    expect(placesOf(await cluster.syncUntil(allRun, stallMillis))).toEqual(
      expect.arrayContaining(swap.pods.map(({ pod, to }) => `${pod.split(/[/-]/)[1]} ${to}`)),
    );
  });

  it('restores its cordons if it is interrupted, and refuses a changed cluster', { timeout }, async () => {
    const web = { app: 'web', cores: 1, homes: ['a1', 'b1'] };
    const generated = clusterOf('stop', ['a1', 'b1', 'c1'], [web]);
    generated.nodes[2].spec = {
      unschedulable: true,
      taints: [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }],
    };
    const { cluster } = await startAndPlan(generated, '--drain=a1,c1');
    await cluster.kubectl('create', 'pdb', 'web', '-n', 'stop', '--selector=app=web', '--min-available=2');
    const stopped = await runScript(
      cluster,
      [],
      (child, output) => output.includes('evicting') && child.kill('SIGINT'),
    );
    expect(stopped.code, stopped.output).toBe(130);
    expect(await cordoned()).toEqual(['c1']);

    await cluster.kubectl('scale', '-n', 'stop', 'deployment/web', '--replicas=3');
    await cluster.syncUntil((pods) => pods.length === 3);
    expect(await runScript(cluster)).toEqual({
      code: 1,
      output: expect.stringContaining('only in the cluster: stop/web-'),
    });
    expect(await cordoned()).toEqual(['c1']);
  });
});
