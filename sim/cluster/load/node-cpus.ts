/**
 * The cgroups among which a node's CPUs are divided, as the kubelet arranges and weights them: the QoS classes and the
 * pods. Every method is called on the agenda.
 */

import type { Pod, PodSpec } from '../../../src/api/types/pod.ts';
import { cpuRequestMillisOf, cpuSharesOf, podResourcesOf } from '../../../src/kubelet/container/resources.ts';
import { qosClassOf } from '../../../src/kubelet/pod/status.ts';
import { quotaPeriodMicros } from './container-load.ts';
import { CpuBranch, type Processor } from './processor.ts';

interface PodCgroup {
  readonly branch: CpuBranch;
  /** The spec from which the cgroup was configured. */
  readonly spec: PodSpec;
  /** What the pod adds to the request of the Burstable class, in millicores. */
  readonly burstableMillis: number;
}

export class NodeCpus {
  readonly processor: Processor;
  readonly #classes: Readonly<Record<ReturnType<typeof qosClassOf>, CpuBranch>>;
  /** By UID. */
  #pods = new Map<string, PodCgroup>();

  constructor(processor: Processor) {
    this.processor = processor;
    const [Burstable, BestEffort] = [new CpuBranch(processor), new CpuBranch(processor)];
    BestEffort.configure(cpuSharesOf(0));
    this.#classes = { Guaranteed: processor, Burstable, BestEffort };
  }

  /** Returns the cgroup of a pod that the latest update had. */
  cgroupOf({ metadata }: Pod): CpuBranch {
    return this.#pods.get(metadata.uid)!.branch;
  }

  /** `pods` are all that run on the node, because an idle pod also adds to the weight of its class. */
  update(pods: readonly Pod[]): void {
    const byUid = new Map(pods.map((pod) => [pod.metadata.uid, pod]));
    this.#pods = new Map(Array.from(byUid, ([uid, pod]) => [uid, this.#configure(pod)]));
    const millis = [...this.#pods.values()].reduce((sum, one) => sum + one.burstableMillis, 0);
    this.#classes.Burstable.configure(cpuSharesOf(millis));
  }

  #configure(pod: Pod): PodCgroup {
    const { metadata, spec } = pod;
    const known = this.#pods.get(metadata.uid);
    if (known?.spec === spec) return known;
    const qosClass = qosClassOf(pod);
    const branch = known?.branch ?? new CpuBranch(this.#classes[qosClass]);
    const { cpuShares = cpuSharesOf(0), cpuQuotaMicros = Infinity } = podResourcesOf(spec);
    branch.configure(cpuShares, cpuQuotaMicros / quotaPeriodMicros);
    return { branch, spec, burstableMillis: qosClass === 'Burstable' ? cpuRequestMillisOf(spec) : 0 };
  }
}
