import { simulatedError, simulatedWarning, type CauseEntries } from './entry.ts';

export const jobCauses = {
  'job-pile-up': {
    ...simulatedError,
    field: 'spec.concurrencyPolicy',
    patch: 'container',
    details: ['runningMax'],
    traits: ['incidental'],
    restsOn: 'exit',
    text: 'The Jobs of a CronJob accumulate, because each starts before the last has ended. It is a warning if a deadline limits their number.',
  },
  'job-sidecar': {
    ...simulatedError,
    field: 'container',
    patch: 'container',
    details: ['container'],
    traits: ['incidental'],
    restsOn: 'exit',
    text: 'A Job never completes, because a helper container keeps running after the main container has finished.',
  },
  'job-never-ends': {
    ...simulatedWarning,
    details: ['container'],
    restsOn: 'exit',
    text: 'A container of a Job never exits, and no `activeDeadlineSeconds` stops it.',
  },
  'job-blocks-schedule': {
    ...simulatedWarning,
    field: 'spec.concurrencyPolicy',
    restsOn: 'exit',
    text: 'A CronJob with `concurrencyPolicy: Forbid` has no deadline, so one Job that hangs or cannot start blocks all later runs. If no Job did so in a run, the basis is static.',
  },
  'job-failed': {
    ...simulatedWarning,
    details: ['condition'],
    text: 'A Job reached its backoff limit or its deadline. Evictions count as failures, unless a `podFailurePolicy` ignores them.',
  },
} as const satisfies CauseEntries;
