import type { DetachedProcess } from '../../../platform/processes.ts';
import type { ContainerSpec } from './container-spec.ts';
import type { ContainerHandle, ContainerPlan, Isolation } from './isolation.ts';

/** Creates and enters the namespaces of containers, with an OCI runtime or with shell scripts. */
export interface ContainerDriver extends Pick<Isolation, 'exec'> {
  prepare(spec: ContainerSpec, plan: ContainerPlan): Promise<StartFiles>;
  /** Returns the host's PID of the container's first process, or undefined if it is starting or has exited. */
  firstProcess(program: DetachedProcess, handle: ContainerHandle): Promise<number | undefined>;
}

/** The content of a container's run directory. */
export interface StartFiles {
  /** The shell script that the shim runs. */
  readonly script: string;
  /** The other files, by relative path. */
  readonly files: Readonly<Record<string, string>>;
  /** The targets of the links `layers/0`, `layers/1`, ... */
  readonly layerLinks: readonly string[];
  /** The driver's part of the container's handle. */
  readonly handle: Partial<ContainerHandle>;
}
