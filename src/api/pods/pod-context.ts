import type { JsonMap } from '../formats/json.ts';

/** Whose spec it is: a pod's own, with its name, or a template's. */
export interface SpecOwner {
  readonly isPod: boolean;
  readonly podName: string;
}

/** What the rules of containers need to know of their pod. */
export interface PodSurroundings {
  /** The valid ones by name. */
  readonly volumes: ReadonlyMap<string, JsonMap>;
  /** Names of resource claims. */
  readonly claims: ReadonlySet<string>;
  readonly graceSeconds: number;
  readonly restartPolicy: string;
  readonly hostUsers: boolean;
}
