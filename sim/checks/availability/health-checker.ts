import type { Checker } from '../../cluster/observations.ts';

/** Fails a run of the `health` workload that has found an error. */
export function healthChecker(): Checker {
  return {
    name: 'health',
    factTypes: ['services-measured'],
    observe: (observation) => {
      if (observation.type !== 'services-measured') return undefined;
      const { atMillis, causes = [] } = observation;
      const error = causes.find(({ severity }) => severity === 'error');
      return error && { checker: 'health', atMillis, message: error.cause, objects: error.objects };
    },
  };
}
