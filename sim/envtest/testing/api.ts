/**
 * `drydock/testing`: starts a real control plane for integration tests.
 *
 * Every exported name is public API. The types must not refer to other modules, because only this file's
 * declarations are shipped.
 */

import { ControlPlaneProcess } from './control-plane-process.ts';

export interface ControlPlaneOptions {
  /**
   * Objects to apply before the promise resolves: paths or `file:` URLs of YAML or JSON files or of directories, or the objects
   * themselves. CRDs are established first, and missing namespaces are created.
   */
  readonly manifests?: readonly (string | object)[];
  /**
   * Also runs the controllers, the scheduler and fake nodes, on which pods become ready and claims bind. Defaults to
   * false, or to true if `nodes` is set.
   */
  readonly controllers?: boolean;
  /** The number of fake nodes, from 0 to 250. Defaults to 3. */
  readonly nodes?: number;
  /** The lowest level of the messages that the control plane writes to standard error. Defaults to `error`. */
  readonly logLevel?: 'debug' | 'info' | 'warn' | 'error';
}

/** A client of the API server. It has only the permissions that RBAC objects give it. */
export type Subject =
  /** `serviceAccount` is `NAMESPACE/NAME` of an existing ServiceAccount. */
  { readonly serviceAccount: string } | { readonly user: string; readonly groups?: readonly string[] };

export interface ControlPlane {
  /** The API server's URL, such as `https://127.0.0.1:40123`. */
  readonly url: string;
  /** The path of an administrator's kubeconfig. */
  readonly kubeconfig: string;
  /** Writes a kubeconfig for another client, and returns its path. */
  kubeconfigFor(subject: Subject): Promise<string>;
  /** Stops the control plane and removes its files. Idempotent. That also happens when this process ends. */
  stop(): Promise<void>;
}

/**
 * Starts an API server and its store on a free loopback port. They run in a child process, so fake timers and
 * synchronous calls do not affect them, and any number may run at a time.
 *
 * The promise rejects if an option or a manifest is invalid.
 */
export async function startControlPlane(options: ControlPlaneOptions = {}): Promise<ControlPlane> {
  const { manifests = [], ...rest } = options;
  const child = new ControlPlaneProcess();
  try {
    // URLs become strings in JSON, and the child recognizes them by their scheme.
    const { url, kubeconfig } = await child.call('start', { ...rest, manifests });
    return {
      url,
      kubeconfig,
      kubeconfigFor: (subject) => child.call('kubeconfigFor', subject),
      stop: () => child.stop(),
    };
  } catch (error) {
    await child.stop();
    throw error;
  }
}
