/** Where a server keeps its snapshots, and when it saves them. */
export interface SnapshotSettings {
  /** A schedule in the syntax of CronJobs. Undefined if scheduled snapshots are disabled. */
  readonly schedule: string | undefined;
  /** Defaults to `snapshots` in the data directory. */
  readonly directory: string | undefined;
  /** The number of scheduled snapshots that each server keeps in the directory. 0 keeps all. */
  readonly retention: number;
  readonly s3: S3Settings | undefined;
}

export interface S3Settings {
  /** The origin of the service, such as `https://s3.eu-west-1.amazonaws.com`. */
  readonly endpoint: string;
  readonly region: string;
  readonly bucket: string;
  /** Whether the bucket is the first part of the path, instead of the host name. */
  readonly isPathStyle: boolean;
  /** The prefix of the objects' keys. It is empty or ends with a slash. */
  readonly folder: string;
  /** Like `SnapshotSettings.retention`, for the bucket. */
  readonly retention: number;
  readonly credentials: {
    readonly accessKeyId: string;
    readonly secretAccessKey: string;
    readonly sessionToken?: string;
  };
  /** CA certificates in PEM that are trusted in addition to the system's. May be empty. */
  readonly ca: string;
  readonly skipsVerification: boolean;
  /** The URL of a proxy, or `none`. By default, the environment selects one. */
  readonly proxy: string | undefined;
  /** How long a request may wait for a response, or for more of its body. */
  readonly timeoutMillis: number;
}
