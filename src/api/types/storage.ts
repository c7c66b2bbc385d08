import type { CsiSource, HostPathSource, NfsSource } from './volumes.ts';
import type { ApiObject, Condition, LabelSelector } from './meta.ts';
import type { NodeSelectorTerm, ResourceList } from './node.ts';

/** The storage kinds, limited to the fields that drydock's components use. */

export interface PersistentVolumeClaim extends ApiObject {
  readonly spec: {
    readonly accessModes?: readonly string[];
    readonly selector?: LabelSelector;
    readonly resources?: { readonly requests?: ResourceList };
    readonly volumeName?: string;
    /** '' means no class. If absent, the default class applies. */
    readonly storageClassName?: string;
    readonly volumeAttributesClassName?: string;
    readonly volumeMode?: 'Filesystem' | 'Block';
    readonly dataSource?: DataSource;
    readonly dataSourceRef?: DataSource;
  };
  readonly status?: {
    readonly phase?: 'Pending' | 'Bound' | 'Lost';
    readonly accessModes?: readonly string[];
    readonly capacity?: ResourceList;
    readonly conditions?: readonly Condition[];
    /** The state of an expansion, by resource. */
    readonly allocatedResourceStatuses?: Readonly<Record<string, string>>;
    readonly currentVolumeAttributesClassName?: string;
    readonly modifyVolumeStatus?: { readonly targetVolumeAttributesClassName?: string };
  };
}

/** The object whose data a new volume starts with. */
interface DataSource {
  readonly kind: string;
  readonly name: string;
}

export interface PersistentVolume extends ApiObject {
  readonly spec: {
    readonly accessModes?: readonly string[];
    readonly capacity?: ResourceList;
    /**
     * The claim that the volume is bound to or reserved for. Without a uid, any claim of that name can bind.
     */
    readonly claimRef?: ClaimReference;
    readonly persistentVolumeReclaimPolicy?: 'Retain' | 'Delete' | 'Recycle';
    readonly storageClassName?: string;
    readonly volumeAttributesClassName?: string;
    readonly volumeMode?: 'Filesystem' | 'Block';
    readonly nodeAffinity?: {
      readonly required?: { readonly nodeSelectorTerms: readonly NodeSelectorTerm[] };
    };
    readonly csi?: CsiSource & CsiVolumeId;
    /** A disk or directory on the node that `nodeAffinity` selects. */
    readonly local?: { readonly path: string };
    readonly hostPath?: HostPathSource;
    readonly nfs?: NfsSource;
    readonly mountOptions?: readonly string[];
  };
  readonly status?: {
    readonly phase?: VolumePhase;
    readonly message?: string;
    readonly reason?: string;
  };
}

export interface CsiVolumeId {
  readonly driver: string;
  readonly volumeHandle: string;
}

export type VolumePhase = 'Pending' | 'Available' | 'Bound' | 'Released' | 'Failed';

export interface ClaimReference {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid?: string;
}

export interface StorageClass extends ApiObject {
  readonly provisioner: string;
  readonly volumeBindingMode?: 'Immediate' | 'WaitForFirstConsumer';
  readonly reclaimPolicy?: 'Retain' | 'Delete';
  /** Opaque parameters for the provisioner. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** The topologies in which volumes can be provisioned. If absent, there is no restriction. */
  readonly allowedTopologies?: readonly {
    readonly matchLabelExpressions?: readonly { readonly key: string; readonly values: readonly string[] }[];
  }[];
}

/** The CSI drivers on a node. It has the same name as the node. */
export interface CsiNode extends ApiObject {
  readonly spec: {
    readonly drivers:
      | readonly {
          readonly name: string;
          readonly nodeID?: string;
          readonly topologyKeys?: readonly string[] | null;
          /** `count` is the maximum number of the driver's volumes on the node. */
          readonly allocatable?: { readonly count?: number };
        }[]
      | null;
  };
}

export interface CsiDriver extends ApiObject {
  /**
   * `attachRequired` defaults to true: a volume must be attached to the node before the kubelet mounts it.
   */
  readonly spec: {
    readonly attachRequired?: boolean;
    readonly storageCapacity?: boolean;
    readonly podInfoOnMount?: boolean;
    readonly volumeLifecycleModes?: readonly string[];
    readonly fsGroupPolicy?: 'ReadWriteOnceWithFSType' | 'File' | 'None';
    readonly tokenRequests?: readonly { readonly audience: string; readonly expirationSeconds?: number }[];
    readonly serviceAccountTokenInSecrets?: boolean;
    readonly requiresRepublish?: boolean;
    readonly nodeAllocatableUpdatePeriodSeconds?: number;
  };
}

/** The room that a driver has for new volumes of one class. Without `nodeTopology`, no node can use it. */
export interface CsiStorageCapacity extends ApiObject {
  readonly storageClassName: string;
  readonly nodeTopology?: LabelSelector;
  readonly capacity?: string;
  readonly maximumVolumeSize?: string;
}

/** A request to the driver `attacher` to attach a volume to a node. */
export interface VolumeAttachment extends ApiObject {
  readonly spec: {
    readonly attacher: string;
    readonly nodeName: string;
    readonly source: { readonly persistentVolumeName?: string };
  };
  readonly status?: {
    readonly attached?: boolean;
    readonly attachmentMetadata?: Readonly<Record<string, string>>;
    readonly attachError?: { readonly message?: string };
  };
}
