import { suspectAddressesCondition } from '../../../../src/api/services/suspect-addresses.ts';
import { endpoints, endpointSlices, pods, services } from '../../../../src/client/resources.ts';
import { isKind } from '../../../cluster/cluster-state.ts';
import {
  expectedEntry,
  isPublication,
  isReadyEntry,
  publishedIn,
  serviceKeyOf,
} from '../cluster/endpoint-rules.ts';
import { isFrom, WorkloadChecker, type Problem, type Write } from '../workloads/workload-checker.ts';

export class SuspicionKeepsEndpoints extends WorkloadChecker {
  readonly name = 'suspicion-keeps-endpoints';

  protected check({ object, isRemoval, request, view, state }: Write): Problem {
    if (isKind(object, services)) {
      const { conditions = [], loadBalancer } = object.status ?? {};
      const hasWithdrawn = conditions.some(({ type }) => type === suspectAddressesCondition);
      return hasWithdrawn && object.spec.type === 'LoadBalancer' && (loadBalancer?.ingress ?? []).length === 0
        ? `withdrew the last address of the load balancer ${object.metadata.name}`
        : undefined;
    }
    if (
      isRemoval ||
      !isPublication(object) ||
      !isFrom(request, 'endpoint-controller', 'endpointslice-controller')
    )
      return undefined;
    const key = serviceKeyOf(object);
    const service = state.get(services, object.metadata.namespace, key.split('/')[1]!);
    const specs = view.versions(services, service?.metadata.uid);
    const withdrawn = publishedIn(object).find(({ podUid, entry }) => {
      const usual = view
        .versions(pods, podUid)
        .flatMap((pod) => specs.map((one) => expectedEntry(object.kind, one, pod)));
      return !isReadyEntry(entry) && usual.length > 0 && usual.every(isReadyEntry);
    });
    if (withdrawn === undefined) return undefined;
    this.exercised = true;
    const remaining = [...state.list(endpointSlices), ...state.list(endpoints)]
      .filter((one) => one.kind === object.kind && serviceKeyOf(one) === key)
      .flatMap(publishedIn);
    return remaining.some(({ entry }) => isReadyEntry(entry))
      ? undefined
      : `withdrew ${withdrawn.podName}, which leaves the Service ${key} without endpoints`;
  }
}
