/**
 * Adds a gap for each field that simulated-fields.ts does not cover, that is set on the path of a client's requests or of
 * a scaling decision, and that the run exercises or changes.
 *
 * Invariant: every version of an object counts, whether the scenario starts with it, or a step or a program writes it.
 */

import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import type { ApiObject, LabelSelector } from '../../../src/api/types/meta.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { pods, services } from '../../../src/client/resources.ts';
import type { PathObserver } from '../../checks/availability/evidence.ts';
import { listWorkloads, templateOf } from '../../checks/availability/ingress-controllers.ts';
import { isOutside, type ServiceTarget } from '../../checks/availability/service-workload.ts';
import { isKind, objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { RunningContainer } from '../../cluster/containers/running-container.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { callKey } from '../../cluster/traffic/dependencies.ts';
import { serviceKey } from '../../cluster/traffic/endpoint-index.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { generalRemedy, type Exercise, type Setting } from './exercised-settings.ts';
import {
  changedAnnotations,
  changedAssumptions,
  unreadAnnotations,
  unreadFields,
} from './simulated-fields.ts';
import type { GapParts } from '../../manifests/gap.ts';
import { statesDelay } from '../../checks/availability/route-delays.ts';

/** The kinds that are on a path through the Service or the pods to which they refer. The others are hops of a client. */
const referringKinds = new Set([
  'Service',
  'EndpointSlice',
  'NetworkPolicy',
  'HorizontalPodAutoscaler',
  'PodDisruptionBudget',
]);

/** A version of an object with settings that are not simulated. */
interface Candidate {
  readonly object: ApiObject;
  readonly unread: readonly Setting[];
  /** The names of the settings that have changed since the first response. */
  readonly changed: readonly string[];
  /** The client whose hop it is. Without one, the object is on a path only if it refers to a part of that. */
  readonly target?: ServiceTarget;
}

export class PathGaps implements Checker {
  readonly name = 'path-gaps';
  readonly factTypes: readonly FactType[] = ['object-changed', 'services-measured'];
  /** By a key that is the same for the versions with the same settings. */
  readonly #candidates = new Map<string, Candidate>();
  /** The Services whose endpoints have changed since the first response, by `serviceKey`. */
  readonly #changedServices = new Set<string>();
  /** The hops of each client at its first response. */
  readonly #firstHops = new Map<ServiceTarget, readonly ApiObject[]>();
  /** A version of each hop that a client has used, by `objectLabel`. */
  readonly #used = new Map<string, ApiObject>();
  #hasFailures = false;
  readonly #haveResponded: () => boolean;

  /** Until `haveResponded`, the objects are still being deployed. */
  constructor(haveResponded: () => boolean) {
    this.#haveResponded = haveResponded;
  }

  observe(observation: Observation): undefined {
    if (observation.type === 'services-measured')
      this.#hasFailures =
        observation.services?.some((one) => one.status === 'measured' && one.failures > 0) === true;
    if (observation.type !== 'object-changed' || !referringKinds.has(observation.object.kind ?? '')) return;
    const { object, previous } = observation;
    const hasResponded = this.#haveResponded();
    if (object.kind === 'EndpointSlice' && hasResponded) this.#changedServices.add(serviceKeyOf(object));
    // changed-fields.ts reports the changes of a Service, because any client can depend on its address.
    const changed = object.kind !== 'Service' && hasResponded ? changedAssumptions(previous, object) : [];
    this.#add({ object, unread: unreadFields(object), changed });
  }

  #add(candidate: Candidate): void {
    const { object, unread, changed, target } = candidate;
    if (unread.length + changed.length === 0) return;
    const key = [objectLabel(object), target, changed, object.metadata.annotations, fieldAt(object, 'spec')];
    this.#candidates.set(JSON.stringify(key), candidate);
  }

  readonly visit: PathObserver = (target, hops, hasAnswered) => {
    if (hasAnswered) this.#check(target, hops);
    else this.#firstHops.set(target, hops);
  };

  #check(target: ServiceTarget, hops: readonly ApiObject[]): void {
    const first = this.#firstHops.get(target) ?? [];
    for (const hop of hops) {
      const label = objectLabel(hop);
      this.#used.set(label, hop);
      if (!isOutside(target)) continue;
      const same = first.find((one) => objectLabel(one) === label);
      // Another class stands for another controller, which the client may not reach.
      const similar = same ?? first.find(({ kind }) => kind === hop.kind);
      const before = hop.kind === 'IngressClass' ? similar : same;
      const isHop = !referringKinds.has(hop.kind ?? '');
      const unread = [...(isHop ? unreadFields(hop) : []), ...unreadAnnotations(hop)];
      const changed = [
        ...(isHop && before !== undefined ? changedAssumptions(before, hop) : []),
        ...changedAnnotations(similar, hop),
      ];
      this.#add({ object: hop, unread, changed, target });
    }
  }

  /** Must be called at the end of the run. `containers` show which Services the clients' requests depend on. */
  report(state: ClusterState, containers: readonly RunningContainer[]): void {
    for (const [target, hops] of this.#firstHops) this.#check(target, hops);
    if (this.#candidates.size === 0) return;
    const used = [...this.#used.values()];
    const reached = withDependencies(
      used.filter((one): one is Service => isKind(one, services)),
      containers,
      state,
    );
    const workloads = [...listWorkloads(state), ...state.list(pods)].filter(
      (one) => this.#used.has(objectLabel(one)) || reached.some((service) => selects(service, podOf(one))),
    );
    const hasFailures = this.#hasFailures;
    const run = {
      hasLoad: [...this.#firstHops.keys()].some(({ rate }) => rate !== undefined),
      hasFailures,
      isDisturbed: hasFailures || reached.some((service) => this.#changedServices.has(serviceKey(service))),
      slowestMillis: state.slowestResponseMillis,
      changedServices: new Set([...this.#changedServices].map((key) => key.slice(key.indexOf('/') + 1))),
    };
    for (const candidate of this.#candidates.values()) {
      const { object, target } = candidate;
      // Without clients, the scenario's assertions can depend on any number of replicas.
      const isAsserted = this.#firstHops.size === 0 && object.kind === 'HorizontalPodAutoscaler';
      if (target === undefined && !isAsserted && !refersTo(object, reached, workloads)) continue;
      for (const gap of gapsOf(candidate, {
        ...run,
        statesDelay: target !== undefined && statesDelay(target),
      }))
        state.gaps.add(gap);
    }
  }
}

function gapsOf({ object, unread, changed }: Candidate, run: Exercise): readonly GapParts[] {
  const { generateName, name } = object.metadata;
  const stable = {
    ...object,
    metadata: { ...object.metadata, name: generateName === undefined ? name! : `${generateName}*` },
  };
  const gapOf = (what: string, remedy: string): GapParts => ({
    id: `${objectLabel(stable)} ${what}, which is not simulated`,
    subject: `${objectLabel(object)} ${what}, which is not simulated`,
    remedy,
  });
  const exercised = new Map(
    unread.flatMap((one) => {
      const remedy = one.remedyAfter(run);
      return remedy === undefined ? [] : [[one.name, remedy] as const];
    }),
  );
  return [
    ...[...exercised].map(([name, remedy]) => gapOf(`sets ${name}`, remedy)),
    ...changed.filter((name) => !exercised.has(name)).map((name) => gapOf(`changed ${name}`, generalRemedy)),
  ];
}

/** Adds the Services that the pods of `first` call, at any depth. */
function withDependencies(
  first: readonly Service[],
  containers: readonly RunningContainer[],
  state: ClusterState,
): readonly Service[] {
  const reached = new Map(first.map((service) => [serviceKey(service), service]));
  for (const service of reached.values())
    for (const { pod, calls } of containers.filter((one) => selects(service, one.pod)))
      for (const call of calls) {
        const called = state.get(services, call.namespace ?? pod.metadata.namespace, call.service);
        if (called !== undefined) reached.set(callKey(call, pod), called);
      }
  return [...reached.values()];
}

function refersTo(object: ApiObject, reached: readonly Service[], workloads: readonly ApiObject[]): boolean {
  const { namespace } = object.metadata;
  if (object.kind === 'Service' || object.kind === 'EndpointSlice')
    return reached.some((service) => serviceKey(service) === serviceKeyOf(object));
  const near = workloads.filter(({ metadata }) => metadata.namespace === namespace);
  if (object.kind === 'HorizontalPodAutoscaler')
    return near.some(({ metadata }) => metadata.name === fieldAt(object, 'spec', 'scaleTargetRef', 'name'));
  const selector = fieldAt(object, 'spec', 'podSelector') ?? fieldAt(object, 'spec', 'selector') ?? {};
  return near.some((one) => matchesLabelSelector(selector as LabelSelector, podOf(one).metadata.labels));
}

function serviceKeyOf({ kind, metadata: { namespace, name, labels } }: ApiObject): string {
  return `${namespace}/${kind === 'Service' ? name : labels?.['kubernetes.io/service-name']}`;
}

function podOf(workload: ApiObject): ReturnType<typeof templateOf> {
  return workload.kind === 'Pod' ? workload : templateOf(workload);
}
