import { serviceDiscrepancies } from '../checkers/cluster/convergence/services.ts';
import { budgetDiscrepancies } from '../checkers/cluster/convergence/budgets.ts';
import { deletionDiscrepancies } from '../checkers/cluster/convergence/deletions.ts';
import { withGuestWaits } from '../checkers/cluster/convergence/guest-waits.ts';
import { defineGoal } from './goal.ts';

/** The garbage collector and the quota controller discover resources at this interval. */
const discoveryMillis = 30_000;

export const objectRules = [
  defineGoal({
    name: 'services-converge',
    requires: 'The endpoints and proxy rules of a Service match its pods.',
    of: ['endpointslice-controller'],
    isPublic: true,
    find: withGuestWaits(serviceDiscrepancies),
  }),
  defineGoal({
    name: 'budgets-converge',
    requires: 'Disruption budgets and resource quotas report the objects that exist.',
    of: ['disruption-controller', 'resourcequota-controller'],
    isPublic: true,
    find: budgetDiscrepancies,
    waitMillis: () => discoveryMillis,
  }),
  defineGoal({
    name: 'deletions-complete',
    requires: 'A deletion completes unless something holds it up, and no object outlives all its owners.',
    of: ['garbage-collector-controller'],
    isPublic: true,
    find: deletionDiscrepancies,
    waitMillis: () => discoveryMillis,
  }),
];
