import { equalJson } from '../../api/json.ts';
import type { Node, Pod } from '../../api/types.ts';
import type { DaemonSet } from '../../api/types/apps.ts';
import { must } from '../../base/assert.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { keyOf, type Lister, type ObjectKey } from '../../client/informer.ts';
import { daemonSets, nodes as nodeResource, pods as podResource } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { Dependents } from '../dependents.ts';
import { PodControl, podFromTemplate } from '../pod-control.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { writeStatus } from '../status.ts';
import { revisionLabel } from './template-hash.ts';
import { countedStatus, nextSteps, specOn } from './daemonset-decision.ts';
import { TemplateHistory } from './template-history.ts';

const workers = 2;

/** Keeps a pod on each node that it fits. */
export const daemonSet: Controller = reconcilingController(
  'daemonset-controller',
  workers,
  (context, queue) => {
    const reconciler = new DaemonSetReconciler(context, queue);
    return (key) => reconciler.reconcile(key);
  },
  'daemon-set-controller',
);

class DaemonSetReconciler {
  readonly #context: ControllerContext;
  readonly #sets: ResourceClient<DaemonSet>;
  readonly #history: TemplateHistory<DaemonSet>;
  readonly #pods: Dependents<DaemonSet, Pod>;
  readonly #podControl: PodControl;
  readonly #nodes: Lister<Node>;

  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    this.#sets = context.client.resource(daemonSets);
    this.#history = new TemplateHistory(context, queue, daemonSets, revisionLabel);
    this.#pods = new Dependents(context, queue, {
      owners: daemonSets,
      dependents: podResource,
      selectorOf: ({ spec }) => spec.selector,
    });
    this.#podControl = new PodControl(context, this.#pods.expectations);
    const nodes = context.informers.get(nodeResource);
    this.#nodes = nodes.lister;
    const addAll = (): void => {
      for (const set of this.#pods.owners.list()) queue.add(keyOf(set));
    };
    nodes.addHandler({
      added: addAll,
      updated: (before, after) => {
        // Heartbeats change nothing that daemons look at.
        const [was, is] = [before, after].map(({ metadata, spec }) => [metadata.labels, spec.taints]);
        if (!equalJson(was, is)) addAll();
      },
      deleted: addAll,
    });
  }

  async reconcile(key: ObjectKey): Promise<void> {
    const set = this.#pods.owners.get(key);
    if (set === undefined || set.metadata.deletionTimestamp !== undefined) return;
    // Asked before the cache is read: what arrives in between is then counted.
    const maySettle = this.#pods.isSettled(key);
    const templates = await this.#history.upToDate(set);
    const hash = must(templates.update.metadata.labels?.[revisionLabel], 'a revision says its hash');
    const pods = await this.#pods.claim(set);
    const nodes = this.#nodes.list();
    const nowMillis = this.#context.platform.clock.wallMillis();
    if (maySettle) {
      const { create, remove } = nextSteps(set, nodes, pods, hash, nowMillis);
      if (remove.length > 0) await this.#podControl.delete(set, remove);
      const { template } = set.spec;
      const generation = set.metadata.annotations?.['deprecated.daemonset.template.generation'];
      const labels = {
        ...template.metadata?.labels,
        [revisionLabel]: hash,
        ...(generation !== undefined && { 'pod-template-generation': generation }),
      };
      const made = create.map((node) => {
        const pod = podFromTemplate(set, template, { generateName: `${set.metadata.name}-`, labels });
        return { ...pod, spec: specOn(node, pod.spec) };
      });
      if (made.length > 0) await this.#podControl.create(set, made);
    }
    const status = countedStatus(
      set,
      nodes,
      pods,
      { hash, collisionCount: templates.collisionCount },
      nowMillis,
    );
    await writeStatus(this.#sets, set, (current) =>
      equalJson(current.status, status) ? undefined : { ...current, status },
    );
    const hashes = new Set(pods.flatMap((pod) => pod.metadata.labels?.[revisionLabel] ?? []));
    const inUse = templates.all.filter(({ metadata }) => hashes.has(metadata.labels?.[revisionLabel] ?? ''));
    const names = [templates.update, ...inUse].map(({ metadata }) => metadata.name);
    await this.#history.forgetOldest(set, templates, new Set(names));
  }
}
