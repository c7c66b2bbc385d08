import type { Clock } from '../../platform/clock.ts';
import { problemOf } from '../failures.ts';
import type { KubeletOptions } from '../kubelet-options.ts';
import type { NodeConditionState } from './status.ts';

/** How long a runtime may be down before its node is not Ready, as upstream. A restart takes less. */
const outageMillisMax = 30_000;

type RuntimeHealthOptions = Pick<
  KubeletOptions,
  'checkRuntime' | 'diskProblem' | 'podCidr' | 'hasExternalCni'
>;

/** Decides whether the disk or an external container runtime keeps the node from being Ready. */
export class RuntimeHealth {
  readonly #clock: Clock;
  readonly #options: RuntimeHealthOptions;
  #downSinceMillis: number | undefined;
  #message: string | undefined;

  constructor(clock: Clock, options: RuntimeHealthOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /** The node's Ready condition if the last check found a problem. */
  get condition(): NodeConditionState | undefined {
    const message = this.#options.diskProblem?.() ?? this.#message;
    return message === undefined
      ? undefined
      : { type: 'Ready', status: 'False', reason: 'KubeletNotReady', message };
  }

  async check(): Promise<void> {
    const { checkRuntime, podCidr, hasExternalCni = false } = this.#options;
    const remedy = hasExternalCni
      ? 'install a CNI plugin, because the cluster has --flannel-backend none'
      : `run \`drydock cni --pod-cidr ${podCidr}\` on the node`;
    const startMillis = this.#clock.monotonicMillis();
    try {
      const problem = (await checkRuntime?.())?.networkProblem;
      this.#downSinceMillis = undefined;
      this.#message = problem && `container runtime network not ready: ${problem}; ${remedy}`;
    } catch (error) {
      const problem = problemOf(error);
      this.#downSinceMillis ??= startMillis;
      if (this.#clock.monotonicMillis() - this.#downSinceMillis >= outageMillisMax)
        this.#message = `container runtime is down: ${problem}`;
    }
  }
}
