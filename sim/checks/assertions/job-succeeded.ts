import type { Job } from '../../../src/api/types/batch.ts';
import { jobs } from '../../../src/client/resources.ts';
import { objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import type { Monitor, Unmet } from './monitor.ts';

export interface JobName {
  readonly name: string;
  readonly namespace: string;
}

/** Reads `NAME` or `NAMESPACE/NAME`. */
export function jobNameOf(text: string): JobName {
  const [name = '', namespace = 'default'] = text.split('/').toReversed();
  return { name, namespace };
}

/** The condition that a Job is complete. It keeps holding after `ttlSecondsAfterFinished` has removed the Job. */
export class JobSucceeded implements Monitor {
  readonly name = 'job-succeeded';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  readonly #name: JobName;
  /** The last version of the latest Job with the name. */
  #job: Job | undefined;

  constructor(name: JobName) {
    this.#name = name;
  }

  get holds(): boolean {
    return this.#condition('Complete') !== undefined;
  }

  observe(_observation: Observation, state: ClusterState): void {
    this.#job = state.get(jobs, this.#name.namespace, this.#name.name) ?? this.#job;
  }

  explain(): Unmet {
    const subject = `Job ${this.#name.namespace}/${this.#name.name}`;
    if (this.#job === undefined) return { message: `${subject} was never created` };
    const failure = this.#condition('Failed');
    const { active = 0, failed = 0 } = this.#job.status ?? {};
    return {
      message:
        failure === undefined
          ? `${subject} has not completed; ${active} of its pods are active, and ${failed} have failed`
          : `${subject} has failed: ${failure.message ?? failure.reason}`,
      objects: [objectLabel(this.#job)],
    };
  }

  #condition(type: 'Complete' | 'Failed') {
    return this.#job?.status?.conditions?.find((one) => one.type === type && one.status === 'True');
  }
}
