import type { HostPathSource } from './volumes.ts';
import type { ApiObject, LabelSelector } from './meta.ts';
import type { NodeSelectorTerm, ResourceList } from './node.ts';

/** Volumes and the claims on them, as far as drydock's own parts read them. */

export interface PersistentVolumeClaim extends ApiObject {
  readonly spec: {
    readonly accessModes?: readonly string[];
    readonly selector?: LabelSelector;
    readonly resources?: { readonly requests?: ResourceList };
    readonly volumeName?: string;
    /** '' is none at all; absent, the default one. */
    readonly storageClassName?: string;
    readonly volumeAttributesClassName?: string;
    readonly volumeMode?: 'Filesystem' | 'Block';
  };
  readonly status?: {
    readonly phase?: 'Pending' | 'Bound' | 'Lost';
    readonly accessModes?: readonly string[];
    readonly capacity?: ResourceList;
    readonly currentVolumeAttributesClassName?: string;
    readonly modifyVolumeStatus?: { readonly targetVolumeAttributesClassName?: string };
  };
}

export interface PersistentVolume extends ApiObject {
  readonly spec: {
    readonly accessModes?: readonly string[];
    readonly capacity?: ResourceList;
    /** Whose it is, or is to be: without a uid any claim of that name may have it. */
    readonly claimRef?: ClaimReference;
    readonly persistentVolumeReclaimPolicy?: 'Retain' | 'Delete' | 'Recycle';
    readonly storageClassName?: string;
    readonly volumeAttributesClassName?: string;
    readonly volumeMode?: 'Filesystem' | 'Block';
    readonly nodeAffinity?: {
      readonly required?: { readonly nodeSelectorTerms: readonly NodeSelectorTerm[] };
    };
    readonly csi?: { readonly driver: string; readonly volumeHandle: string };
    /** A disk, or a folder on one, of the node that `nodeAffinity` names. */
    readonly local?: { readonly path: string };
    readonly hostPath?: HostPathSource;
  };
  readonly status?: {
    readonly phase?: VolumePhase;
    readonly message?: string;
    readonly reason?: string;
  };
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
  /** What they mean the provisioner knows. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** Where its volumes can be made; absent: everywhere. */
  readonly allowedTopologies?: readonly {
    readonly matchLabelExpressions?: readonly { readonly key: string; readonly values: readonly string[] }[];
  }[];
}

/** What CSI drivers say of a node; it has the node's name. */
export interface CsiNode extends ApiObject {
  readonly spec: {
    readonly drivers:
      | readonly {
          readonly name: string;
          /** `count`: volumes that the driver can have there. */
          readonly allocatable?: { readonly count?: number };
        }[]
      | null;
  };
}

export interface CsiDriver extends ApiObject {
  /** Default true: somebody attaches a volume to the node before the kubelet mounts it. */
  readonly spec: { readonly attachRequired?: boolean };
}

/** Asks the driver `attacher` to attach a volume to a node. */
export interface VolumeAttachment extends ApiObject {
  readonly spec: {
    readonly attacher: string;
    readonly nodeName: string;
    readonly source: { readonly persistentVolumeName?: string };
  };
  readonly status?: { readonly attached?: boolean };
}
