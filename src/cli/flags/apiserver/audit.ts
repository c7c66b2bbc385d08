import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import type { AuditWebhookOptions } from '../../../apiserver/audit/audit-webhook.ts';
import type { AuditMode } from '../../../apiserver/audit/audit-mode.ts';
import { writeLines } from '../../../platform/os/standard-streams.ts';
import type { FlagName } from './flag-table.ts';
import { durationMillis } from '../flag-set.ts';
import { integerOption, timeOption, usageError } from '../../../host/options.ts';
import { RotatingFile } from '../../../host/files/rotating-file.ts';
import type { Rotation } from '../../../host/files/rotating-file.ts';
import { readWebhook } from '../webhook-config.ts';
import type { ApiServerFlags } from './flag-table.ts';
import { readAuditPolicyFile } from '../../../host/files/policy-files.ts';
import { checkLogPath } from '../../../host/files/output-path.ts';
import { recordInput } from '../../../host/files/recorded-inputs.ts';

type WebhookFlag =
  Extract<FlagName, `audit-webhook-${string}`> extends `audit-webhook-${infer Name}` ? Name : never;

/**
 * Reads the audit flags. Auditing requires both a policy and a backend (log or webhook). With only one of them,
 * kube-apiserver starts without auditing, which an operator would notice too late.
 *
 * @throws UserError
 */
export function readAudit(flags: ApiServerFlags): Pick<ApiServerOptions, 'audit'> {
  const [policyFile, path, webhook] = (
    ['audit-policy-file', 'audit-log-path', 'audit-webhook-config-file'] as const
  ).map((flag) => flags[flag]?.toString() || undefined);
  const hasBackend = path !== undefined || webhook !== undefined;
  if (policyFile === undefined) {
    if (!hasBackend) return {};
    const flag = path === undefined ? 'audit-webhook-config-file' : 'audit-log-path';
    throw usageError(`--${flag} requires --audit-policy-file, which selects the events to record`);
  }
  if (!hasBackend)
    throw usageError('--audit-policy-file requires --audit-log-path or --audit-webhook-config-file');
  return {
    audit: {
      policy: readAuditPolicyFile(policyFile),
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

/** Validates the path of the audit log. Returns a warning if its volume is failing. @throws UserError */
export function checkAuditLog(flags: ApiServerFlags): Promise<string | undefined> {
  for (const flag of ['audit-policy-file', 'audit-webhook-config-file', 'authentication-config'] as const)
    if (flags[flag] !== undefined) recordInput(String(flags[flag]));
  return checkLogPath('audit-log-path', flags['audit-log-path'] || undefined);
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
  const number = (flag: 'audit-log-maxsize' | 'audit-log-maxbackup'): number =>
    integerOption(`--${flag}`, String(flags[flag]), 0, 1_000_000);
  return {
    bytesMax: (number('audit-log-maxsize') || Infinity) * 1024 * 1024,
    backupsMax: number('audit-log-maxbackup') || Infinity,
    daysMax:
      timeOption('--audit-log-maxage', String(flags['audit-log-maxage']), 'days', 0, 1_000_000) || Infinity,
    compresses: flags['audit-log-compress'] === true,
  };
}
