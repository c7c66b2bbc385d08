import { leases } from '../../../../src/client/resources.ts';
import { electedComponentOf } from '../../../cluster/api-request.ts';
import { isKind, type ClusterState } from '../../../cluster/cluster-state.ts';
import { isSuspicionOff } from '../../../cluster/contact-sampler.ts';
import { WorkloadChecker, type Problem, type Write } from '../workloads/workload-checker.ts';

/** Allows for the drift of a clock without faults. */
const clockRateMax = 1.001;

/** How long after a fault a server may still seem to be silent. */
const recoveryMillis = 6000;

function mayBeLost(server: string, atMillis: number, state: ClusterState): boolean {
  const { contacts } = state;
  const soundMillis = contacts.heldMillis(
    atMillis,
    ({ servers, suspects }) => (!suspects && isSuspicionOff(state)) || servers.get(server) === 'sound',
  );
  return contacts.at(atMillis) !== undefined && soundMillis < recoveryMillis;
}

/**
 * Checks that a candidate takes a leader's Lease only after it has expired or its fenced holder was lost, and that only
 * its holder releases it.
 */
export class LeaderLeases extends WorkloadChecker {
  readonly name = 'leader-leases';

  protected check({ object, previous, request, state }: Write): Problem {
    if (!isKind(object, leases) || previous === undefined || !isKind(previous, leases)) return undefined;
    if (electedComponentOf(request) !== object.metadata.name) return undefined;
    this.exercised = true;
    const { holderIdentity: holder = '', leaseDurationSeconds = 0, leaseTransitions = 0 } = previous.spec;
    const { holderIdentity: successor = '' } = object.spec;
    if (successor === holder) return undefined;
    if (successor === '')
      return holder.startsWith(`${request.host}_`) ? undefined : `released the Lease of ${holder}`;
    if ((object.spec.leaseTransitions ?? 0) <= leaseTransitions)
      return 'acquired the Lease without counting a transition';
    if (holder === '') return undefined;
    const silentMillis = request.sentAtMillis - state.history.track(object.metadata.uid)!.at(-2)!.atMillis;
    const isFenced = previous.metadata.annotations?.['drydock.dev/fenced-holder'] === holder;
    if (isFenced && mayBeLost(holder.split('_')[0]!, request.sentAtMillis, state)) return undefined;
    return silentMillis * clockRateMax + request.clockDriftMillis < 1000 * leaseDurationSeconds
      ? `took the Lease of ${holder} ${Math.round(silentMillis)} ms after its renewal for ${leaseDurationSeconds} s`
      : undefined;
  }
}
