/** A pod volume, limited to the fields that drydock's components use. Exactly one source is set. */

export interface Volume {
  readonly name: string;
  readonly emptyDir?: EmptyDirSource;
  readonly hostPath?: HostPathSource;
  readonly nfs?: NfsSource;
  readonly configMap?: ConfigMapProjection & { readonly defaultMode?: number };
  readonly secret?: {
    readonly secretName?: string;
    readonly items?: readonly KeyToPath[];
    readonly optional?: boolean;
    readonly defaultMode?: number;
  };
  readonly downwardAPI?: DownwardProjection & { readonly defaultMode?: number };
  readonly projected?: {
    readonly sources?: readonly VolumeProjection[] | null;
    readonly defaultMode?: number;
  };
  readonly persistentVolumeClaim?: { readonly claimName: string; readonly readOnly?: boolean };
  /** A generic ephemeral volume, for which a controller creates a claim that the pod owns. */
  readonly ephemeral?: object;
  readonly csi?: CsiSource;
  /** The content of an OCI image, mounted read-only. */
  readonly image?: { readonly reference?: string; readonly pullPolicy?: string };
}

/** A volume of a CSI driver. An inline volume has no handle, and no secrets for staging or expansion. */
export interface CsiSource {
  readonly driver: string;
  readonly volumeHandle?: string;
  readonly readOnly?: boolean;
  readonly fsType?: string;
  readonly volumeAttributes?: Readonly<Record<string, string>>;
  readonly nodeStageSecretRef?: SecretReference;
  readonly nodePublishSecretRef?: SecretReference;
  readonly nodeExpandSecretRef?: SecretReference;
}

export interface SecretReference {
  readonly name: string;
  /** Defaults to the pod's namespace. */
  readonly namespace?: string;
}

export interface EmptyDirSource {
  /** `Memory` keeps the contents off the disk. */
  readonly medium?: string;
  readonly sizeLimit?: string;
}

export interface HostPathSource {
  readonly path: string;
  /**
   * The required file type: Directory, File, Socket, CharDevice or BlockDevice. The OrCreate types create a
   * missing path.
   */
  readonly type?: string;
}

export interface NfsSource {
  readonly server: string;
  readonly path: string;
  readonly readOnly?: boolean;
}

/** Maps one key of a ConfigMap or Secret to a file. */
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
  /** The resource to expose, such as `limits.cpu`. */
  readonly resource: string;
  readonly divisor?: string;
}

export interface TokenProjection {
  /** The intended audience of the token. Defaults to the API server. */
  readonly audience?: string;
  readonly expirationSeconds?: number;
  readonly path: string;
}

/** One source of a projected volume. Exactly one field is set. */
export interface VolumeProjection {
  readonly configMap?: ConfigMapProjection;
  /** A Secret projection has the same fields as a ConfigMap projection. */
  readonly secret?: ConfigMapProjection;
  readonly downwardAPI?: DownwardProjection;
  readonly serviceAccountToken?: TokenProjection;
}

export interface VolumeMount {
  /** The name of the volume. */
  readonly name: string;
  readonly mountPath: string;
  readonly readOnly?: boolean;
  readonly subPath?: string;
  /** Like `subPath`, but expands `$(VARIABLE)` from the environment of the container. */
  readonly subPathExpr?: string;
  readonly recursiveReadOnly?: 'Disabled' | 'IfPossible' | 'Enabled';
  readonly mountPropagation?: string;
}
