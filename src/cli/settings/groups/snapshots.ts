import { X509Certificate } from 'node:crypto';

import { nextRun } from '../../../api/jobs/next-run.ts';
import { parseSchedule } from '../../../api/jobs/schedule.ts';
import { parseIp } from '../../../base/ip.ts';
import { UserError } from '../../../base/user-error.ts';
import type { S3Settings, SnapshotSettings } from '../../../host/backup/snapshot-settings.ts';
import { readUserText } from '../../../host/files/input-file.ts';
import { usageError } from '../../../host/options.ts';
import { group, optional, toggle, withDefault, type SettingGroup } from '../setting.ts';
import { choice, duration, integer, path, secret, text, type ValueType } from '../value-types.ts';

const schedule: ValueType<string> = {
  placeholder: 'schedule',
  expected: 'a cron schedule such as "0 */12 * * *", @daily or "@every 30m"',
  parse(value) {
    const parsed = parseSchedule(value.trim());
    if (!parsed.ok) throw new UserError(`${parsed.error}; expected ${schedule.expected}`);
    if (nextRun(parsed.value, 'UTC', Date.now()) === undefined)
      throw new UserError('this schedule never occurs');
    return value.trim();
  },
};

const endpoint: ValueType<string> = {
  placeholder: 'host',
  expected: 'a host name with an optional port, such as minio.example.com:9000, or its URL without a path',
  parse(value) {
    const url = value.includes('://') ? value : `https://${value}`;
    return /^https?:\/\/[^/?#@\s]+\/?$/.test(url) && URL.canParse(url) ? value : undefined;
  },
};

const bucket: ValueType<string> = {
  placeholder: 'name',
  expected: 'the name of a bucket, without s3:// or a folder',
  parse: (value) => (/^[\w][\w.-]*$/.test(value) ? value : undefined),
};

const folder: ValueType<string> = {
  placeholder: 'path',
  expected: 'a path in the bucket, such as clusters/prod',
  parse(value) {
    const parts = value.split('/').filter((part) => part !== '');
    return parts.some((part) => part === '.' || part === '..')
      ? undefined
      : parts.map((part) => `${part}/`).join('');
  },
};

const region: ValueType<string> = {
  placeholder: 'region',
  expected: 'a region such as eu-west-1',
  parse: (value) => (/^[\w-]+$/.test(value) ? value : undefined),
};

const proxy: ValueType<string> = {
  ...secret('url'),
  expected: 'the URL of an http, https or socks5 proxy, or none',
  parse: (value) =>
    value === 'none' || (/^(https?|socks5h?):\/\//.test(value) && URL.canParse(value)) ? value : undefined,
};

const retention = integer(0, 100_000);

const s3Settings = {
  'etcd-s3': toggle('also upload snapshots to S3-compatible storage'),
  'etcd-s3-endpoint': optional(endpoint, 'host of the S3 service (default: Amazon S3 in the region)'),
  'etcd-s3-bucket': optional(bucket, 'bucket for the snapshots, which must exist'),
  'etcd-s3-folder': optional(folder, 'folder in the bucket'),
  'etcd-s3-region': optional(region, 'region of the bucket (default: $AWS_REGION, otherwise us-east-1)'),
  'etcd-s3-access-key': optional(text('id'), 'access key ID (default: $AWS_ACCESS_KEY_ID)'),
  'etcd-s3-secret-key': optional(secret('key'), 'secret access key (default: $AWS_SECRET_ACCESS_KEY)', {
    excludes: ['etcd-s3-secret-key-file'],
  }),
  'etcd-s3-secret-key-file': optional(path('file'), 'file that contains the secret access key'),
  'etcd-s3-session-token': optional(
    secret('token'),
    'token of temporary credentials (default: $AWS_SESSION_TOKEN)',
  ),
  'etcd-s3-endpoint-ca': optional(
    path('file'),
    "CA certificates to trust in addition to the system's, in PEM",
  ),
  'etcd-s3-skip-ssl-verify': toggle('do not verify the certificate of the S3 service'),
  'etcd-s3-insecure': toggle('connect to the S3 service with HTTP instead of HTTPS'),
  'etcd-s3-bucket-lookup-type': withDefault(
    choice('type', ['auto', 'dns', 'path']),
    'auto',
    'whether the bucket is part of the host name (dns) or of the path; auto uses dns only for Amazon S3',
  ),
  'etcd-s3-proxy': optional(
    proxy,
    'proxy for the S3 service, or none (default: from $HTTPS_PROXY and $NO_PROXY)',
  ),
  'etcd-s3-timeout': withDefault(duration, '5m', 'how long a request to the S3 service may wait for data'),
};

const locationSettings = {
  'etcd-snapshot-dir': optional(
    path('dir'),
    'directory for snapshots (default: snapshots in the data directory)',
  ),
  ...s3Settings,
};

type ValuesOf<Group> = Group extends SettingGroup<infer Values> ? Values : never;
type LocationValues = ValuesOf<ReturnType<typeof group<typeof locationSettings>>>;
type SnapshotLocation = Pick<SnapshotSettings, 'directory' | 's3'>;

/** The settings of `drydock server`. */
export const snapshots = group(
  'Snapshots',
  {
    'etcd-disable-snapshots': toggle('do not save scheduled snapshots'),
    'etcd-snapshot-schedule-cron': withDefault(
      schedule,
      '0 */12 * * *',
      "when to save snapshots, in this host's time zone",
    ),
    'etcd-snapshot-retention': withDefault(
      retention,
      '5',
      'number of scheduled snapshots to keep; 0 keeps all',
    ),
    ...locationSettings,
    'etcd-s3-retention': optional(
      retention,
      "number of this server's scheduled snapshots to keep in the bucket (default: --etcd-snapshot-retention)",
    ),
  },
  (values, { sourceOf }): { readonly snapshots: SnapshotSettings } => ({
    snapshots: {
      schedule: values.etcdDisableSnapshots ? undefined : values.etcdSnapshotScheduleCron,
      retention: values.etcdSnapshotRetention,
      ...locationOf(
        values,
        sourceOf('etcd-s3') !== undefined,
        values.etcdS3Retention ?? values.etcdSnapshotRetention,
      ),
    },
  }),
);

/** The settings with which other commands find a server's snapshots. */
export const snapshotLocation = group(
  'Snapshots',
  locationSettings,
  (values, { sourceOf }): { readonly location: SnapshotLocation } => ({
    location: locationOf(values, sourceOf('etcd-s3') !== undefined, 0),
  }),
);

function locationOf(values: LocationValues, isS3Specified: boolean, s3Retention: number): SnapshotLocation {
  if (!isS3Specified && values.etcdS3Bucket !== undefined)
    throw usageError('--etcd-s3-bucket has no effect without --etcd-s3: set that to true or to false');
  return { directory: values.etcdSnapshotDir, s3: values.etcdS3 ? s3Of(values, s3Retention) : undefined };
}

function s3Of(values: LocationValues, s3Retention: number): S3Settings {
  const { etcdS3Bucket: name, etcdS3BucketLookupType: lookup, etcdS3Timeout: timeoutMillis } = values;
  if (name === undefined) throw usageError('--etcd-s3 requires --etcd-s3-bucket');
  if (timeoutMillis === 0 || timeoutMillis > 86_400_000)
    throw usageError('invalid --etcd-s3-timeout: expected a duration above 0 and up to 24h');
  const where = values.etcdS3Region ?? region.parse(process.env['AWS_REGION'] ?? '') ?? 'us-east-1';
  const given = values.etcdS3Endpoint ?? 's3.amazonaws.com';
  const url = new URL(
    given.includes('://') ? given : `${values.etcdS3Insecure ? 'http' : 'https'}://${given}`,
  );
  // Amazon's global endpoint only redirects to the region of a new bucket.
  if (url.host === 's3.amazonaws.com')
    url.host = `s3.${where}.amazonaws.com${where.startsWith('cn-') ? '.cn' : ''}`;
  if (lookup === 'dns' && parseIp(url.hostname.replaceAll(/[[\]]/g, '')) !== undefined)
    throw usageError('--etcd-s3-bucket-lookup-type dns requires a host name as the endpoint: use path');
  // Amazon's certificate does not match a bucket name that contains dots.
  const suitsDns = /\.amazonaws\.com(\.cn)?$/.test(url.hostname) && /^[a-z0-9-]+$/.test(name);
  return {
    endpoint: url.origin,
    region: where,
    bucket: name,
    isPathStyle: lookup === 'auto' ? !suitsDns : lookup === 'path',
    folder: values.etcdS3Folder ?? '',
    retention: s3Retention,
    credentials: credentialsOf(values),
    ca: values.etcdS3EndpointCa === undefined ? '' : readCa(values.etcdS3EndpointCa),
    skipsVerification: values.etcdS3SkipSslVerify,
    proxy: values.etcdS3Proxy,
    timeoutMillis,
  };
}

function credentialsOf(values: LocationValues): S3Settings['credentials'] {
  const { etcdS3AccessKey: id, etcdS3SecretKeyFile: file } = values;
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN } = process.env;
  const accessKeyId = (id ?? AWS_ACCESS_KEY_ID ?? '').trim();
  const inFile = file === undefined ? undefined : readText('etcd-s3-secret-key-file', file);
  const secretAccessKey = (values.etcdS3SecretKey ?? inFile ?? AWS_SECRET_ACCESS_KEY ?? '').trim();
  // The session token of the environment belongs to the access key of the environment.
  const sessionToken = (
    values.etcdS3SessionToken ??
    (id === undefined ? AWS_SESSION_TOKEN : undefined) ??
    ''
  ).trim();
  if (file !== undefined && !/^[^\r\n\0]+$/.test(secretAccessKey))
    throw usageError(
      `invalid --etcd-s3-secret-key-file ${file}: expected one line with the secret access key`,
    );
  if (accessKeyId === '' || secretAccessKey === '') {
    throw usageError(
      '--etcd-s3 requires credentials: set --etcd-s3-access-key and --etcd-s3-secret-key, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    );
  }
  if (!/^[!-~]+$/.test(accessKeyId + sessionToken))
    throw usageError(
      'invalid --etcd-s3-access-key or --etcd-s3-session-token: expected ASCII characters without spaces',
    );
  return { accessKeyId, secretAccessKey, ...(sessionToken !== '' && { sessionToken }) };
}

function readText(flag: string, file: string): string {
  return readUserText(file, (error) => usageError(`failed to read --${flag} ${file}: ${error.message}`));
}

function readCa(file: string): string {
  const found = readText('etcd-s3-endpoint-ca', file).match(
    /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g,
  );
  try {
    return (found ?? ['']).map((pem) => new X509Certificate(pem).toString()).join('');
  } catch (cause) {
    throw new UserError(`invalid --etcd-s3-endpoint-ca ${file}: expected certificates in PEM format`, {
      cause,
      exitCode: 2,
    });
  }
}
