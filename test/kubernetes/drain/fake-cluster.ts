import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { vi } from 'vitest';

import { fakePodStatus } from '../../../sim/cluster/containers/fake-status.ts';
import type { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { findTool } from '../../tools.ts';
import { collectionOf } from '../generated-dump.ts';

/** Reaching the timeout fails the test. It never decides whether a drain hangs. */
const polling = { timeout: 400_000, interval: 400 };

const conditionOf = ({ status }, type) => status.conditions?.find((each) => each.type === type);
const isReady = (pod) => conditionOf(pod, 'Ready')?.status === 'True';
const podsOf = (app, pods) => pods.filter(({ metadata }) => metadata.labels.app === app);

/** A generated cluster on a real control plane. This class does the work of its kubelets. */
export class FakeCluster {
  readonly #server: ApiServerProcess;
  readonly #cluster;

  constructor(server: ApiServerProcess, cluster) {
    this.#server = server;
    this.#cluster = cluster;
  }

  /** Binds the pods before their nodes exist, so that the seed decides the placement, and not the scheduler. */
  async start(): Promise<void> {
    const { objects, nodes, placement } = this.#cluster;
    for (const object of objects) await this.#server.requestOk('POST', collectionOf(object), object);
    await vi.waitUntil(async () => {
      const { pods, isSettled } = await this.#sync();
      for (const [app, homes] of placement) {
        const own = podsOf(app, pods);
        let next = own.filter(({ spec }) => spec.nodeName).length;
        for (const { metadata } of own.filter(({ spec }) => !spec.nodeName)) {
          const index = metadata.labels['apps.kubernetes.io/pod-index'] ?? next++;
          await this.#server.requestOk('POST', `${this.#pathOf(metadata)}/binding`, {
            metadata: { name: metadata.name },
            target: { name: homes[index] },
          });
        }
      }
      return isSettled && pods.every(({ spec }) => spec.nodeName);
    }, polling);
    for (const node of nodes) await this.#server.requestOk('POST', collectionOf(node), node);
  }

  async dump(): Promise<string> {
    const { namespace } = this.#cluster;
    const kinds = 'nodes,pods,deploy,rs,sts,jobs,pdb,pvc,pv';
    return (await this.kubectl('get', kinds, '-A', '-l', `case=${namespace}`, '-o', 'json')).stdout;
  }

  /** Runs `kubectl drain`, and returns the pods at which it first fails or hangs. There are none if it finishes. */
  async drain() {
    const { drained, namespace } = this.#cluster;
    // The node lifecycle controller would add this taint, but it would also find the fake nodes unreachable.
    const taints = [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }];
    for (const name of drained)
      await this.#server.requestOk(
        'PATCH',
        `/api/v1/nodes/${name}`,
        { spec: { taints } },
        { 'content-type': 'application/merge-patch+json' },
      );
    const running = this.kubectl('drain', ...drained, '--ignore-daemonsets', '--delete-emptydir-data');
    const { child } = running;
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
    let failure;
    const ended = running.catch((error) => (failure = error));
    let stuckState;
    try {
      return await vi.waitUntil(async () => {
        const { pods, isSettled } = await this.#sync();
        if (child.exitCode === 0) return [];
        const [refusal] = /unable to drain node.*continuing/s.exec(output)?.[0].split('continuing') ?? [];
        const refused = pods.filter(({ metadata }) => refusal?.includes(metadata.name));
        if (refused.length > 0) return refused;
        if (failure) throw failure;
        const node = drained.find((name) => !output.includes(`node/${name} drained`));
        const left = pods.filter(({ spec }) => node !== undefined && spec.nodeName === node);
        const wereTried = left.every(({ metadata }) =>
          output.includes(`evicting pod ${namespace}/${metadata.name}`),
        );
        if (!isSettled || left.length === 0 || !wereTried || (await this.#canEvictAny(left))) return false;
        const state = pods.flatMap(({ metadata, spec }) => (spec.nodeName ? metadata.uid : [])).join();
        if (state === stuckState) return left;
        stuckState = state;
        // The scheduler may have rejected a pod in an earlier state, so it must reject a new one too.
        for (const { metadata } of pods.filter(({ spec }) => !spec.nodeName)) await this.#delete(metadata);
        return false;
      }, polling);
    } finally {
      child.kill();
      await ended;
    }
  }

  /** Does the kubelets' work until `isDone` accepts the pods, and returns them. */
  syncUntil(isDone, timeout = polling.timeout) {
    return vi.waitUntil(
      async () => {
        const { pods, isSettled } = await this.#sync();
        return (await isDone(pods, isSettled)) && pods;
      },
      { ...polling, timeout },
    );
  }

  /** Keeps the scheduler from retrying this cluster's pending pods while other clusters run. */
  async stop(): Promise<void> {
    for (const kind of ['Deployment', 'ReplicaSet', 'StatefulSet', 'Job', 'Pod'])
      await this.#server.requestOk('DELETE', this.#collection(kind), {
        gracePeriodSeconds: 0,
        propagationPolicy: 'Background',
      });
  }

  /** Starts and stops pods. The cluster is settled if no kubelet, controller or scheduler has work left. */
  async #sync() {
    const pods = await this.#list('Pod');
    const budgets = await this.#list('PodDisruptionBudget');
    let isSettled =
      this.#hasAllReplicas(pods) && budgets.every((budget) => isUpToDate(budget, budgets, pods));
    for (const pod of pods) {
      const { metadata, spec, status } = pod;
      if (metadata.deletionTimestamp) {
        isSettled = false;
        // A budget that has not seen the deletion would count a new pod of the same name as disrupted.
        if (!budgets.some((budget) => budget.status.disruptedPods?.[metadata.name]))
          await this.#delete(metadata);
      } else if (!spec.nodeName)
        isSettled &&=
          conditionOf(pod, 'PodScheduled')?.reason === 'Unschedulable' && !status.nominatedNodeName;
      else if (status.phase === 'Pending') {
        isSettled = false;
        const state = metadata.labels.app === 'failing' ? 'unready' : 'ready';
        await this.#server.request('PUT', `${this.#pathOf(metadata)}/status`, {
          ...pod,
          status: { ...status, ...fakePodStatus(pod, state, Date.now()) },
        });
      }
    }
    return { pods, isSettled };
  }

  #hasAllReplicas(pods): boolean {
    const { objects, placement } = this.#cluster;
    return [...placement].every(([app, homes]) => {
      const own = podsOf(app, pods);
      const { spec } = objects.find(({ metadata }) => metadata.name === app);
      // An ordered StatefulSet creates no pod beyond one that is not ready.
      const waits =
        spec.podManagementPolicy === 'OrderedReady' &&
        own.some((pod, i) => pod.metadata.name === `${app}-${i}` && !isReady(pod));
      return waits || own.length === homes.length;
    });
  }

  async #canEvictAny(pods): Promise<boolean> {
    for (const { metadata } of pods) {
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: metadata.name } };
      const { body } = await this.#server.request(
        'POST',
        `${this.#pathOf(metadata)}/eviction?dryRun=All`,
        eviction,
      );
      if (!/violate the pod's disruption budget|more than one PodDisruptionBudget/.test(body.message))
        return true;
    }
    return false;
  }

  /** A pod that has changed meanwhile is left for the next round. */
  #delete(metadata) {
    const preconditions = { resourceVersion: metadata.resourceVersion };
    return this.#server.request('DELETE', this.#pathOf(metadata), { gracePeriodSeconds: 0, preconditions });
  }

  async #list(kind: string) {
    return (await this.#server.requestOk('GET', this.#collection(kind))).items;
  }

  #collection(kind: string): string {
    return collectionOf({ kind, metadata: { namespace: this.#cluster.namespace } });
  }

  #pathOf({ name }): string {
    return `${this.#collection('Pod')}/${name}`;
  }

  kubectl(...args: string[]) {
    const files = [
      `--kubeconfig=${this.#server.path('kubeconfig')}`,
      `--cache-dir=${this.#server.path('cache')}`,
    ];
    return promisify(execFile)(findTool('kubectl'), [...files, ...args], { maxBuffer: 2 ** 24 });
  }
}

function isUpToDate(budget, budgets, pods): boolean {
  const { app } = budget.spec.selector.matchLabels;
  // The controller updates only one of a pod's budgets, but the API server then reads none of them.
  if (budgets.filter(({ spec }) => spec.selector.matchLabels.app === app).length > 1) return true;
  // Only the failure for a Job lasts.
  if (conditionOf(budget, 'DisruptionAllowed')?.reason === 'SyncFailed') return app === 'task';
  const { observedGeneration, disruptedPods, currentHealthy } = budget.status;
  return (
    observedGeneration === 1 && !disruptedPods && currentHealthy === podsOf(app, pods).filter(isReady).length
  );
}
