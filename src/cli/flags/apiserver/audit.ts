import { parseYaml } from '../../../api/yaml/document.ts';
import { AuditPolicy } from '../../../apiserver/audit/audit-policy.ts';
import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import type { AuditWebhookOptions } from '../../../apiserver/audit/audit-webhook.ts';
import type { AuditMode } from '../../../apiserver/audit/audit-mode.ts';
import { writeLines } from '../../../platform/os/standard-streams.ts';
import type { FlagName } from './flag-table.ts';
import { UserError } from '../../../base/user-error.ts';
import { durationMillis } from '../flag-set.ts';
import { usageError, integerOption } from '../../../host/options.ts';
import { RotatingFile } from '../../../host/files/rotating-file.ts';
import type { Rotation } from '../../../host/files/rotating-file.ts';
import { readWebhook } from '../webhook-config.ts';
import type { ApiServerFlags } from './flag-table.ts';
import { readTextFile } from '../../../host/files/input-file.ts';

type WebhookFlag =
  Extract<FlagName, `audit-webhook-${string}`> extends `audit-webhook-${infer Name}` ? Name : never;

/**
 * Reads the audit flags. As in kube-apiserver, auditing requires both a policy and at least one backend (log
 * or webhook).
 *
 * @throws UserError
 */
export function readAudit(flags: ApiServerFlags): Pick<ApiServerOptions, 'audit'> {
  const [policyFile, path, webhook] = (
    ['audit-policy-file', 'audit-log-path', 'audit-webhook-config-file'] as const
  ).map((flag) => flags[flag]?.toString());
  if (policyFile === undefined || (path === undefined && webhook === undefined)) return {};
  return {
    audit: {
      policy: readPolicy(policyFile),
      ...(path !== undefined && {
        write: openLogWriter(path, flags),
        writeMode: flags['audit-log-mode'] as AuditMode,
      }),
      ...(flags['audit-log-truncate-enabled'] === true && {
        writeBytesMax: integerOption(
          '--audit-log-truncate-max-event-size',
          String(flags['audit-log-truncate-max-event-size']),
          1,
          2 ** 31,
        ),
      }),
      ...(webhook !== undefined && { webhook: readAuditWebhook(webhook, flags) }),
    },
  };
}

function readPolicy(path: string): AuditPolicy {
  try {
    return new AuditPolicy(parseYaml(readTextFile('audit-policy-file', path)));
  } catch (error) {
    if (error instanceof UserError) throw error;
    throw new UserError(`invalid --audit-policy-file ${path}: ${(error as Error).message}`, { cause: error });
  }
}

function openLogWriter(path: string, flags: ApiServerFlags): (line: string) => Promise<boolean> {
  const rotation = readRotation(flags);
  if (path === '-')
    return (line) => new Promise((resolve) => writeLines(process.stdout, `${line}\n`, resolve));
  const log = new RotatingFile(path, rotation);
  return (line) => log.write(`${line}\n`);
}

function readAuditWebhook(path: string, flags: ApiServerFlags): AuditWebhookOptions {
  const text = (flag: WebhookFlag): string => String(flags[`audit-webhook-${flag}`]);
  const count = (flag: WebhookFlag): number =>
    integerOption(`--audit-webhook-${flag}`, text(flag), 1, 2 ** 31);
  const millis = (flag: WebhookFlag): number => durationMillis(`audit-webhook-${flag}`, text(flag));
  const perSecond = Number(text('batch-throttle-qps'));
  if (!(perSecond > 0))
    throw usageError('invalid --audit-webhook-batch-throttle-qps: expected a number greater than 0');
  return {
    ...readWebhook('audit-webhook-config-file', path),
    mode: text('mode') as AuditMode,
    initialBackoffMillis: millis('initial-backoff'),
    bufferSize: count('batch-buffer-size'),
    batchMax: count('batch-max-size'),
    waitMillisMax: millis('batch-max-wait'),
    ...(flags['audit-webhook-batch-throttle-enable'] === true && {
      throttle: { burst: count('batch-throttle-burst'), perSecond },
    }),
    ...(flags['audit-webhook-truncate-enabled'] === true && {
      sizes: {
        eventBytesMax: count('truncate-max-event-size'),
        batchBytesMax: count('truncate-max-batch-size'),
      },
    }),
  };
}

function readRotation(flags: ApiServerFlags): Rotation {
  const number = (flag: 'audit-log-maxsize' | 'audit-log-maxbackup' | 'audit-log-maxage'): number =>
    integerOption(`--${flag}`, String(flags[flag]), 0, 1_000_000);
  return {
    bytesMax: (number('audit-log-maxsize') || Infinity) * 1024 * 1024,
    backupsMax: number('audit-log-maxbackup') || Infinity,
    daysMax: number('audit-log-maxage') || Infinity,
    compresses: flags['audit-log-compress'] === true,
  };
}
