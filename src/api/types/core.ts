import type { ReplicaSetStatus } from './apps.ts';
import type { ApiObject, ObjectReference } from './meta.ts';
import type { ResourceList } from './node.ts';
import type { PodTemplateSpec } from './pod.ts';

export interface Namespace extends ApiObject {
  readonly spec?: { readonly finalizers?: readonly string[] };
  readonly status?: { readonly phase?: 'Active' | 'Terminating' };
}

export interface ReplicationController extends ApiObject {
  readonly spec: {
    readonly replicas?: number;
    readonly minReadySeconds?: number;
    readonly selector?: Readonly<Record<string, string>>;
    readonly template?: PodTemplateSpec;
  };
  readonly status?: ReplicaSetStatus;
}

/** autoscaling/v1 Scale: the `scale` subresource. */
export interface Scale extends ApiObject {
  readonly spec: { readonly replicas?: number };
  readonly status?: { readonly replicas: number; readonly selector?: string };
}

export interface ServiceAccount extends ApiObject {
  readonly secrets?: readonly { readonly name?: string }[];
}

export interface ResourceQuota extends ApiObject {
  readonly spec: { readonly hard?: ResourceList; readonly scopes?: readonly string[] };
  readonly status?: { readonly hard?: ResourceList; readonly used?: ResourceList };
}

export interface Secret extends ApiObject {
  readonly immutable?: boolean;
  readonly type?: string;
  /** The values are base64-encoded. */
  readonly data?: Readonly<Record<string, string>>;
}

export interface ConfigMap extends ApiObject {
  readonly data?: Readonly<Record<string, string>>;
  /** The values are base64-encoded. */
  readonly binaryData?: Readonly<Record<string, string>>;
  readonly immutable?: boolean;
}

/** core/v1 Event. The name avoids a clash with the store's Event. */
export interface CoreEvent extends ApiObject {
  readonly involvedObject: ObjectReference;
  readonly reason?: string;
  readonly message?: string;
  readonly type?: 'Normal' | 'Warning';
  readonly source?: { readonly component?: string; readonly host?: string };
  readonly firstTimestamp?: string;
  readonly lastTimestamp?: string;
  readonly count?: number;
  readonly reportingComponent?: string;
  readonly reportingInstance?: string;
}
