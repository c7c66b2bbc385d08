/** Public types of `drydock/scheduling`. This file must import nothing, because its declarations are shipped. */

/** A node of a run, with its allocatable resources. */
export interface NodeResult {
  readonly name: string;
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly gpus: number;
  readonly zone: string | null;
  readonly rack: string | null;
  readonly labels: Readonly<Record<string, string>>;
}

/** The pods of one job on one node during one run of the job. The amounts are those of all of them together. */
export interface PodPlacement {
  readonly job: string;
  readonly node: string;
  readonly startMillis: number;
  readonly endMillis: number;
  readonly podCount: number;
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly gpus: number;
  /** The indexes of the node's GPUs. An index repeats for each pod that shares the GPU. */
  readonly devices: readonly number[];
}

/** Where the pods of a run were. */
export interface RunPlacements {
  /** By name, including the nodes that a pool never started. */
  readonly nodes: Readonly<Record<string, NodeResult>>;
  /** `placements[i]` belongs to `jobs[i]`, and is in the order of time. */
  readonly placements: readonly (readonly PodPlacement[])[];
}

/** What the pods of a node want from a time on, which may exceed the node. */
export interface UsageStep {
  readonly fromMillis: number;
  readonly cpus: number;
  readonly memoryBytes: number;
}

/** A module for `--speed-model` exports `slowdowns`, which maps all running jobs to factors on their run times. */
export interface RunningJob {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly startMillis: number;
  readonly pods: readonly {
    readonly node: Pick<NodeResult, 'name' | 'labels'>;
    readonly devices: readonly number[];
  }[];
}
