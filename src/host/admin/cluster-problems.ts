/** Finds the problems that `drydock status` and `drydock check --cluster` report. It changes nothing. */

import { setMaxListeners } from 'node:events';

import { ApiError } from '../../api/meta/status.ts';
import { isNodeReady } from '../../api/nodes/node-state.ts';
import type { Node } from '../../api/types/node.ts';
import { compareStrings } from '../../base/order.ts';
import { inParallel } from '../../base/parallel.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import * as resources from '../../client/resources.ts';
import { clockRemedy, isValidityFailure, NetworkError } from '../../platform/errors.ts';
import { checkOciRuntime } from '../runtime/oci-check.ts';
import { validityOf } from '../pki/validity.ts';
import { parseCertificate } from '../revocation/certificate-files.ts';
import { findClockProblems } from './clock-problems.ts';
import type { Servers } from './cluster-status.ts';
import type { Finding } from './finding.ts';
import { certificateProblem } from './host-certificates.ts';
import { queryNodeReport, queryServerReport, type HostReport } from './host-reports.ts';
import { findMetricProblems } from './metric-problems.ts';

/** The time for querying all servers, for listing the nodes, and for querying all nodes. */
const stepMillisMax = 5000;
const concurrentNodesMax = 64;

/** The Node conditions that are True while something is wrong. */
const badConditions = new Map<string, Pick<Finding, 'verdict' | 'remedy'>>([
  ['ClusterDNSUnavailable', { verdict: 'failed', remedy: 'remove that cause; the agent retries by itself' }],
  ['NetworkUnavailable', { verdict: 'failed', remedy: "see the log of the node's network plugin" }],
  ['DiskPressure', { verdict: 'lacking', remedy: 'free disk space on that host' }],
  ['MemoryPressure', { verdict: 'lacking', remedy: 'add memory to that host, or move pods away' }],
  ['PIDPressure', { verdict: 'lacking', remedy: 'stop processes on that host, or raise kernel.pid_max' }],
]);

/**
 * Returns the problems of the cluster that `findServers` found, with the failures first. A host that is down is only
 * a warning, because the cluster is built to run without it.
 */
export async function findClusterProblems(cluster: Servers): Promise<readonly Finding[]> {
  const { platform, locations } = cluster;
  const { http } = platform.network;
  const serversDeadline = stepDeadline();
  const [servers, listed] = await Promise.all([
    Promise.all(
      locations.map(({ name, apiListen }) => queryServerReport(http, name, apiListen, serversDeadline)),
    ),
    listNodes(cluster),
  ]);
  const nodes = 'nodes' in listed ? listed.nodes : [];
  const kubelets: HostReport[] = [];
  const responding = locations.filter((_, i) => servers[i]!.metrics !== undefined);
  // The leader is not cut off from the other servers.
  const leader = cluster.servers.find(({ role }) => role === 'leader');
  const proxy = responding.find(({ name }) => name === leader?.name) ?? responding[0] ?? locations[0]!;
  const nodesDeadline = stepDeadline();
  await inParallel(nodes, concurrentNodesMax, async (node) => {
    kubelets.push(await queryNodeReport(http, node, proxy.apiListen, nodesDeadline));
  });
  const reports = [...servers, ...kubelets.toSorted((a, b) => compareStrings(a.host, b.host))];
  const notReady = new Set(nodes.filter((node) => !isNodeReady(node)).map(({ metadata }) => metadata.name));
  return [
    ...findClockProblems(reports),
    ...kubeconfigProblems(cluster),
    ...findMetricProblems(reports),
    ...reports.flatMap((report) => connectionProblems(report, notReady)),
    ...('nodes' in listed ? [] : [listed]),
    ...unreachedServers(cluster),
    ...nodes.flatMap(nodeProblems),
  ]
    .map((problem) => ({ ...problem, found: problem.found.replace(/\p{Cc}+/gu, ' ') }))
    .toSorted((a, b) => Number(b.verdict === 'failed') - Number(a.verdict === 'failed'));
}

function stepDeadline(): AbortSignal {
  const signal = AbortSignal.timeout(stepMillisMax);
  setMaxListeners(0, signal);
  return signal;
}

async function listNodes(cluster: Servers): Promise<{ readonly nodes: readonly Node[] } | Finding> {
  const { platform, locations, servers, lostQuorum } = cluster;
  const unavailable = (cause: string): Finding => ({
    what: 'API',
    verdict: 'failed',
    found: `the API is unavailable, so the nodes were not examined: ${cause}`,
    remedy: 'a majority of the servers must be running and reach each other: see their logs',
  });
  if (lostQuorum !== undefined) return unavailable('the quorum is lost');
  const running = locations.filter(
    ({ name }) => servers.find((each) => each.name === name)?.role !== 'silent',
  );
  if (running.length === 0) return unavailable(cluster.failure?.message ?? 'no server responds');
  const client = createApiClient(platform, {
    servers: running.map(({ apiListen }) => apiListen),
    tls: 'mutual',
    userAgent: 'drydock-status',
    requestTimeoutMillis: stepMillisMax,
  });
  try {
    return { nodes: (await client.resource(resources.nodes).list()).items };
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
    return unavailable(error.message);
  }
}

function kubeconfigProblems({ clientCertificate = '' }: Servers): readonly Finding[] {
  if (clientCertificate === '') return [];
  const validity = validityOf(parseCertificate(clientCertificate, 'the kubeconfig'));
  const problem = certificateProblem([{ file: "the kubeconfig's client certificate", ...validity }]);
  const remedy = `${clockRemedy}, and then copy the kubeconfig from a running server again`;
  return problem?.verdict === 'failed' ? [{ ...problem, remedy }] : [];
}

function connectionProblems(
  { role, host, failure }: HostReport,
  notReady: ReadonlySet<string>,
): readonly Finding[] {
  if (failure === undefined) return [];
  if (isValidityFailure(failure)) {
    const found = `the certificate of the ${role} is not valid at this time: ${failure}`;
    const remedy = `${clockRemedy}, and then run \`drydock certs check\` on that host`;
    return [{ what: 'certificate', host, verdict: 'failed', found, remedy }];
  }
  if (role === 'node' && notReady.has(host)) return [];
  const remedy = `check that the ${role} is running and reachable, and see its log`;
  return [{ what: role, host, verdict: 'lacking', found: `not examined: ${failure}`, remedy }];
}

/** Behind a load balancer or a forwarded port, only one server can be queried. */
function unreachedServers({ servers, locations }: Servers): readonly Finding[] {
  return servers
    .filter(({ name }) => !locations.some((location) => location.name === name))
    .map(({ name }) => ({
      what: 'server',
      host: name,
      verdict: 'lacking',
      found: 'not examined: this machine cannot connect to its own address',
      remedy: 'run this command on a server',
    }));
}

function nodeProblems(node: Node): readonly Finding[] {
  const host = node.metadata.name;
  const conditions = node.status?.conditions ?? [];
  const ready = conditions.find(({ type }) => type === 'Ready');
  const problems = conditions.flatMap(({ type, status, reason, message }): readonly Finding[] => {
    const bad = badConditions.get(type);
    // The conditions of a node that has stopped reporting are outdated.
    if (bad === undefined || status !== 'True' || ready?.status === 'Unknown') return [];
    // This is expected where an agent cannot provide DNS, as under `drydock up` without root.
    if (reason === 'ClusterDNSNotSupported') return [];
    return [{ what: 'node', host, found: `${type}: ${message ?? reason ?? status}`, ...bad }];
  });
  const runtime = checkOciRuntime(node.metadata.annotations?.['drydock.dev/isolation'] ?? '');
  if (runtime?.verdict === 'lacking') problems.push({ ...runtime, host });
  if (!isNodeReady(node)) {
    problems.push({
      what: 'node',
      host,
      verdict: 'lacking',
      found: `the node is not Ready: ${ready?.message ?? 'it has not reported its status'}`,
      remedy: 'on that host, see the log of the agent, and run `drydock check` and `drydock certs check`',
    });
  }
  return problems;
}
