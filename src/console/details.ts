import { isNodeReady } from '../api/nodes/node-state.ts';
import { humanDuration } from '../api/formats/duration.ts';
import type { JsonMap } from '../api/formats/json.ts';
import { podCells } from '../api/kinds/pod-cells.ts';
import { ApiError } from '../api/meta/status.ts';
import type { ReplicaSet } from '../api/types/apps.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import * as resources from '../client/resources.ts';
import { element, table, type Child } from '../page/element.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { sumRequests, formatRequests } from './resource-requests.ts';
import type { Cluster } from './cluster.ts';
import { explainScheduling } from './explanation.ts';
import { bar, eventRows } from './panels.ts';
import type { Rollout } from './rollout.ts';

/** Renders the details of one pod, node or workload. */
export class Details {
  readonly #platform: Platform;
  readonly #cluster: Cluster;
  /** The cached scheduling explanation, keyed by the pod's uid and resourceVersion. */
  #explanation: { readonly of: string; readonly parts: readonly Child[] } | undefined;
  readonly #changed: () => void;

  constructor(platform: Platform, cluster: Cluster, changed: () => void) {
    this.#platform = platform;
    this.#cluster = cluster;
    this.#changed = changed;
  }

  pod(pod: Pod): readonly Child[] {
    const now = this.#platform.clock.wallMillis();
    const [, ready, status, restarts, age, ip, node] = podCells(pod as unknown as JsonMap, now).map(String);
    const images = pod.spec.containers.map(({ image }) => image ?? '').join(', ');
    return [
      propertyTable([
        ['Status', `${status}, ${ready} containers ready`],
        ['Node', node!],
        ['Address', ip!],
        ['Image', images],
        ['Restarts', restarts!],
        ['Age', age!],
      ]),
      ...((pod.spec.nodeName ?? '') === '' ? this.#renderExplanation(pod) : []),
      ...this.#events(pod),
    ];
  }

  node(node: Node): readonly Child[] {
    const { metadata, spec, status = {} } = node;
    const pods = this.#cluster.pods.filter((pod) => pod.spec.nodeName === metadata.name);
    const now = this.#platform.clock.wallMillis();
    const conditions = (status.conditions ?? []).filter(
      ({ type, status: is }) => (type === 'Ready') !== (is === 'True'),
    );
    return [
      propertyTable([
        [
          'Status',
          `${isNodeReady(node) ? 'ready' : 'not ready'}${spec.unschedulable === true ? ', unschedulable' : ''}`,
        ],
        ...conditions.map(({ type, message = '' }) => [type, message] as const),
        ['Pods', `${pods.length} of ${status.allocatable?.['pods'] ?? '?'}`],
        ['Requested', formatRequests(sumRequests(pods), status.allocatable ?? {})],
        ['Version', status.nodeInfo?.['kubeletVersion'] ?? ''],
        ['Address', status.addresses?.[0]?.address ?? ''],
        ['Taints', (spec.taints ?? []).map(({ key, effect }) => `${key}:${effect}`).join(', ')],
        ['Age', humanDuration(now - Date.parse(metadata.creationTimestamp))],
      ]),
      ...this.#events(node),
    ];
  }

  /** Renders a workload's rollout progress and, for a Deployment, its revisions, newest first. */
  rollout({ wanted, updated, ready, state }: Rollout, revisions: readonly ReplicaSet[]): readonly Child[] {
    return [
      propertyTable([
        ['State', state],
        ['Desired', `${wanted}`],
        ['Updated', `${updated}`],
        ['Ready', `${ready}`],
      ]),
      ...(revisions.length === 0
        ? []
        : [
            element('h2', {}, 'Revisions'),
            table(
              'revisions',
              ['', 'Image', 'Pods', ''],
              revisions.map(({ metadata, spec, status }) => [
                `#${metadata.annotations?.['deployment.kubernetes.io/revision'] ?? '?'}`,
                (spec.template?.spec.containers ?? []).map(({ image }) => image ?? '').join(', '),
                `${status?.readyReplicas ?? 0}/${status?.replicas ?? 0}`,
                bar(wanted, status?.replicas ?? 0, status?.readyReplicas ?? 0),
              ]),
            ),
          ]),
    ];
  }

  #events(object: ApiObject): readonly Child[] {
    const events = this.#cluster.eventsOf(object);
    if (events.length === 0) return [];
    const body = element('tbody', {}, ...eventRows(events, this.#platform.clock.wallMillis()));
    return [element('h2', {}, 'Events'), element('table', {}, body)];
  }

  /**
   * Explains why a pod is pending by running the scheduler in the page, on the page's view of the cluster.
   */
  #renderExplanation(pod: Pod): readonly Child[] {
    const title = element('h2', {}, 'Why it is unscheduled');
    const of = `${pod.metadata.uid} ${pod.metadata.resourceVersion}`;
    if (this.#explanation?.of !== of) {
      const before =
        this.#explanation?.of.startsWith(pod.metadata.uid) === true ? this.#explanation.parts : undefined;
      this.#explanation = {
        of,
        parts: before ?? [element('p', { className: 'note' }, 'running the scheduler …')],
      };
      void this.#explain(pod, of);
    }
    return [title, ...this.#explanation.parts];
  }

  async #explain(pod: Pod, of: string): Promise<void> {
    let parts: readonly Child[];
    try {
      parts = await explainScheduling(this.#platform, this.#cluster, pod);
    } catch (error) {
      if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
      parts = [element('p', { className: 'warning' }, `Failed to run the scheduler: ${error.message}.`)];
    }
    if (this.#explanation?.of !== of) return;
    this.#explanation = { of, parts };
    this.#changed();
  }
}

/**
 * Returns a Deployment's newest ReplicaSet, followed by the older ones that still have pods. Rejects with
 * ApiError or NetworkError.
 */
export async function listRevisions(
  { client }: Cluster,
  { namespace, name }: Rollout,
): Promise<readonly ReplicaSet[]> {
  const { items } = await client.resource(resources.replicaSets).list({ namespace });
  const revisionOf = ({ metadata }: ReplicaSet): number =>
    Number(metadata.annotations?.['deployment.kubernetes.io/revision'] ?? 0);
  const own = items
    .filter(({ metadata }) =>
      metadata.ownerReferences?.some((owner) => owner.kind === 'Deployment' && owner.name === name),
    )
    .toSorted((a, b) => revisionOf(b) - revisionOf(a));
  return own.filter(({ status }, i) => i === 0 || (status?.replicas ?? 0) > 0);
}

/** Reports whether the workload controls the pod, directly or through a ReplicaSet. */
export function ownsPod({ kind, namespace, name }: Rollout, { metadata }: Pod): boolean {
  if (metadata.namespace !== namespace) return false;
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  if (owner === undefined) return false;
  if (kind !== 'Deployment') return owner.kind === kind && owner.name === name;
  return owner.kind === 'ReplicaSet' && owner.name.slice(0, owner.name.lastIndexOf('-')) === name;
}

function propertyTable(rows: readonly (readonly [string, string])[]): HTMLElement {
  const cells = rows
    .filter(([, value]) => value !== '' && value !== '<none>')
    .map(([what, value]) =>
      element('tr', {}, element('td', { className: 'time' }, what), element('td', {}, value)),
    );
  return element('table', {}, element('tbody', {}, ...cells));
}
