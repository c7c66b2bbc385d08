import { isSuspectOrMissing } from '../../../../src/api/nodes/node-state.ts';
import { nodes, pods, services } from '../../../../src/client/resources.ts';
import { objectLabel } from '../../../cluster/cluster-state.ts';
import { isFrom, WorkloadChecker, type Problem, type Write } from '../workloads/workload-checker.ts';
import { allowedEntries, isPublication, publishedIn, serviceKeyOf } from './endpoint-rules.ts';

/** Checks each entry that a controller writes against the pods, Services and nodes that it can have seen. */
export class EndpointsMatch extends WorkloadChecker {
  readonly name = 'endpoints-match';

  protected check({ object, request, view }: Write): Problem {
    if (!isPublication(object) || request.verb === 'delete') return undefined;
    if (!isFrom(request, 'endpoint-controller', 'endpointslice-controller')) return undefined;
    const [namespace, name] = serviceKeyOf(object).split('/');
    const specs = view.named(services, namespace, name).filter((one) => one !== undefined);
    for (const { podUid, podName, entry } of publishedIn(object)) {
      this.exercised = true;
      const allowed = view.versions(pods, podUid).flatMap((pod) => {
        const isSuspect =
          !request.guest && view.named(nodes, undefined, pod.spec.nodeName).some(isSuspectOrMissing);
        return specs.flatMap((one) => allowedEntries(object.kind, one, pod, isSuspect));
      });
      if (allowed.includes(entry)) continue;
      const instead = allowed[0] === undefined ? 'should not be listed' : `should be "${allowed[0]}"`;
      return `listed ${podName} as "${entry}" in ${objectLabel(object)}, but the pod ${instead}`;
    }
    return undefined;
  }
}
