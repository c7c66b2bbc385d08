import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { allContainerStatuses } from '../../../src/api/pods/all-containers.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { services } from '../../../src/client/resources.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { restartCascade } from '../../checks/operations/damage.ts';
import { listReplicated } from '../../checks/operations/settled.ts';
import { readReference } from '../../cluster/admin/object-reference.ts';
import { get } from '../../cluster/admin/requests.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { durationMillis, durationSchema, objectSchema } from '../../cluster/input/schema.ts';
import { supportedOnHosts, type PortableAction } from './action.ts';
import { holdsWithin, placedPods, procedure, withNewTask } from './procedure.ts';
import { scaleWorkload } from './scale.ts';
import { hostFault } from './footprint.ts';

interface TakeDown {
  readonly service: string;
  readonly namespace?: string;
  readonly for: string;
}

const options = { namespace: { type: 'string' }, for: durationSchema };

/**
 * `take-down: {service: db, for: 1m}` scales the workloads of a Service to zero and back. It reports each container
 * that restarts while a dependency is down, because a restart cannot help.
 */
export const takeDown: PortableAction<TakeDown> = {
  ...procedure,
  name: 'take-down',
  real: supportedOnHosts,
  ...hostFault,
  targets: ({ service }) => ({ service }),
  schema: objectSchema({ service: { type: 'string' }, ...options }, ['service', 'for']),
  check(value, scope) {
    const ref = readReference(value, objectSchema(options), scope);
    return ref.ok ? procedure.check(value, scope) : ref.error;
  },
  async perform({ service: name, namespace = 'default', for: downtime }, context) {
    const { state } = context;
    const service = await get({ resource: services, name, namespace }, context);
    const { selector: matchLabels } = service.spec;
    const before = placedPods(state);
    const backends = before.filter(
      ({ metadata }) =>
        matchLabels !== undefined &&
        metadata.namespace === namespace &&
        matchesLabelSelector({ matchLabels }, metadata.labels),
    );
    const workloads = listReplicated(state).filter((one) =>
      backends.some((pod) => workloadOf(pod, state) === one),
    );
    if (workloads.length === 0)
      throw new ScenarioError(
        `no workload with replicas serves Service ${name}; wait for its pods with \`when: {settled: true}\``,
      );
    state.injected.add(
      backends.map(({ metadata }) => metadata.uid),
      context.world.now,
    );
    for (const workload of workloads) await scaleWorkload(workload, 0, context);
    context.record('scale', []);
    const dependents = new Set<string>();
    const collectDependents = (): boolean => {
      for (const { podUid, failedDependency, isDependencyAssumed } of state.containers())
        if (failedDependency !== undefined && isDependencyAssumed !== true) dependents.add(podUid);
      return false;
    };
    await holdsWithin(durationMillis(downtime), collectDependents, context);
    for (const { metadata, status } of before) {
      const pod = state.byUid(metadata.uid) as Pod | undefined;
      // A real container does not reveal why it restarts, so each restart during the downtime counts.
      if (pod === undefined || !(context.real !== undefined || dependents.has(metadata.uid))) continue;
      const counts = new Map(allContainerStatuses(status).map((one) => [one.name, one.restartCount]));
      const restarted = allContainerStatuses(pod.status).find(
        (one) => one.restartCount > (counts.get(one.name) ?? 0),
      );
      if (restarted !== undefined) context.report(restartCascade(pod, restarted.name, service, state));
    }
    for (const workload of workloads)
      await scaleWorkload(workload, workload.spec.replicas ?? 1, withNewTask(context));
    return {
      hosts: [],
      effect: () =>
        backends.some(({ metadata }) => state.byUid(metadata.uid) === undefined) ||
        `no pod of Service ${name} was removed`,
      faults: [],
    };
  },
};
