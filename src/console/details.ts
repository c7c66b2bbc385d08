import { storageClassOf } from '../api/kinds/volumes.ts';
import { isNodeReady } from '../api/nodes/node-state.ts';
import { humanDuration } from '../api/formats/duration.ts';
import type { JsonMap } from '../api/formats/json.ts';
import { labelsText } from '../api/kinds/cells.ts';
import { podCells } from '../api/kinds/pod-cells.ts';
import type { ReplicaSet } from '../api/types/apps.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { Service } from '../api/types/service.ts';
import type { PersistentVolumeClaim } from '../api/types/storage.ts';
import type { ResourceRef } from '../client/api-client.ts';
import { keyOf } from '../client/informer.ts';
import * as resources from '../client/resources.ts';
import { element, table, type Child } from '../page/element.ts';
import type { Platform } from '../platform/platform.ts';
import { sumRequests, formatRequests } from './resource-requests.ts';
import type { Cluster } from './cluster.ts';
import {
  bar,
  dot,
  eventRows,
  isSameRollout,
  linkTo,
  objectLink,
  propertyTable,
  rowsMax,
  type Select,
  type Selection,
} from './panels.ts';
import { renderContainers, renderServices, renderVolumes } from './pod-details.ts';
import { needsAttention, podStateOf } from '../diagnosis/pod-states.ts';
import type { Rollout } from '../diagnosis/rollout.ts';
import { endpointsByService, isEndpointReady, summarizeService } from './services.ts';
import { amountOf, meter, usageLabels, usageResources } from './usage.ts';
import { claimSizeOf, locationOf, podsByClaim } from './volumes.ts';

const gone = 'This object no longer exists.';

/** The content of the details panel. The log of `pod` is shown between `parts` and `laterParts`. */
export interface DetailsContent {
  readonly kind: string;
  readonly name: string;
  readonly parts: readonly Child[];
  readonly pod?: Pod;
  readonly laterParts?: readonly Child[];
}

/** Renders the details of one pod, node, workload, Service or claim. */
export class Details {
  readonly #platform: Platform;
  readonly #cluster: Cluster;
  readonly #select: Select;

  constructor(platform: Platform, cluster: Cluster, select: Select) {
    this.#platform = platform;
    this.#cluster = cluster;
    this.#select = select;
  }

  of(selected: Selection): DetailsContent {
    const cluster = this.#cluster;
    switch (selected.kind) {
      case 'pod': {
        const pod = cluster.pod(selected.key);
        return {
          kind: 'Pod',
          name: selected.key,
          ...(pod === undefined ? { parts: [gone] } : this.#pod(pod)),
        };
      }
      case 'node': {
        const node = cluster.node(selected.name);
        return { kind: 'Node', name: selected.name, parts: node === undefined ? [gone] : this.#node(node) };
      }
      case 'rollout': {
        const { kind, namespace, name } = selected.rollout;
        const rollout = cluster.rollouts?.find((each) => isSameRollout(each, selected.rollout));
        return {
          kind,
          name: `${namespace}/${name}`,
          parts: rollout === undefined ? [gone] : this.#rollout(rollout),
        };
      }
      case 'service':
        return this.#polled(resources.services, selected.key, (service) => this.#service(service));
      case 'claim':
        return this.#polled(resources.persistentVolumeClaims, selected.key, (claim) => this.#claim(claim));
    }
  }

  #polled<T extends ApiObject>(
    ref: ResourceRef<T>,
    key: string,
    render: (object: T) => readonly Child[],
  ): DetailsContent {
    const objects = this.#cluster.list(ref);
    const object = objects?.find((each) => keyOf(each) === key);
    const parts = object === undefined ? [objects === undefined ? 'Loading …' : gone] : render(object);
    return { kind: ref.kind, name: key, parts };
  }

  #pod(pod: Pod): Omit<DetailsContent, 'kind' | 'name'> {
    const now = this.#platform.clock.wallMillis();
    const [, ready, status, , age, ip] = podCells(pod as unknown as JsonMap, now).map(String);
    const { nodeName: name = '' } = pod.spec;
    const metrics = this.#cluster
      .podUsage(pod.metadata.namespace)
      ?.find((each) => keyOf(each) === keyOf(pod));
    const usage = new Map(metrics?.containers.map((container) => [container.name, container.usage]));
    const parts = [
      propertyTable([
        ['Status', `${status}, ${ready} containers ready`],
        needsAttention(pod)
          ? ['Cause', this.#cluster.causes.ofPod(pod)]
          : ['Message', pod.status?.message ?? ''],
        [
          'Node',
          name === '' ? '' : objectLink('', name, () => this.#select({ kind: 'node', name }), `node ${name}`),
        ],
        ['Address', ip!],
        ['Age', age!],
      ]),
      ...renderContainers(pod, usage, now),
    ];
    const laterParts = [
      ...renderServices(pod, this.#cluster.list(resources.services) ?? [], this.#select),
      ...renderVolumes(pod, this.#select),
      ...this.#events(pod),
    ];
    return { parts, pod, laterParts };
  }

  #service(service: Service): readonly Child[] {
    const { namespace = '' } = service.metadata;
    const all = endpointsByService(this.#cluster.list(resources.endpointSlices, namespace) ?? []);
    const { type, clusterIp, external, ports } = summarizeService(service, all);
    const endpoints = (all.get(keyOf(service)) ?? []).slice(0, rowsMax).map((endpoint) => {
      const pod = this.#cluster.pod(`${namespace}/${endpoint.targetRef?.name}`);
      const state = dot(isEndpointReady(endpoint) ? 'ready' : 'failing');
      const target =
        pod === undefined
          ? isEndpointReady(endpoint)
            ? 'ready'
            : 'not ready'
          : linkTo('pod', pod, this.#select);
      return [endpoint.addresses.join(', '), element('div', { className: 'named' }, state, target)] as const;
    });
    return [
      propertyTable([
        ['Type', type],
        ['Cluster IP', clusterIp],
        ['External', external],
        ['Ports', ports],
        ['Selector', labelsText(service.spec.selector)],
      ]),
      element('h2', {}, 'Endpoints'),
      endpoints.length === 0 ? element('p', { className: 'note' }, 'None.') : propertyTable(endpoints),
      ...this.#events(service),
    ];
  }

  #claim(claim: PersistentVolumeClaim): readonly Child[] {
    const { spec, status } = claim;
    const volume = this.#cluster
      .list(resources.persistentVolumes)
      ?.find((each) => each.metadata.name === spec.volumeName);
    return [
      propertyTable([
        ['Status', status?.phase ?? 'Pending'],
        ['Size', claimSizeOf(claim)],
        ['Access', (spec.accessModes ?? []).join(', ')],
        ['Class', storageClassOf(claim)],
        ['Volume', spec.volumeName ?? ''],
        ['Location', volume === undefined ? '' : locationOf(volume)],
      ]),
      ...this.#pods(podsByClaim(this.#cluster.pods).get(keyOf(claim)) ?? []),
      ...this.#events(claim),
    ];
  }

  #node(node: Node): readonly Child[] {
    const { metadata, spec, status = {} } = node;
    const pods = this.#cluster.pods.filter((pod) => pod.spec.nodeName === metadata.name);
    const now = this.#platform.clock.wallMillis();
    const conditions = (status.conditions ?? []).filter(
      ({ type, status: is }) => (type === 'Ready') !== (is === 'True'),
    );
    const usage = this.#cluster.nodeUsage()?.find((each) => each.metadata.name === metadata.name)?.usage;
    return [
      propertyTable([
        [
          'Status',
          `${isNodeReady(node) ? 'ready' : 'not ready'}${spec.unschedulable === true ? ', unschedulable' : ''}`,
        ],
        ...conditions.map(({ type, message = '' }) => [type, message] as const),
        ['Pods', `${pods.length} of ${status.allocatable?.['pods'] ?? '?'}`],
        ...usageResources.map(
          (name) =>
            [
              usageLabels[name],
              meter(name, amountOf(name, usage), amountOf(name, status.allocatable)),
            ] as const,
        ),
        ['Requested', formatRequests(sumRequests(pods), status.allocatable ?? {})],
        ['Version', status.nodeInfo?.['kubeletVersion'] ?? ''],
        ['Address', status.addresses?.[0]?.address ?? ''],
        ['Taints', (spec.taints ?? []).map(({ key, effect }) => `${key}:${effect}`).join(', ')],
        ['Age', humanDuration(now - Date.parse(metadata.creationTimestamp))],
      ]),
      ...this.#pods(pods),
      ...this.#events(node),
    ];
  }

  /** Renders a workload's rollout progress and, for a Deployment, its revisions, newest first. */
  #rollout(rollout: Rollout): readonly Child[] {
    const { kind, namespace, wanted, updated, ready, state, cause = '' } = rollout;
    const replicaSets = kind === 'Deployment' ? this.#cluster.list(resources.replicaSets, namespace) : [];
    const revisions = revisionsOf(rollout, replicaSets ?? []);
    return [
      propertyTable([
        ['State', state],
        ['Cause', cause],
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
      ...this.#pods(this.#cluster.pods.filter((pod) => ownsPod(rollout, pod))),
    ];
  }

  #pods(pods: readonly Pod[]): readonly Child[] {
    const links = pods
      .slice(0, rowsMax)
      .map((pod) =>
        element('div', { className: 'named' }, dot(podStateOf(pod)), linkTo('pod', pod, this.#select)),
      );
    return links.length === 0 ? [] : [element('h2', {}, 'Pods'), ...links];
  }

  #events(object: ApiObject): readonly Child[] {
    const events = this.#cluster.eventsOf(object);
    if (events.length === 0) return [];
    const body = element('tbody', {}, ...eventRows(events, this.#platform.clock.wallMillis()));
    return [element('h2', {}, 'Events'), element('table', {}, body)];
  }
}

/** Returns a Deployment's newest ReplicaSet, followed by the older ones that still have pods. */
function revisionsOf({ name }: Rollout, items: readonly ReplicaSet[]): readonly ReplicaSet[] {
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
