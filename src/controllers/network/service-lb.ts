import { equalJson } from '../../api/formats/json.ts';
import { formatTime } from '../../api/formats/time.ts';
import { withCondition } from '../../api/meta/conditions.ts';
import { isNodeSuspect } from '../../api/nodes/node-state.ts';
import { byService } from '../../api/services/endpoint-slices.ts';
import { suspectAddressesCondition } from '../../api/services/suspect-addresses.ts';
import { candidatesCondition, virtualIpCondition } from '../../api/services/virtual-ips.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Service } from '../../api/types/service.ts';
import { keyOf, type Informer } from '../../client/informer.ts';
import { configMaps, endpointSlices, nodes, pods, services } from '../../client/resources.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { forEachParallel, reconcilingController } from '../reconcile-loop.ts';
import { AddressChecks } from './address-checks.ts';
import { parseAddressPool, poolConfigMap, poolLabel } from './address-pool.ts';
import { addressRequestOf } from './address-request.ts';
import {
  addressesOf,
  byHostPort,
  byNodePort,
  conditionOf,
  conditionType,
  hostPortKeysOf,
  isManaged,
  portKeysOf,
  type Assignment,
  type ServiceLbInputs,
} from './service-lb-decision.ts';

/** The only key of the queue. Services compete for ports, so they are reconciled together. */
const key = 'load-balancers';
/** Changes within this interval are reconciled together. */
const batchMillis = 50;
/** How often the reserved ports are read again, because a joining server's ports cause no event. */
const resyncMillis = 30_000;
/** How often the servers and their settings are read again, while a Service has or requests a virtual IP. */
const virtualIpResyncMillis = 5000;
/** How often the Event of a pending Service is repeated, because Events expire after an hour. */
const repeatMillis = 1_800_000;

/**
 * Gives Services of type LoadBalancer the addresses of the nodes, as k3s's ServiceLB does, or a virtual IP. It
 * only writes their status: each node's proxy serves the addresses and ports that it finds there. If it is disabled, it
 * withdraws what it wrote earlier.
 */
export const serviceLb: Controller = reconcilingController(
  'service-lb-controller',
  1,
  (context, queue) => {
    const { informers, serviceLb: settings, platform, recorder } = context;
    const serviceInformer = informers.get(services);
    const isRelevant = (service: Service): boolean =>
      conditionOf(service) !== undefined || (settings !== undefined && isManaged(service));
    const byRelevance = (service: Service): readonly string[] => (isRelevant(service) ? [key] : []);
    // A cluster without load balancers pays nothing for the events of other objects.
    let isActive = false;
    const changed = (): void => {
      if (isActive) queue.addAfter(key, batchMillis);
    };
    const serviceChanged = (service: Service): void => {
      isActive ||= isRelevant(service);
      changed();
    };
    serviceInformer.addHandler({
      added: serviceChanged,
      updated: (_before, service) => serviceChanged(service),
      deleted: changed,
    });
    const nodeLister = onChangeOf(
      informers.get(nodes),
      (node) => addressesOf(node).map((ip) => [ip, isNodeSuspect(node)]),
      changed,
    );
    const podLister = onChangeOf(
      informers.get(pods),
      (pod) => hostPortKeysOf(pod).map((port) => [pod.spec.nodeName, port]),
      changed,
    );
    const sliceLister = onChangeOf(
      informers.get(endpointSlices),
      (slice) => {
        const { namespace, labels } = slice.metadata;
        const service = serviceInformer.lister.get(`${namespace}/${labels?.['kubernetes.io/service-name']}`);
        return service?.spec.externalTrafficPolicy === 'Local' ? (slice.endpoints ?? []) : [];
      },
      changed,
    );
    const readVirtualIps = followVirtualIps(context, () => queue.addAfter(key, batchMillis));
    const checks = new AddressChecks(platform.clock);
    /** The last Event of each Service, by uid. */
    let reported = new Map<string, { readonly message: string; readonly atMillis: number }>();
    const report = (assignments: readonly Assignment[]): void => {
      const atMillis = platform.clock.monotonicMillis();
      const previous = reported;
      reported = new Map();
      for (const { service, reason, message } of assignments) {
        const last = previous.get(service.metadata.uid);
        const isNew = (last?.message ?? conditionOf(service)?.message) !== message;
        const isPending = reason !== 'Assigned';
        const isDue = isNew || (isPending && atMillis - (last?.atMillis ?? -repeatMillis) >= repeatMillis);
        reported.set(service.metadata.uid, isDue || last === undefined ? { message, atMillis } : last);
        if (!isDue) continue;
        const [type, event] = isPending
          ? (['Warning', 'SyncLoadBalancerFailed'] as const)
          : (['Normal', 'EnsuredLoadBalancer'] as const);
        recorder.record(service, type, event, message, 'service-controller');
      }
    };
    return async () => {
      const reservedPorts = await settings?.reservedPorts();
      const relevant = serviceInformer.lister.byIndex(byRelevance, key);
      const ports = [...new Set(relevant.flatMap(portKeysOf))];
      const competing = ports.flatMap((port) => serviceInformer.lister.byIndex(byNodePort, port));
      isActive = relevant.length > 0;
      const virtualIps = readVirtualIps?.();
      const assignments =
        reservedPorts === undefined
          ? []
          : await checks.assign({
              services: [...new Set([...relevant, ...competing])],
              nodes: nodeLister.list(),
              slices: ['default/kubernetes', ...relevant.map(keyOf)].flatMap((service) =>
                sliceLister.byIndex(byService, service),
              ),
              pods: ports.flatMap((port) => podLister.byIndex(byHostPort, port)),
              reservedPorts,
              virtualIps,
            });
      report(assignments);
      if (
        virtualIps !== undefined &&
        assignments.some((each) => each.virtualIp ?? addressRequestOf(each.service).ip)
      )
        queue.addAfter(key, virtualIpResyncMillis);
      else if (isActive || virtualIps?.pool.problems[0] !== undefined) queue.addAfter(key, resyncMillis);
      const byKey = new Map(assignments.map((each) => [keyOf(each.service), each]));
      await forEachParallel(relevant, (service) => updateStatus(context, service, byKey.get(keyOf(service))));
    };
  },
  'service-controller',
);

/** Returns a function that reads the pool and reports its errors, or undefined if the servers hold no virtual IPs. */
function followVirtualIps(
  { informers, platform, serviceLb: settings }: ControllerContext,
  changed: () => void,
): (() => ServiceLbInputs['virtualIps']) | undefined {
  const readHosts = settings?.virtualIpHosts;
  if (readHosts === undefined) return undefined;
  const { namespace, name } = poolConfigMap;
  const informer = informers.get(configMaps, { namespace, fieldSelector: `metadata.name=${name}` });
  const pools = onChangeOf(informer, ({ data }) => [data], changed);
  const serviceLister = informers.get(services).lister;
  const foreignIpsOf = (service: Service): readonly string[] => {
    const ingress = isManaged(service) ? [] : (service.status?.loadBalancer?.ingress ?? []);
    return [...new Set([...(service.spec.externalIPs ?? []), ...ingress.flatMap(({ ip }) => ip ?? [])])];
  };
  const failure = {
    object: poolLabel,
    remedy: `run \`kubectl edit configmap ${name} -n ${namespace}\``,
    isImmediate: true,
    // The error must end after this server has stopped leading.
    lifetimeMillis: 2 * resyncMillis,
  };
  return () => {
    const hosts = readHosts();
    const pool = parseAddressPool(pools.get(`${namespace}/${name}`)?.data ?? {}, hosts.problemOf);
    const cause = pool.problems.join('; ');
    platform.lastingErrors?.replace('load-balancer-pool', cause === '' ? [] : [{ ...failure, cause }]);
    const foreignIps = new Set(
      pool.addresses.filter((ip) => serviceLister.byIndex(foreignIpsOf, ip).length > 0),
    );
    return { ...hosts, pool, foreignIps };
  };
}

/** Calls `changed` whenever the list that `select` returns for an object changes. Returns the lister. */
function onChangeOf<T extends ApiObject>(
  informer: Informer<T>,
  select: (object: T) => readonly unknown[],
  changed: () => void,
): Informer<T>['lister'] {
  const addedOrDeleted = (object: T): void => {
    if (select(object).length > 0) changed();
  };
  informer.addHandler({
    added: addedOrDeleted,
    updated: (before, after) => {
      if (JSON.stringify(select(before)) !== JSON.stringify(select(after))) changed();
    },
    deleted: addedOrDeleted,
  });
  return informer.lister;
}

/**
 * Writes an assignment, or withdraws the Service's addresses if it has none. A conflict fails the reconcile,
 * because the assignment holds only for the version of the Service that it was computed from.
 */
async function updateStatus(
  { client, platform }: ControllerContext,
  service: Service,
  assignment: Assignment | undefined,
): Promise<void> {
  const { status: before = {} } = service;
  const now = formatTime(platform.clock.wallMillis());
  const status = assignment === undefined ? withdrawn(service) : assigned(before, assignment, now);
  if (!equalJson(before, status)) await client.resource(services).updateStatus({ ...service, status });
}

type ServiceStatus = NonNullable<Service['status']>;

function assigned(
  status: ServiceStatus,
  { ingress, suspectIps = [], virtualIp = '', candidates = [], reason, message }: Assignment,
  now: string,
): ServiceStatus {
  const isReady = ingress.length > 0;
  const condition = { type: conditionType, status: isReady ? 'True' : 'False', reason, message } as const;
  const records = [
    { type: suspectAddressesCondition, reason: 'NodeSuspect', message: suspectIps.join(',') },
    { type: virtualIpCondition, reason: 'Granted', message: virtualIp },
    { type: candidatesCondition, reason: 'Eligible', message: candidates.join(',') },
  ];
  let recorded = status;
  for (const record of records) {
    recorded =
      record.message === ''
        ? { ...recorded, conditions: (recorded.conditions ?? []).filter(({ type }) => type !== record.type) }
        : withCondition(
            recorded,
            { type: record.type, status: 'True', reason: record.reason, message: record.message },
            now,
          );
  }
  return { ...withCondition(recorded, condition, now), loadBalancer: isReady ? { ingress } : {} };
}

/** Addresses without a list of ports are another controller's, which has already taken the Service over. */
function withdrawn({ status: { conditions = [], ...rest } = {} }: Service): ServiceStatus {
  const others = conditions.filter(
    ({ type }) =>
      ![conditionType, suspectAddressesCondition, virtualIpCondition, candidatesCondition].includes(type),
  );
  const ingress = (rest.loadBalancer?.ingress ?? []).filter(({ ports }) => ports === undefined);
  return {
    ...rest,
    loadBalancer: ingress.length > 0 ? { ingress } : {},
    ...(others.length > 0 && { conditions: others }),
  };
}
