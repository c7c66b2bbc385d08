import type { InspectedRejection } from '../../src/apiserver/admission/admission.ts';
import type { PolicySource } from '../../src/scheduler/framework.ts';
import { controllerTestTiming, isControllerTest } from './controller-run/test-controller.ts';
import { observeApiClient, observeStoreClient } from '../cluster/cluster-observations.ts';
import { Cluster } from '../cluster/cluster.ts';
import { observeLeanStores, observeMembers } from '../cluster/member-observations.ts';
import type { ObservationBus } from '../cluster/observations.ts';
import { RequestTracker } from '../cluster/request-tracker.ts';
import { observeResponses } from '../cluster/response-observations.ts';
import type { World } from '../engine/world.ts';
import type { Guests } from '../cluster/guests/guests.ts';
import { withRaftTrace } from '../checks/history/raft-trace.ts';
import { needsGrpc } from './workloads/registry.ts';
import type { Scenario } from './scenario.ts';
import type { SimulationOptions } from './simulation-options.ts';
import { hasAdmissionRule } from '../cluster/lean/request-observers.ts';
import type { Cloud } from '../cluster/cloud/cloud.ts';
import { withWorstPlacement } from './scheduling/worst-placement.ts';
import type { DumpPlacement } from './dump/dump-placement.ts';
import { RecentWrites } from '../../src/apiserver/storage/recent-writes.ts';
import { directAccessOf } from './direct-access.ts';

/** Creates a scenario's cluster. Its members, clients and requests report to `bus`. */
export function createObservedCluster(
  world: World,
  scenario: Scenario,
  bus: ObservationBus,
  { raftTrace, onDecision }: SimulationOptions,
  policy: PolicySource | undefined,
  guests: Guests,
  cloud: Cloud,
  placement: DumpPlacement | undefined,
  isApplicationUp: () => boolean,
): Cluster {
  const requests = new RequestTracker(world, bus);
  const direct = directAccessOf(scenario);
  const recentWrites = direct && new RecentWrites();
  // The violation of an invariant names the request that caused it.
  const isChecked = !direct || scenario.trustsCluster !== true || scenario.expect.invariants.length > 0;
  if (isChecked) world.fabric.httpListener = requests;
  const observer = observeMembers(bus, requests);
  const cluster = new Cluster(world, {
    ...scenario.cluster,
    ...(policy !== undefined && { policy }),
    ...(scenario.cluster.placement === 'worst' && { policy: withWorstPlacement(policy) }),
    cloud,
    // The first containers stand for an application that is already running.
    startDefaultNow: () => (isApplicationUp() ? scenario.cluster.startDefault : undefined),
    counters: scenario.cluster.given.counters,
    isWritten: scenario.expect.checksEffects,
    ...(isControllerTest(scenario.timeline) && { kubeletTiming: controllerTestTiming }),
    rotatesCa: scenario.timeline.some(
      ({ action, written }) => action.touches(written).checker === 'ca-rotation',
    ),
    audits: scenario.cluster.given.audit === true,
    suspicion: scenario.cluster.given.suspicion,
    sharesHosts: scenario.cluster.given['shared-hosts'] === true,
    grpc: needsGrpc(scenario.workload),
    facts: bus,
    state: bus.state,
    guests,
    timesRequests: timesRequests(scenario),
    observer: raftTrace === undefined ? observer : withRaftTrace(observer, raftTrace),
    observeLeanStore: observeLeanStores(bus, requests, recentWrites),
    lean: {
      isObserved: (group) => requests.hasGuestReadSystemLeases || hasAdmissionRule(bus.state, group),
      testsOnlyManifests: direct !== undefined || (cloud.isManaged && scenario.guests.length === 0),
      direct,
      recentWrites,
    },
    // The wrapper stays without checkers, because its promises affect the order of events in a replay.
    observeClient: (client, user) =>
      observeApiClient(placement?.wrap(client) ?? client, isChecked ? bus : undefined, user),
    observeStore: (etcd, server) => observeStoreClient(requests.observeStore(etcd, server), bus, server),
    ...(bus.wants('api-responded') && { observeServer: (platform) => observeResponses(platform, bus) }),
    ...(onDecision !== undefined && { onDecision }),
  });
  cluster.onAgentAdded = (host) => {
    host.inspect = (cache, incarnation) => {
      const rejection = cache as InspectedRejection;
      if (rejection.type === 'rejection') bus.state.applyRejection(rejection);
      else bus.emit({ type: 'cache-created', host: host.name, cache, isAlive: () => incarnation.alive });
    };
  };
  for (const host of [...cluster.store.all, ...cluster.agents]) cluster.onAgentAdded(host);
  return cluster;
}

function timesRequests({ guests, cluster, workload, expect }: Scenario): boolean {
  const calls = cluster.behaviours.flatMap((one) => one['depends-on'] ?? []);
  return (
    guests.some(({ image }) => image !== undefined) ||
    cluster.behaviours.some((one) => 'serve' in one) ||
    calls.some((call) => 'timeout' in call || 'retries' in call) ||
    workload.service?.some((target) => 'rate' in target || 'retries' in target) === true ||
    expect.limits.some(({ metric }) => metric.startsWith('latency'))
  );
}
