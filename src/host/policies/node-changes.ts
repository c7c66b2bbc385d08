/** Describes nodes to a policy in another process, as differences from what that process has already received. */

import type { NodeView } from '../../scheduler/state/node-view.ts';
import type { PodShape, PodView } from '../../scheduler/state/pod-view.ts';

/** The fields that the scheduler replaces whenever they change, so that their identity shows a change. */
const replacedFields = [
  'name',
  'labels',
  'taints',
  'unschedulable',
  'images',
  'allocatable',
  'usage',
] as const;

interface SentNode {
  node: NodeView | undefined;
  generation: number;
  readonly fields: Partial<Record<(typeof replacedFields)[number], unknown>>;
  gpusText: string;
  /** By UID. */
  readonly pods: Map<string, { pod: PodView; readonly text: string }>;
}

/** Reports whether the node is a copy for a trial, such as a preemption. Its generation does not follow its changes. */
export function isCopy({ generation }: NodeView): boolean {
  return generation === 0;
}

/** A node's `id` is its slot, so the process never holds more nodes than the scheduler has slots. */
export class NodeChanges {
  readonly #sent: SentNode[] = [];
  readonly #shapeTexts = new WeakMap<PodShape, string>();

  /** Returns the JSON fields `changed` and `nodes` of a request about these nodes. */
  describe(nodes: readonly NodeView[]): string {
    const changes: string[] = [];
    for (const node of nodes) {
      const sent = (this.#sent[node.slot] ??= {
        node: undefined,
        generation: 0,
        fields: {},
        gpusText: '',
        pods: new Map(),
      });
      if (sent.node !== node || sent.generation !== node.generation || isCopy(node))
        changes.push(this.#update(sent, node));
    }
    return `"changed":[${changes.join()}],"nodes":[${nodes.map(({ slot }) => slot).join()}]`;
  }

  shapeText(shape: PodShape): string {
    return this.#shapeTexts.getOrInsertComputed(shape, () => JSON.stringify(shape));
  }

  #update(sent: SentNode, node: NodeView): string {
    const { milliCpu, memoryBytes, others } = node.requested;
    let text = `{"id":${node.slot},"requested":${JSON.stringify({ milliCpu, memoryBytes, others })}`;
    for (const name of replacedFields) {
      if (sent.node !== undefined && sent.fields[name] === node[name]) continue;
      sent.fields[name] = node[name];
      text += `,"${name}":${JSON.stringify(node[name] ?? null, withMapsAsObjects)}`;
    }
    const gpusText = JSON.stringify(node.gpus);
    if (gpusText !== sent.gpusText) text += `,"gpus":${gpusText}`;
    Object.assign(sent, { node, generation: node.generation, gpusText });
    return `${text}${this.#updatePods(sent.pods, node.pods)}}`;
  }

  #updatePods(sent: SentNode['pods'], pods: NodeView['pods']): string {
    const removed: string[] = [];
    // The process keeps its pods in the order of their arrival, so a pod that has lost its place is sent again.
    const uids = pods.keys();
    let next = uids.next().value;
    for (const uid of sent.keys()) {
      if (uid === next) next = uids.next().value;
      else removed.push(uid);
    }
    for (const uid of removed) sent.delete(uid);
    const added: string[] = [];
    for (const [uid, pod] of pods) {
      const known = sent.get(uid);
      if (known?.pod === pod) continue;
      const text = this.#podText(pod);
      if (text !== known?.text) added.push(text);
      sent.set(uid, { pod, text });
    }
    return (
      (removed.length === 0 ? '' : `,"removedPods":${JSON.stringify(removed)}`) +
      (added.length === 0 ? '' : `,"pods":[${added.join()}]`)
    );
  }

  #podText(pod: PodView): string {
    const { uid, name, tenant, estimateMillis, createdAtMillis, startedAtMillis = null, devices } = pod;
    const fields = { uid, name, tenant, estimateMillis, createdAtMillis, startedAtMillis, devices };
    return `{"shape":${this.shapeText(pod.shape)},${JSON.stringify(fields).slice(1)}`;
  }
}

export function withMapsAsObjects(_key: string, value: unknown): unknown {
  return value instanceof Map ? Object.fromEntries(value as Map<string, unknown>) : value;
}
