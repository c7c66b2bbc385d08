import { allContainers, isSidecar } from '../../../../src/api/pods/all-containers.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';

export class ContainerRules implements Checker {
  readonly name = 'container-rules';
  readonly factTypes: readonly FactType[] = ['container-handled'];
  exercised = false;

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    if (fact.type !== 'container-handled') return undefined;
    const { podUid, container } = fact.process;
    const pod = state.byUid(podUid) as Pod | undefined;
    const sidecar = pod?.spec.initContainers?.find((one) => one.name === container && isSidecar(one));
    if (fact.action !== 'stop' || pod === undefined || sidecar === undefined) return undefined;
    // A probe, a hook or a new spec can restart the sidecar alone. The deletion itself adds a generation.
    const { generation = 1, deletionTimestamp } = pod.metadata;
    const mayFail =
      (sidecar.livenessProbe ?? sidecar.startupProbe ?? sidecar.lifecycle?.postStart) !== undefined;
    if (mayFail || generation > (deletionTimestamp === undefined ? 1 : 2)) return undefined;
    this.exercised = true;
    const names = allContainers(pod.spec).map(({ name }) => name);
    const main = state
      .containers(podUid)
      .find((one) => names.indexOf(one.container) > names.indexOf(container));
    if (main === undefined) return undefined;
    const message = `in ${objectLabel(pod)}, ${container} is a sidecar, but was stopped before ${main.container} had exited`;
    return { checker: this.name, atMillis: fact.atMillis, message, objects: [objectLabel(pod)] };
  }
}
