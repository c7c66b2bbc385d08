/** What Kubernetes publishes about a pod in a Service's EndpointSlices and Endpoints, in a comparable form. */

import { equalJson, sortedJson } from '../../../../src/api/formats/json.ts';
import { isPodReady, isPodTerminal, isPodTerminating } from '../../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type {
  EndpointAddress,
  Endpoints,
  EndpointSlice,
  Service,
} from '../../../../src/api/types/service.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { endpoints, endpointSlices } from '../../../../src/client/resources.ts';
import { isKind } from '../../../cluster/cluster-state.ts';
import { selects } from './scheduling-rules.ts';

export type Publication = Endpoints | EndpointSlice;

/** One entry of a publication. */
export interface Published {
  readonly podUid: string;
  readonly podName: string;
  /** The address, ports and conditions, such as `10.244.0.2 [8080] ready, serving`. */
  readonly entry: string;
}

/** Reports whether an object lists the pods of a Service, and is maintained by a built-in controller. */
export function isPublication(object: ApiObject): object is Publication {
  const { labels = {} } = object.metadata;
  return isKind(object, endpointSlices)
    ? labels['endpointslice.kubernetes.io/managed-by'] === 'endpointslice-controller.k8s.io'
    : isKind(object, endpoints) && labels['endpoints.kubernetes.io/managed-by'] === 'endpoint-controller';
}

/** Returns the namespace and name of a publication's Service. */
export function serviceKeyOf({ kind, metadata }: Publication): string {
  const name = kind === 'Endpoints' ? metadata.name : metadata.labels?.['kubernetes.io/service-name'];
  return `${metadata.namespace}/${name}`;
}

export function slicesOf<T extends Publication>(service: ApiObject, all: readonly T[]): T[] {
  return all.filter((one) => serviceKeyOf(one) === keyOf(service));
}

export function zoneOf(node: Node | undefined): string | undefined {
  return node?.metadata.labels?.['topology.kubernetes.io/zone'];
}

export function publishedIn(publication: Publication): readonly Published[] {
  if (isKind(publication, endpointSlices)) {
    return (publication.endpoints ?? []).map(({ addresses, targetRef, conditions = {} }) =>
      published(targetRef, entryOf(addresses.join(), publication.ports ?? [], conditions)),
    );
  }
  const { subsets = [] } = publication;
  // The API server splits an address among several subsets if only some of its ports are shared.
  return (['addresses', 'notReadyAddresses'] as const).flatMap((field) =>
    [
      ...new Map(subsets.flatMap((one) => one[field] ?? []).map((one) => [sortedJson(one), one])).values(),
    ].map((address) => {
      const own = subsets.filter((one) => one[field]?.some((other) => equalJson(other, address)));
      const ports = own.flatMap((one) => one.ports ?? []);
      return published(address.targetRef, entryOf(address.ip, ports, { ready: field === 'addresses' }));
    }),
  );
}

function published(targetRef: EndpointAddress['targetRef'], entry: string): Published {
  return { podUid: targetRef?.uid ?? '', podName: targetRef?.name ?? '', entry };
}

/** Returns the entry that a publication of this kind must have for the pod, or undefined if it must have none. */
export function expectedEntry(kind: string, { metadata, spec }: Service, pod: Pod) {
  const ip = (pod.status?.podIPs?.map((one) => one.ip) ?? [pod.status?.podIP]).find((one) =>
    one?.includes('.'),
  );
  if (ip === undefined || isPodTerminal(pod) || pod.metadata.namespace !== metadata.namespace)
    return undefined;
  if (
    !spec.selector ||
    spec.type === 'ExternalName' ||
    !selects({ matchLabels: spec.selector }, pod.metadata.labels)
  )
    return undefined;
  const sidecars = (pod.spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
  const declared = [...pod.spec.containers, ...sidecars].flatMap(({ ports = [] }) => ports);
  const ports = (spec.ports ?? []).flatMap(({ targetPort = 0, protocol = 'TCP', ...rest }) => {
    const named = declared.find((one) => one.name === targetPort && (one.protocol ?? 'TCP') === protocol);
    const port = typeof targetPort === 'number' ? targetPort || rest.port : named?.containerPort;
    return port === undefined ? [] : { ...rest, protocol, port };
  });
  const serving = isPodReady(pod);
  const terminating = isPodTerminating(pod);
  const ready = spec.publishNotReadyAddresses === true || (serving && !terminating);
  if (kind === 'EndpointSlice') return entryOf(ip, ports, { ready, serving, terminating });
  const hasNoPort = ports.length === 0 && (spec.ports ?? []).length > 0;
  return hasNoPort || (terminating && !ready) ? undefined : entryOf(ip, ports, { ready });
}

export function familyOf(ip: string): 'IPv4' | 'IPv6' {
  return ip.includes(':') ? 'IPv6' : 'IPv4';
}

export function isReadyEntry(entry: string | undefined): boolean {
  return entry?.includes('] ready') === true;
}

/** Reports whether a Service may avoid a pod on a suspect node. Peers must still find each other by name. */
export function mayWithdraw({ metadata, spec }: Service, pod: Pod): boolean {
  const isNamed =
    spec.clusterIP === 'None' && pod.spec.hostname !== undefined && pod.spec.subdomain === metadata.name;
  return spec.publishNotReadyAddresses !== true && !isNamed;
}

/** Returns the entries that are correct for a pod. Its usual entry is the last. */
export function allowedEntries(kind: string, service: Service, pod: Pod, isSuspect: boolean) {
  const unready =
    isSuspect && mayWithdraw(service, pod) ? [{ ...pod, status: { ...pod.status, conditions: [] } }] : [];
  return [...unready, pod].map((one) => expectedEntry(kind, service, one));
}

function entryOf(
  ip: string,
  ports: NonNullable<EndpointSlice['ports']>,
  { ready, serving, terminating }: { ready?: boolean; serving?: boolean; terminating?: boolean },
): string {
  const flags = [
    ready === true ? 'ready' : 'not ready',
    serving === true && 'serving',
    terminating === true && 'terminating',
  ];
  const texts = ports.map(({ port, name, protocol, appProtocol }) =>
    [port, name, protocol !== 'TCP' && protocol, appProtocol].filter(Boolean).join('/'),
  );
  return `${ip} [${texts.toSorted().join(' ')}] ${flags.filter(Boolean).join(', ')}`;
}
