import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import type { Node } from '../../src/api/types/node.ts';
import type { Container, Pod } from '../../src/api/types/pod.ts';
import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import { SchedulingCycle, type Decision } from '../../src/scheduler/cycle/cycle.ts';
import { plugins } from '../../src/scheduler/plugins/registry.ts';
import { atMinorVersion } from '../../src/scheduler/policies/kubernetes-version.ts';
import { PodViews } from '../../src/scheduler/state/pod-view.ts';
import { bench, workspace } from '../bench/bench-command.ts';
import { ApiServerProcess } from '../e2e/apiserver-process.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { unnamedNode, unnamedPod } from '../scheduler/cluster-arbitraries.ts';
import { oneOf, seedsUpTo, shareOf } from '../thorough.ts';
import { collectionOf, generateDump } from './generated-dump.ts';
import { startComponent } from './programs.ts';

const seeds = oneOf(seedsUpTo(30));
const dumpSeeds = shareOf(seedsUpTo(200), 50);
const nodeCount = 20;
const podCount = 100;
/** Older pods are deleted, so that the cluster never fills up. */
const placedMax = 15;

const nodeInfo = { kubeletVersion: 'v1.34.3' };

/** A scheduler's results for a pod: the feasible nodes, and `node plugin score` for each score above 0. */
interface Findings {
  readonly nodes: Set<string>;
  readonly scores: Set<string>;
}

/** The relevant fields of a line in kube-scheduler's log. */
interface Line {
  readonly msg?: string;
  readonly pod?: { readonly name: string; readonly namespace: string };
  readonly node?: string | { readonly name: string };
  readonly plugin?: string;
  readonly score?: number;
}

describe('the real kube-scheduler', requires('kubernetes'), () => {
  it.each(seeds)(
    'finds the same feasible nodes and scores as drydock, in cluster %i',
    { timeout: 180_000 },
    async (seed) => {
      const server = await startServer();
      const cache = await populateCluster(server, seed);
      const lines = startScheduler(server, /Plugin scored|Successfully bound|Unable to schedule/);
      const defaults = Object.values(plugins).map(({ make, weight }) => ({ plugin: make(), weight }));
      const cycle = new SchedulingCycle(
        atMinorVersion({ name: 'p', plugins: defaults, tieBreak: 'first', seed: 0, sampling: 'all' }, 34),
        () => 0,
      );
      const views = new PodViews();
      const placed: Pod[] = [];
      const remove = async (pod: Pod): Promise<void> => {
        await server.requestOk('DELETE', `${pathOf(pod)}?gracePeriodSeconds=0`);
        cache.remove(pod.metadata.uid);
      };
      let scoreCount = 0;
      for await (const pod of validPods(server, seed)) {
        const linesOfPod = (): readonly Line[] =>
          lines.filter((line) => line.pod?.name === pod.metadata.name);
        await eventually('kube-scheduler decides', 60_000, () =>
          linesOfPod().some(({ plugin }) => plugin === undefined),
        );
        const findings = findingsOf(cycle.decide(views.of(pod), cache.snapshot(), { explain: true }));
        expect(findings, JSON.stringify(pod.spec)).toEqual(findingsIn(linesOfPod()));
        scoreCount += findings.scores.size;
        if (findings.nodes.size === 0) {
          await remove(pod);
          continue;
        }
        cache.confirm(views.of((await server.requestOk('GET', pathOf(pod))) as unknown as Pod));
        if (placed.push(pod) > placedMax) await remove(placed.shift()!);
      }
      expect(scoreCount).toBeGreaterThan(podCount);
    },
  );

  it(
    'finds the same feasible nodes and scores as `bench replay` does for a dump',
    { timeout: 1_800_000 },
    async () => {
      const server = await startServer();
      const lines = startScheduler(
        server,
        /Plugin scored|Successfully bound|Unable to schedule|"AssumePodVolumes"|Add event for scheduled pod/,
      );
      const files = workspace();
      let [attempts, scoreCount] = [0, 0];
      // kube-scheduler handles bound and pending pods in separate goroutines, so an attempt could overtake these.
      const untilCached = (bound) => {
        const isCached = ({ metadata: { name, namespace } }) =>
          lines.some(({ pod }) => pod?.name === name && pod.namespace === namespace);
        return vi.waitUntil(() => bound.every(isCached), { timeout: 60_000, interval: 5 });
      };
      const decide = async (manifest, hasUnboundClaim: boolean): Promise<Findings> => {
        const pod = { ...manifest, metadata: { ...manifest.metadata, name: `attempt-${attempts++}` } };
        const own = () => lines.filter((line) => line.pod?.name === pod.metadata.name);
        lines.length = 0;
        await server.requestOk('POST', collectionOf(pod), pod);
        // A pod that is deleted before it is bound would hold its node for a while.
        const isEnd = ({ msg }: Line) =>
          /bound|Unable/.test(msg) || (hasUnboundClaim && msg === 'AssumePodVolumes');
        await vi.waitUntil(() => own().some(isEnd), { timeout: 60_000, interval: 5 });
        await server.requestOk('DELETE', `${pathOf(pod)}?gracePeriodSeconds=0`);
        return findingsIn(own());
      };
      for (const seed of dumpSeeds) {
        const { items, pending } = await generateDump(server, seed);
        await untilCached(items.filter(({ kind, spec }) => kind === 'Pod' && spec.nodeName !== undefined));
        files.write(
          `${seed}.json`,
          JSON.stringify({
            kind: 'List',
            items: items.map((item) =>
              item.kind === 'Node' ? { ...item, status: { ...item.status, nodeInfo } } : item,
            ),
          }),
        );
        const trace = `${files.path(`${seed}.json`)},placement=keep`;
        await bench('replay', '--trace', trace, '--policies', 'kube-default', '--out', files.path('out'));
        for (const line of files.read('out/explanations-kube-default-1.jsonl').trim().split('\n')) {
          const { pod: key, node: nodeName, scored } = JSON.parse(line);
          const pod = pending.find(({ metadata }) => key.endsWith(`/${metadata.name}`));
          const isLast = pod === pending.at(-1);
          const findings = findingsIn(
            scored.flatMap(({ node, plugins: parts }) =>
              scored.length === 1
                ? { node }
                : Object.entries(parts).map(([plugin, score]) => ({ node, plugin, score })),
            ),
          );
          expect.soft(findings, `dump ${seed}: ${JSON.stringify(pod)}`).toEqual(await decide(pod, isLast));
          scoreCount += findings.scores.size;
          if (isLast) break;
          // The two break ties differently, so the cluster follows the replay.
          if (nodeName === null) continue;
          await server.requestOk('POST', collectionOf(pod), { ...pod, spec: { ...pod.spec, nodeName } });
          await untilCached([pod]);
        }
        for (const { metadata } of items.filter(({ kind }) => kind === 'Namespace'))
          await server.requestOk('DELETE', `/api/v1/namespaces/${metadata.name}/pods?gracePeriodSeconds=0`);
        await server.requestOk('DELETE', '/api/v1/nodes');
      }
      expect(scoreCount).toBeGreaterThan(dumpSeeds.length);
    },
  );
});

async function startServer(): Promise<ApiServerProcess> {
  const flags = ['--disable-admission-plugins=ServiceAccount,TaintNodesByCondition,RuntimeClass'];
  const server = await ApiServerProcess.start({ flags });
  onTestFinished(() => server.close());
  return server;
}

/** Starts kube-scheduler, and returns a list that receives the matching lines of its log. */
function startScheduler(server: ApiServerProcess, pattern: RegExp): Line[] {
  const lines: Line[] = [];
  const real = startComponent(
    'kubernetes',
    'scheduler',
    server,
    ['--logging-format=json', '-v=10'],
    (line) => {
      if (pattern.test(line)) lines.push(JSON.parse(line) as Line);
    },
  );
  onTestFinished(() => void real.kill('SIGKILL'));
  return lines;
}

/**
 * Creates nodes, a second namespace and a Service on the server, and returns a scheduler cache with the same
 * objects.
 */
async function populateCluster(server: ApiServerProcess, seed: number): Promise<SchedulerCache> {
  const cache = new SchedulerCache();
  for (const [index, make] of (
    await fc.sample(unnamedNode, { seed, numRuns: nodeCount, plugins: [fc.unbiased()] })
  ).entries()) {
    const { metadata, spec, status } = make(`node-${index}`);
    // All images get one size, because kube-scheduler uses the first size that any node reports for an image.
    const images = status?.images?.map((image) => ({ ...image, sizeBytes: 700_000_000 }));
    const node = {
      metadata: { ...metadata, resourceVersion: '' },
      spec: { ...spec, taints: spec.taints?.slice(0, 1) },
      status: { ...status, images },
    };
    cache.setNode((await server.requestOk('POST', '/api/v1/nodes', node)) as unknown as Node);
  }
  const [labels, selector] = [{ team: 'x' }, { app: 'web' }];
  await server.requestOk('POST', '/api/v1/namespaces', { metadata: { name: 'prod', labels } });
  await server.requestOk('POST', '/api/v1/namespaces/default/services', {
    metadata: { name: 'web' },
    spec: { selector, clusterIP: 'None' },
  });
  cache.setObject('namespaces', 'default', {});
  cache.setObject('namespaces', 'prod', labels);
  cache.setObject('services', 'default/web', selector);
  return cache;
}

/** Creates random pods one at a time, and skips those that the server rejects as invalid. */
async function* validPods(server: ApiServerProcess, seed: number): AsyncGenerator<Pod> {
  const complete = (prefix: string) => (container: Container, index: number) => {
    const requests = container.resources?.requests;
    return { ...container, name: `${prefix}-${index}`, resources: { limits: requests } };
  };
  let count = 0;
  for (const make of await fc.sample(unnamedPod, {
    seed,
    numRuns: 20 * podCount,
    plugins: [fc.unbiased()],
  })) {
    const { metadata, spec } = make(`pod-${count}`);
    const { status, body } = await server.request('POST', `/api/v1/namespaces/${metadata.namespace}/pods`, {
      metadata: { ...metadata, resourceVersion: '' },
      spec: {
        ...spec,
        containers: spec.containers.map(complete('main')),
        initContainers: spec.initContainers?.map(complete('init')),
      },
    });
    if (status === 422) continue;
    yield body as unknown as Pod;
    if (++count === podCount) return;
  }
  throw new Error(`only ${count} pods were valid`);
}

function pathOf({ metadata }: Pod): string {
  return `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
}

function findingsIn(lines: readonly Line[]): Findings {
  const nodes = lines.flatMap(({ node }) => (typeof node === 'object' ? node.name : (node ?? [])));
  const scores = lines.filter(({ score = 0 }) => score > 0);
  return {
    nodes: new Set(nodes),
    scores: new Set(scores.map(({ node, plugin, score }) => `${node as string} ${plugin} ${score}`)),
  };
}

function findingsOf(decision: Decision): Findings {
  const { scores = [], parts = [] } = decision.type === 'scheduled' ? (decision.explanation ?? {}) : {};
  const lines = scores.flatMap(({ node }, index) =>
    // kube-scheduler does not score if only one node is feasible.
    parts.map(({ plugin, weight, scores: given }) => ({
      node,
      plugin,
      score: scores.length > 1 ? weight * given[index]! : 0,
    })),
  );
  return findingsIn(lines);
}
