/**
 * platform/os/ implements the Platform on Node.js, with this host's clocks, files, sockets and processes. It
 * contains no cluster logic, and code inside the deterministic boundary must not import it.
 *
 * Invariants:
 * - O1: a callback runs in a later event loop iteration than the call that registered it (P1 in platform.ts).
 * - O2: a system error becomes a DiskError, NetworkError or ProcessError whose message gives the operation,
 *   the object and the remedy. Any other exception is a bug.
 * - O3: an identity is set only if the cluster's CA signed the certificate.
 * - O4: every buffer, body and wait has a named limit.
 * - O5: closing a listener closes its connections, and leaves nothing that keeps the process alive.
 */

import { createHash } from 'node:crypto';

import { Metrics } from '../../base/metrics.ts';
import { addProcessMetrics } from '../../base/process-metrics.ts';
import { noFaultPoints } from '../fault-points.ts';
import { LastingErrors } from '../lasting-errors.ts';
import type { Logger } from '../logger.ts';
import type { Platform } from '../platform.ts';
import { ConsoleLogger } from './console-logger.ts';
import { reportReloadsTo } from './disk/reloaded-files.ts';
import { OsClock } from './os-clock.ts';
import { createOsContainment } from './os-containment.ts';
import { OsDisk } from './disk/os-disk.ts';
import { OsFiles } from './disk/os-files.ts';
import { OsHttp } from './http/os-http.ts';
import { addConnectionMetric, reportConnectionLimitsTo } from './net/connection-limits.ts';
import { OsLinks } from './net/os-links.ts';
import { OsProcesses } from './process/os-processes.ts';
import { readProcessMetrics } from './process/own-metrics.ts';
import { OsRandom } from './os-random.ts';
import { OsStreams } from './net/os-streams.ts';
import type { TlsMaterial } from './net/tls.ts';

/** One process has several platforms (one for each certificate), which share this list. */
export const lastingErrors = new LastingErrors(new OsClock());

export interface OsPlatformOptions {
  readonly hostname: string;
  /** Defaults to logging `info` and above to standard error. */
  readonly logger?: Logger;
  /** The host's TLS material. Without it, only plain HTTP and byte streams work. */
  readonly tls?: TlsMaterial;
  /** Disables TLS on links, so that anyone who can reach the port may connect. */
  readonly plainLinks?: boolean;
}

export interface OsPlatform extends Platform {
  /** Makes later requests that share a connection open a new one. Requests in progress continue. */
  retireConnections(): void;
}

/**
 * Creates the Platform of this host.
 *
 * @example
 * const platform = createOsPlatform({ hostname: 'server-1', tls: loadTlsMaterial('pki') });
 */
export function createOsPlatform(options: OsPlatformOptions): OsPlatform {
  const logger = options.logger ?? new ConsoleLogger();
  const containment = createOsContainment(logger);
  reportReloadsTo({ logger, containment, lastingErrors });
  reportConnectionLimitsTo({ logger, lastingErrors });
  const http = new OsHttp(options.tls, containment);
  const links = new OsLinks(options.plainLinks === true ? 'plain' : options.tls);
  const metrics = new Metrics();
  addProcessMetrics(metrics, readProcessMetrics);
  lastingErrors.addMetric(metrics);
  addConnectionMetric(metrics);
  return {
    hostname: options.hostname,
    clock: new OsClock(),
    random: new OsRandom(),
    network: {
      http,
      links,
      streams: new OsStreams(options.tls),
    },
    disk: new OsDisk(),
    files: new OsFiles(),
    processes: new OsProcesses(),
    logger,
    containment,
    metrics,
    lastingErrors,
    createSha256: () => createHash('sha256'),
    faults: noFaultPoints,
    retireConnections: () => http.retireConnections(),
  };
}
