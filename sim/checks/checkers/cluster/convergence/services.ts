import { isSuspectOrMissing } from '../../../../../src/api/nodes/node-state.ts';
import { isSuspectEndpoint } from '../../../../../src/api/services/suspect-addresses.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import type { Endpoint, Endpoints, EndpointSlice, Service } from '../../../../../src/api/types/service.ts';
import { endpoints, endpointSlices, services } from '../../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../../cluster/cluster-state.ts';
import { defineGoal } from '../../../rules/goal.ts';
import { defineWriteRule } from '../../../rules/write-rule.ts';
import { controllerUidOf, isSameObject, isTerminating } from '../../workloads/objects.ts';
import {
  allowedEntries,
  isPublication,
  publishedIn,
  serviceKeyOf,
  slicesOf,
  zoneOf,
  type Publication,
} from '../endpoint-rules.ts';
import { addressOf, routesOf } from '../proxy-rules.ts';
import { mayBeRejected } from './admission.ts';
import { withGuestWaits } from './guest-waits.ts';
import { discrepancy, mismatch, type Discrepancy, type Snapshot } from './snapshot.ts';

/** An Endpoints object is truncated above this size. */
const addressesMax = 1000;

export const serviceRules = [
  defineGoal({
    name: 'services-converge',
    requires:
      'EndpointSlices and Endpoints list exactly the pods of their Service, and each live node routes to them.',
    of: ['endpointslice-controller'],
    appliesTo: (one) => isKind(one, services) && selectsPods(one),
    isPublic: true,
    *find(snapshot) {
      yield* withGuestWaits(serviceDiscrepancies)(snapshot);
      for (const service of snapshot.state.list(services).filter(selectsPods))
        yield* routeDiscrepancies(service, snapshot);
    },
  }),
  defineGoal({
    name: 'slices-describe-pods',
    requires:
      "A Service owns its slices, which have its labels, its pods' topology and suspicion, and no needless empty one.",
    of: ['endpointslice-controller'],
    appliesTo: (one) => isKind(one, services) && selectsPods(one),
    *find(snapshot) {
      for (const service of snapshot.state.list(services).filter(selectsPods))
        if (!isTerminating(service) && !mayBeRejected(service.metadata.namespace, 'EndpointSlice', snapshot))
          yield* sliceDiscrepancies(service, snapshot);
    },
  }),
  defineGoal({
    name: 'endpoints-mirrored',
    requires: 'The Endpoints of a Service without a selector, and no others, are mirrored to EndpointSlices.',
    of: ['endpointslice-mirroring-controller'],
    appliesTo: ({ kind }) => kind === 'Endpoints',
    *find(snapshot) {
      const addressesIn = (one: Publication) =>
        publishedIn(one).flatMap(({ entry }) => {
          const [ip, ports, flags] = entry.split(/[[\]]/);
          return ports!.split(' ').map((port) => `${ip}[${port}]${flags}`);
        });
      // Each subset is read alone, because an address may be listed both with and without ports.
      const listedIn = (one: Endpoints) =>
        (one.subsets ?? []).flatMap((subset) => addressesIn({ ...one, subsets: [subset] }));
      for (const one of snapshot.state.list(endpoints).filter((each) => !isTerminating(each))) {
        const { namespace, name, labels } = one.metadata;
        const service = snapshot.state.get(services, namespace, name);
        const isSkipped =
          labels?.['endpointslice.kubernetes.io/skip-mirror'] === 'true' || isPublication(one);
        const wanted = service && !service.spec.selector && !isSkipped ? listedIn(one) : [];
        const mirrors = slicesOf(one, snapshot.state.list(endpointSlices))
          .filter(isMirror)
          .flatMap(addressesIn);
        // An address that is listed as both ready and unready is mirrored as either.
        const isLost = (entry: string) => !mirrors.some((other) => other.startsWith(entry.split(']')[0]!));
        const wrong = wanted.find(isLost) ?? mirrors.find((entry) => !wanted.includes(entry));
        if (!wrong || mayBeRejected(namespace, 'EndpointSlice', snapshot)) continue;
        const repeatsName = (one.subsets ?? []).some(
          ({ ports = [] }) => new Set(ports.map((port) => port.name)).size < ports.length,
        );
        if (!snapshot.state.exemptions.grant('exempt-repeated-port-name', one.metadata.uid, repeatsName))
          yield discrepancy(one, `differs from its mirror in "${wrong}"`);
      }
    },
  }),
  defineWriteRule<Publication>({
    name: 'keeps-endpoints',
    requires:
      'A controller deletes only its own Endpoints after their Service, and a slice only if another remains.',
    of: ['endpoints-controller', 'endpointslice-controller'],
    verbs: ['delete'],
    check({ object, view }) {
      const [namespace, name] = serviceKeyOf(object).split('/');
      const seen = view.named(services, namespace, name);
      const isSibling = (one: Publication) =>
        serviceKeyOf(one) === serviceKeyOf(object) && !isSameObject(one, object);
      const isJustified =
        object.kind === 'Endpoints'
          ? seen.includes(undefined) && view.versions(endpoints, object.metadata.uid).some(isPublication)
          : seen.some((one) => one && isTerminating(one)) ||
            view.lists(endpointSlices).flat().some(isSibling);
      return isJustified ? undefined : `deleted ${objectLabel(object)}`;
    },
  }),
];

function selectsPods({ spec }: Service): boolean {
  return spec.selector !== undefined && spec.type !== 'ExternalName' && spec.ipFamilies?.[0] !== 'IPv6';
}

function isMirror(slice: EndpointSlice): boolean {
  const manager = slice.metadata.labels?.['endpointslice.kubernetes.io/managed-by'];
  return manager === 'endpointslicemirroring-controller.k8s.io' && !isTerminating(slice);
}

function managedSlicesOf(service: Service, { state }: Snapshot): readonly EndpointSlice[] {
  return slicesOf(service, state.list(endpointSlices)).filter(
    (one) => isPublication(one) && !isTerminating(one),
  );
}

function* serviceDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  const legacy = state.list(endpoints).filter(isPublication);
  for (const service of state.list(services).filter(selectsPods)) {
    yield* entryDiscrepancies(service, 'EndpointSlice', managedSlicesOf(service, snapshot), snapshot);
    yield* entryDiscrepancies(service, 'Endpoints', slicesOf(service, legacy), snapshot);
  }
  for (const one of legacy)
    if (!state.get(services, one.metadata.namespace, one.metadata.name) && !isTerminating(one))
      yield discrepancy(one, 'has outlived its Service');
}

function* entryDiscrepancies(
  service: Service,
  kind: string,
  own: readonly Publication[],
  snapshot: Snapshot,
) {
  if (own.length === 0 && mayBeRejected(service.metadata.namespace, kind, snapshot)) return;
  const listed = new Set(own.flatMap(publishedIn));
  // A terminating Service gets no further slices.
  const mayLack = kind === 'Endpoints' ? listed.size >= addressesMax : isTerminating(service);
  for (const pod of snapshot.pods) {
    const allowed = allowedEntries(kind, service, pod, snapshot.isOnSuspectNode(pod));
    if (allowed.at(-1) === undefined) continue;
    const found = [...listed].find((one) => one.podUid === pod.metadata.uid && allowed.includes(one.entry));
    if (found !== undefined) listed.delete(found);
    else if (!mayLack)
      yield discrepancy(service, `does not list ${pod.metadata.name} in its ${kind} as "${allowed.at(-1)}"`);
  }
  for (const { podName, entry } of listed)
    yield discrepancy(service, `wrongly lists ${podName} as "${entry}" in its ${kind}`);
}

function* sliceDiscrepancies(service: Service, snapshot: Snapshot): Iterable<Discrepancy> {
  const { metadata, spec } = service;
  const slices = managedSlicesOf(service, snapshot);
  const filled = slices.filter((one) => one.endpoints?.length);
  yield* mismatch(service, 'the number of slices', slices.length, filled.length || 1);
  const isAuto = Object.keys(metadata.annotations ?? {}).some((key) => key.includes('.io/topology-'));
  const listed = slices.flatMap((slice) => (slice.endpoints ?? []).map((one) => ({ slice, ...one })));
  const isOnSuspect = ({ nodeName = '' }: Endpoint) =>
    nodeName !== '' && isSuspectOrMissing(snapshot.nodes.get(nodeName));
  const mayAvoid = !spec.publishNotReadyAddresses && spec.internalTrafficPolicy !== 'Local';
  for (const one of listed) {
    const trusted = listed.filter((other) => other.conditions?.ready && !isOnSuspect(other));
    const isDue = mayAvoid && one.conditions?.ready && trusted.some(({ slice }) => slice === one.slice);
    // The annotation lists addresses, so it cannot distinguish pods that report the same one.
    const sharers = listed.filter(({ addresses }) => addresses[0] === one.addresses[0]);
    const isWrong = isSuspectEndpoint(one.slice, one)
      ? !sharers.some(isOnSuspect) || trusted.length === 0
      : isOnSuspect(one) && isDue;
    if (isWrong) yield discrepancy(one.slice, `has the wrong suspicion of ${one.addresses[0]}`);
  }
  for (const slice of slices) {
    yield* mismatch(slice, 'its owner', controllerUidOf(slice), metadata.uid);
    yield* mismatch(slice, 'its labels', slice.metadata.labels, {
      ...slice.metadata.labels,
      ...metadata.labels,
    });
    for (const { targetRef, addresses: _, conditions, hints, ...topology } of slice.endpoints ?? []) {
      const { nodeName, hostname, subdomain } =
        (snapshot.state.byUid(targetRef?.uid ?? '') as Pod | undefined)?.spec ?? {};
      const zone = zoneOf(snapshot.nodes.get(nodeName ?? ''));
      yield* mismatch(slice, 'a topology', topology, {
        nodeName,
        zone,
        ...(subdomain === metadata.name && { hostname }),
      });
      const preference = conditions?.ready ? spec.trafficDistribution : undefined;
      if (!isAuto) yield* mismatch(slice, 'a zone hint', hints?.forZones?.[0]?.name, preference && zone);
      const near = preference === 'PreferSameNode' && !isAuto ? nodeName : undefined;
      yield* mismatch(slice, 'a node hint', hints?.forNodes?.[0]?.name, near);
    }
  }
}

function* routeDiscrepancies(service: Service, snapshot: Snapshot): Iterable<Discrepancy> {
  for (const [name, node] of snapshot.nodes) {
    if (!snapshot.isLive(name)) continue;
    for (const { ip, port, protocol, internal } of routesOf(
      service,
      snapshot.state.list(endpointSlices),
      name,
      node,
    ))
      if (protocol === 'TCP') {
        const routed = snapshot.model.serviceRulesOf(name).find(ip, port)?.endpoints ?? [];
        yield* mismatch(service, `its routes on ${name}`, routed.map(addressOf), internal);
      }
  }
}
