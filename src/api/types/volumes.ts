/** A pod's volumes, as far as drydock's own parts read them: one of the sources is set. */

export interface Volume {
  readonly name: string;
  readonly emptyDir?: EmptyDirSource;
  readonly hostPath?: HostPathSource;
  readonly configMap?: ConfigMapProjection & { readonly defaultMode?: number };
  readonly secret?: {
    readonly secretName?: string;
    readonly items?: readonly KeyToPath[];
    readonly optional?: boolean;
    readonly defaultMode?: number;
  };
  readonly downwardAPI?: DownwardProjection & { readonly defaultMode?: number };
  readonly projected?: {
    readonly sources?: readonly VolumeProjection[];
    readonly defaultMode?: number;
  };
  readonly persistentVolumeClaim?: { readonly claimName: string; readonly readOnly?: boolean };
  /** A claim of the pod's own, which a controller makes. */
  readonly ephemeral?: object;
  /** The content of an OCI image, mounted read-only. */
  readonly image?: { readonly reference?: string; readonly pullPolicy?: string };
}

export interface EmptyDirSource {
  /** `Memory`: nothing of it is on a disk. */
  readonly medium?: string;
  readonly sizeLimit?: string;
}

export interface HostPathSource {
  readonly path: string;
  /** What must be there: Directory, File, Socket, CharDevice, BlockDevice; with OrCreate it is made. */
  readonly type?: string;
}

/** One file of a source of values. */
export interface KeyToPath {
  readonly key: string;
  readonly path: string;
  readonly mode?: number;
}

export interface ConfigMapProjection {
  readonly name?: string;
  readonly items?: readonly KeyToPath[];
  readonly optional?: boolean;
}

export interface DownwardProjection {
  readonly items?: readonly DownwardFile[];
}

export interface DownwardFile {
  readonly path: string;
  readonly mode?: number;
  readonly fieldRef?: { readonly fieldPath: string };
  readonly resourceFieldRef?: ResourceFieldReference;
}

export interface ResourceFieldReference {
  readonly containerName?: string;
  /** `limits.cpu`. */
  readonly resource: string;
  readonly divisor?: string;
}

export interface TokenProjection {
  /** Who shall accept the token; the API server if absent. */
  readonly audience?: string;
  readonly expirationSeconds?: number;
  readonly path: string;
}

/** One of them is set. */
export interface VolumeProjection {
  readonly configMap?: ConfigMapProjection;
  /** Shaped like that of a ConfigMap. */
  readonly secret?: ConfigMapProjection;
  readonly downwardAPI?: DownwardProjection;
  readonly serviceAccountToken?: TokenProjection;
}

export interface VolumeMount {
  /** Of the volume. */
  readonly name: string;
  readonly mountPath: string;
  readonly readOnly?: boolean;
  readonly subPath?: string;
  /** With `$(VARIABLES)` of the container. */
  readonly subPathExpr?: string;
  readonly recursiveReadOnly?: 'Disabled' | 'IfPossible' | 'Enabled';
  readonly mountPropagation?: string;
}
