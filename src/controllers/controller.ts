import type { ApiClient } from '../client/api-client.ts';
import type { EventRecorder } from '../client/event-recorder.ts';
import type { Informers } from '../client/shared-informer.ts';
import type { KeyRing, SignCertificate } from '../platform/credentials.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import type { ServedObjects } from './served-objects.ts';
import type { ControllerTiming } from './timing.ts';

/** What only some clusters give their controllers. One that lacks what it needs does nothing. */
export interface ClusterFacts {
  /** The authority of the API server's certificate, in PEM: pods find it in their namespace. */
  readonly rootCa?: string | undefined;
  /** As the cluster's authority, which answers requests for certificates. */
  readonly signCertificate?: SignCertificate | undefined;
  /** Those by which the API server knows service accounts. */
  readonly tokenKeys?: KeyRing | undefined;
  /** The addresses of all pods (`10.244.0.0/16`), of which each node gets a part; one block of each family. */
  readonly clusterCidrs?: readonly string[] | undefined;
  /** Denies a joining host the client certificate of a node that already exists. Defaults to false, as in Kubernetes. */
  readonly protectsNodeNames?: boolean | undefined;
}

/** What a controller is given. */
export interface ControllerContext extends ClusterFacts {
  readonly platform: Platform;
  readonly client: ApiClient;
  readonly informers: Informers;
  /** Of all resources, the metadata. */
  readonly served: ServedObjects;
  readonly recorder: EventRecorder;
  readonly timing: ControllerTiming;
  /** The controller's name. */
  readonly controller: string;
  /** Names the controller in each line. */
  readonly logger: Logger;
}

/** Instead of an account: the controller has the rights of the controller manager itself. */
export const asManager = '';

export interface Controller {
  /** kube-controller-manager's name for it. */
  readonly name: string;
  /** Its service account in kube-system, whose role says what it may do. Default its name. */
  readonly account?: string;
  /**
   * Asks for its informers, adds its handlers, and returns what runs it. That is called once the informers
   * are synced, and works until `signal` aborts. If it rejects, it is called again with backoff.
   */
  start(context: ControllerContext): (signal: AbortSignal) => Promise<void>;
}
