import type { JsonMap } from '../formats/json.ts';

/** Whether a spec belongs to a pod or a template, and the name of the pod. */
export interface SpecOwner {
  readonly isPod: boolean;
  readonly podName: string;
}

/** The parts of a pod that container validation depends on. */
export interface PodContext {
  /** The valid volumes, by name. */
  readonly volumes: ReadonlyMap<string, JsonMap>;
  /** The names of the pod's resource claims. */
  readonly claims: ReadonlySet<string>;
  readonly graceSeconds: number;
  readonly restartPolicy: string;
  readonly hostUsers: boolean;
}
