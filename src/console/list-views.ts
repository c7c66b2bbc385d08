/** The views that list one kind of object: pods, nodes, Services and volumes. */

import { storageClassOf } from '../api/kinds/volumes.ts';
import type { JsonMap } from '../api/formats/json.ts';
import { podCells } from '../api/kinds/pod-cells.ts';
import { isNodeReady } from '../api/nodes/node-state.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Pod } from '../api/types/pod.ts';
import { compareStrings } from '../base/order.ts';
import { keyOf } from '../client/informer.ts';
import * as resources from '../client/resources.ts';
import { element, type Child } from '../page/element.ts';
import type { Cluster } from './cluster.ts';
import { exitText, lastExitOfPod } from './containers.ts';
import { dot, linkTo, rowsMax, type Select } from './panels.ts';
import { needsAttention, podStateOf } from '../diagnosis/pod-states.ts';
import { endpointsByService, summarizeService } from './services.ts';
import { amountOf, formatAmount, meter, usageResources } from './usage.ts';
import { claimSizeOf, locationOf, podsByClaim } from './volumes.ts';

export interface ListContext {
  readonly cluster: Cluster;
  /** The lowercase text that names must contain. */
  readonly filter: string;
  readonly nowMillis: number;
  readonly select: Select;
}

/** One table of a view. `rows` has at most `rowsMax` of the `total` objects, which is undefined while loading. */
export interface ObjectList {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Child[])[];
  readonly total: number | undefined;
}

export const listViews = { Pods: podList, Nodes: nodeList, Services: serviceList, Volumes: volumeLists };

/** Reports whether a pod's key or node contains `filter`. */
export function podMatches(pod: Pod, filter: string): boolean {
  return filter === '' || keyOf(pod).includes(filter) || pod.spec.nodeName?.includes(filter) === true;
}

function listOf<T>(
  title: string,
  columns: readonly string[],
  objects: readonly T[] | undefined,
  cellsOf: (object: T) => readonly Child[],
): ObjectList {
  return { title, columns, rows: (objects ?? []).slice(0, rowsMax).map(cellsOf), total: objects?.length };
}

function matching<T extends ApiObject>(
  objects: readonly T[] | undefined,
  filter: string,
): readonly T[] | undefined {
  return objects?.filter((object) => keyOf(object).includes(filter));
}

function flagged(text: string, isBad: boolean): Child {
  return isBad ? element('span', { className: 'warning' }, text) : text;
}

function podList({ cluster, filter, nowMillis, select }: ListContext): readonly ObjectList[] {
  const usage = new Map(cluster.podUsage()?.map((metrics) => [keyOf(metrics), metrics.containers]));
  const pods = cluster.pods
    .filter((pod) => podMatches(pod, filter))
    .toSorted(
      (a, b) => Number(needsAttention(b)) - Number(needsAttention(a)) || compareStrings(keyOf(a), keyOf(b)),
    );
  const columns = ['Name', 'Status', 'Ready', 'Restarts', 'Last exit', 'CPU', 'Memory', 'Node', 'Age'];
  return [
    listOf('Pods', columns, cluster.synced ? pods : undefined, (pod) => {
      const [, ready, status, restarts, age] = podCells(pod as unknown as JsonMap, nowMillis).map(String);
      const exit = lastExitOfPod(pod);
      const used = (usage.get(keyOf(pod)) ?? []).map((container) => container.usage);
      return [
        element('div', { className: 'named' }, dot(podStateOf(pod)), linkTo('pod', pod, select)),
        flagged(status!, podStateOf(pod) === 'failing'),
        ready!,
        restarts!,
        exit === undefined ? '' : flagged(exitText(exit), exit.exitCode !== 0),
        ...usageResources.map((name) =>
          used.length === 0 ? '' : formatAmount(name, amountOf(name, ...used)),
        ),
        pod.spec.nodeName ?? '',
        age!,
      ];
    }),
  ];
}

function nodeList({ cluster, filter, select }: ListContext): readonly ObjectList[] {
  const usage = new Map(cluster.nodeUsage()?.map((metrics) => [metrics.metadata.name, metrics.usage]));
  const podCounts = new Map<string | undefined, number>();
  for (const { spec } of cluster.pods) podCounts.set(spec.nodeName, (podCounts.get(spec.nodeName) ?? 0) + 1);
  const nodes = matching(cluster.synced ? cluster.nodes : undefined, filter);
  return [
    listOf('Nodes', ['Name', 'Status', 'Pods', 'CPU', 'Memory', 'Address'], nodes, (node) => {
      const { metadata, spec, status = {} } = node;
      const isReady = isNodeReady(node);
      return [
        element(
          'div',
          { className: 'named' },
          dot(isReady ? 'ready' : 'failing'),
          linkTo('node', node, select),
        ),
        flagged(
          `${isReady ? 'Ready' : 'NotReady'}${spec.unschedulable === true ? ', unschedulable' : ''}`,
          !isReady,
        ),
        String(podCounts.get(metadata.name) ?? 0),
        ...usageResources.map((name) =>
          meter(name, amountOf(name, usage.get(metadata.name)), amountOf(name, status.allocatable)),
        ),
        status.addresses?.[0]?.address ?? '',
      ];
    }),
  ];
}

function serviceList({ cluster, filter, select }: ListContext): readonly ObjectList[] {
  const slices = cluster.list(resources.endpointSlices);
  const endpoints =
    slices === undefined || cluster.forbidden.includes('endpointslices')
      ? undefined
      : endpointsByService(slices);
  const services = matching(cluster.list(resources.services), filter);
  return [
    listOf(
      'Services',
      ['Name', 'Type', 'Cluster IP', 'External', 'Ports', 'Endpoints'],
      services,
      (service) => {
        const summary = summarizeService(service, endpoints);
        const { type, clusterIp, external, ports } = summary;
        const name = linkTo('service', service, select);
        return [name, type, clusterIp, external, ports, flagged(summary.endpoints, summary.isUnreachable)];
      },
    ),
  ];
}

function volumeLists({ cluster, filter, select }: ListContext): readonly ObjectList[] {
  const users = podsByClaim(cluster.pods);
  const claims = matching(cluster.list(resources.persistentVolumeClaims), filter);
  const claimOf = ({ namespace = '', name = '' } = {}): string => (name === '' ? '' : `${namespace}/${name}`);
  const volumes = cluster
    .list(resources.persistentVolumes)
    ?.filter(({ metadata, spec }) => `${metadata.name} ${claimOf(spec.claimRef)}`.includes(filter));
  return [
    listOf('Claims', ['Name', 'Status', 'Size', 'Class', 'Used by'], claims, (claim) => {
      const [first, ...others] = users.get(keyOf(claim)) ?? [];
      const phase = claim.status?.phase ?? 'Pending';
      return [
        linkTo('claim', claim, select),
        flagged(phase, phase === 'Lost'),
        claimSizeOf(claim),
        storageClassOf(claim),
        first === undefined
          ? ''
          : element(
              'span',
              {},
              linkTo('pod', first, select),
              others.length === 0 ? '' : ` and ${others.length} more`,
            ),
      ];
    }),
    listOf(
      'Persistent volumes',
      ['Name', 'Status', 'Size', 'Claim', 'Reclaim', 'Location'],
      volumes,
      (volume) => [
        volume.metadata.name,
        flagged(volume.status?.phase ?? '', volume.status?.phase === 'Failed'),
        volume.spec.capacity?.['storage'] ?? '',
        claimOf(volume.spec.claimRef),
        volume.spec.persistentVolumeReclaimPolicy ?? '',
        element('span', { className: 'path' }, locationOf(volume)),
      ],
    ),
  ];
}

/** Renders a list as a table. On a narrow screen, each row becomes a card and `data-label` names its cells. */
export function renderList({ title, columns, rows, total }: ObjectList): HTMLElement {
  const cellOf = (cell: Child, i: number) =>
    element(
      'td',
      { 'data-label': i === 0 ? undefined : columns[i], className: cell === '' ? 'empty' : '' },
      cell,
    );
  const table = element(
    'table',
    { className: columns.length > 6 ? 'objects dense' : 'objects' },
    element('thead', {}, element('tr', {}, ...columns.map((text) => element('th', { scope: 'col' }, text)))),
    element('tbody', {}, ...rows.map((cells) => element('tr', {}, ...cells.map(cellOf)))),
  );
  const note =
    total === undefined
      ? 'Loading …'
      : total === 0
        ? 'None.'
        : total > rows.length
          ? `${total - rows.length} more are not shown. Use the filter to find them.`
          : '';
  return element(
    'section',
    { 'aria-label': title },
    element('h2', {}, title),
    ...(rows.length === 0 ? [] : [table]),
    ...(note === '' ? [] : [element('p', { className: 'note' }, note)]),
  );
}
