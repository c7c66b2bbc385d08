import { isPodReady } from '../../../../../src/api/pods/state.ts';
import { proxyNameLabel } from '../../../../../src/api/services/endpoint-slices.ts';
import type { Service } from '../../../../../src/api/types/service.ts';
import { endpoints, endpointSlices, services } from '../../../../../src/client/resources.ts';
import {
  allowedEntries,
  expectedEntry,
  isPublication,
  publishedIn,
  serviceKeyOf,
  type Publication,
} from '../endpoint-rules.ts';
import { mayBeRejected } from './admission.ts';
import { isTerminating } from '../../workloads/objects.ts';
import { discrepancy, type Discrepancy, type Snapshot } from './snapshot.ts';

/** An Endpoints object is truncated above this size. */
const addressesMax = 1000;

/** EndpointSlices and Endpoints list exactly the pods of their Service, and each live node routes to them. */
export function* serviceDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  const publications = [...state.list(endpointSlices), ...state.list(endpoints)].filter((one) =>
    isPublication(one),
  );
  const keys = new Set<string>();
  for (const service of state.list(services)) {
    const { metadata, spec } = service;
    const key = `${metadata.namespace}/${metadata.name}`;
    keys.add(key);
    if (spec.selector === undefined || spec.type === 'ExternalName' || isTerminating(service)) continue;
    // Pods have IPv4 addresses only.
    if (spec.ipFamilies?.[0] === 'IPv6') continue;
    for (const kind of ['EndpointSlice', 'Endpoints']) {
      const own = publications.filter((one) => one.kind === kind && serviceKeyOf(one) === key);
      if (own.length > 0 || !mayBeRejected(metadata.namespace, kind, snapshot))
        yield* entryDiscrepancies(service, kind, own, snapshot);
    }
    yield* routeDiscrepancies(service, snapshot);
  }
  for (const one of publications) {
    // A Service that is deleted with `cascade: orphan` leaves its EndpointSlices behind.
    const isOrphaned = one.kind === 'EndpointSlice' && (one.metadata.ownerReferences ?? []).length === 0;
    if (!keys.has(serviceKeyOf(one)) && !isTerminating(one) && !isOrphaned)
      yield discrepancy(one, 'has outlived its Service');
  }
}

function* entryDiscrepancies(
  service: Service,
  kind: string,
  publications: readonly Publication[],
  snapshot: Snapshot,
): Iterable<Discrepancy> {
  const expected = new Map(
    snapshot.pods.flatMap((pod) => {
      const allowed = allowedEntries(kind, service, pod, snapshot.isOnSuspectNode(pod));
      const entry = allowed.at(-1);
      return entry === undefined
        ? []
        : [[pod.metadata.uid, { entry, allowed, name: pod.metadata.name }] as const];
    }),
  );
  if (kind === 'Endpoints' && expected.size > addressesMax) return;
  const listed = new Set<string>();
  for (const { podUid, podName, entry } of publications.flatMap(publishedIn)) {
    const wanted = expected.get(podUid)?.entry;
    if (expected.get(podUid)?.allowed.includes(entry) !== true)
      yield discrepancy(
        service,
        `lists ${podName} as "${entry}" in its ${kind}, but the pod should ${wanted === undefined ? 'not be listed' : `be "${wanted}"`}`,
      );
    listed.add(podUid);
  }
  for (const [uid, { name }] of expected)
    if (!listed.has(uid)) yield discrepancy(service, `does not list ${name} in its ${kind}`);
}

/** Compares the proxies' rules with the EndpointSlices, for Services that route to all their ready endpoints. */
function* routeDiscrepancies(service: Service, snapshot: Snapshot): Iterable<Discrepancy> {
  const {
    clusterIP = 'None',
    ports = [],
    internalTrafficPolicy,
    trafficDistribution,
    publishNotReadyAddresses,
  } = service.spec;
  if (
    clusterIP === 'None' ||
    service.metadata.labels?.[proxyNameLabel] !== undefined ||
    internalTrafficPolicy === 'Local' ||
    (trafficDistribution ?? publishNotReadyAddresses) !== undefined
  )
    return;
  const serving = snapshot.pods.filter(
    (pod) => isPodReady(pod) && expectedEntry('EndpointSlice', service, pod) !== undefined,
  );
  const ready = serving.filter((pod) => !isTerminating(pod));
  // Without ready endpoints, a proxy falls back to terminating ones.
  if (ready.length === 0 && serving.length > 0) return;
  const unsuspected = ready.filter((pod) => !snapshot.isOnSuspectNode(pod));
  const wanted = [
    ...new Set((unsuspected.length > 0 ? unsuspected : ready).map(({ status }) => status?.podIP ?? '')),
  ]
    .toSorted()
    .join(' ');
  for (const { port, targetPort, protocol = 'TCP' } of ports) {
    if (protocol !== 'TCP' || typeof targetPort === 'string') continue;
    for (const node of snapshot.nodes.keys()) {
      if (!snapshot.isLive(node)) continue;
      const rule = snapshot.model.serviceRulesOf(node).find(clusterIP, port);
      const actual = [...new Set(rule?.endpoints.map(({ ip }) => ip))].toSorted().join(' ');
      if (actual !== wanted)
        yield discrepancy(service, `is routed to [${actual}] instead of [${wanted}] on ${node}`);
    }
  }
}
