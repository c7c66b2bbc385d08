/** Finds alarms and invalid certificates in the metrics of the hosts. */

import type { Finding } from './finding.ts';
import { certificateProblem } from './host-certificates.ts';
import type { HostReport } from './host-reports.ts';

/** The servers disarm NOSPACE below this fraction of the quota. */
const nearlyFullFraction = 0.9;
const fullStoreRemedy =
  'restart the servers one at a time with a larger --etcd-quota-backend-bytes, or save large objects to files and then delete them. Writes resume by themselves below 90 % of the quota';

export function findMetricProblems(reports: readonly HostReport[]): readonly Finding[] {
  const servers = reports.filter(({ role, metrics }) => role === 'server' && metrics !== undefined);
  return [...storeProblems(servers), ...reports.flatMap(certificateProblems)];
}

/** Alarms are replicated, so each is reported once, and one server that has the metric is enough. */
function storeProblems(servers: readonly HostReport[]): readonly Finding[] {
  const [fullest] = servers
    .map((server) => {
      const used = valueOf(server, 'etcd_mvcc_db_total_size_in_use_in_bytes') ?? 0;
      const quota = valueOf(server, 'etcd_server_quota_backend_bytes') || Infinity;
      const usage = `${server.host} uses ${Math.round(used / 1e6)} MB of its quota of ${Math.round(quota / 1e6)} MB`;
      return { host: server.host, fraction: used / quota, usage };
    })
    .toSorted((a, b) => b.fraction - a.fraction);
  if (fullest === undefined) return [];
  const { host, fraction, usage } = fullest;
  const alarms = (name: string) =>
    servers.flatMap((each) => valueOf(each, `drydock_store_${name}_alarm`) ?? []);
  const problems: Omit<Finding, 'what'>[] = [];
  if (alarms('nospace').includes(1)) {
    const found = `the store is full and rejects writes (alarm NOSPACE): ${usage}`;
    const memory = '. If a server logs `memory quota exceeded`, delete many objects or add memory instead';
    const remedy = fullStoreRemedy + (fraction < nearlyFullFraction ? memory : '');
    problems.push({ host, verdict: 'failed', found, remedy });
  } else if (fraction >= nearlyFullFraction) {
    const found = `the store is nearly full: ${usage}`;
    problems.push({ host, verdict: 'lacking', found, remedy: fullStoreRemedy });
  }
  if (alarms('corrupt').includes(1)) {
    problems.push({
      verdict: 'failed',
      found: 'the data of the servers differs, so the store rejects requests (alarm CORRUPT)',
      remedy:
        'replace the server whose member ID is in the log line `alarm raised`, and run `etcdctl alarm disarm` through --etcd-socket; or use `drydock snapshot restore`',
    });
  }
  const unknown = ['nospace', 'corrupt'].filter((name) => alarms(name).length === 0);
  if (unknown.length > 0) {
    problems.push({
      verdict: 'lacking',
      found: `not examined: no server reports the alarm ${unknown.map((name) => name.toUpperCase()).join(' or ')}`,
      remedy: 'see the logs of the servers',
    });
  }
  return problems.map((problem) => ({ what: 'store', ...problem }));
}

function certificateProblems(report: HostReport): readonly Finding[] {
  const ages = samplesOf(report, 'drydock_certificate_age_seconds');
  const problem = certificateProblem(
    [...samplesOf(report, 'drydock_certificate_expiration_seconds')].map(([file, remainingSeconds]) => ({
      file: `the ${report.role}'s pki/${file}`,
      remainingSeconds,
      ageSeconds: ages.get(file) ?? 0,
    })),
  );
  return problem === undefined ? [] : [{ ...problem, host: report.host }];
}

function valueOf(report: HostReport, name: string): number | undefined {
  return samplesOf(report, name).get('');
}

/** Returns the samples of a metric that has at most one label, by the value of that label. */
function samplesOf({ metrics = '' }: HostReport, name: string): ReadonlyMap<string, number> {
  const lines = metrics.matchAll(new RegExp(`^${name}(?:\\{\\w+="([^"\\n]*)"\\})? (\\S+)$`, 'gm'));
  return new Map(Array.from(lines, ([, label = '', value]) => [label, Number(value)]));
}
