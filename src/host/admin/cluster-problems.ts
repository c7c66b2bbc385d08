/** Finds the problems that `drydock status` and `drydock check --cluster` report. It changes nothing. */

import { setMaxListeners } from 'node:events';

import { ApiError } from '../../api/meta/status.ts';
import { isNodeReady } from '../../api/nodes/node-state.ts';
import type { Node } from '../../api/types/node.ts';
import { compareStrings } from '../../base/order.ts';
import { inParallel } from '../../base/parallel.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import * as resources from '../../client/resources.ts';
import { findNodeProblems } from '../../diagnosis/node-problems.ts';
import { clockRemedy, isValidityFailure, NetworkError } from '../../platform/errors.ts';
import { checkOciRuntime } from '../runtime/oci-check.ts';
import { validityOf } from '../pki/validity.ts';
import { parseCertificate } from '../revocation/certificate-files.ts';
import { findClockProblems } from './clock-problems.ts';
import type { Servers } from './cluster-status.ts';
import { findingOf, printable, type Finding } from './finding.ts';
import { certificateProblem } from './host-certificates.ts';
import { lastSpareProblems, withoutConsequences, withoutLostServers } from './quorum-problems.ts';
import { queryNodeReport, queryServerReport, type HostReport } from './host-reports.ts';
import { findMetricProblems } from './metric-problems.ts';

/** The time for querying all servers, for listing the nodes, and for querying all nodes. */
const stepMillisMax = 5000;
const concurrentNodesMax = 64;

/**
 * Returns the problems of the cluster that `findServers` found, with the failures first. A host that is down is only
 * a warning, because the cluster is built to run without it. `local` has the problems that this host has recorded.
 */
export async function findClusterProblems(
  cluster: Servers,
  local: readonly Finding[] = [],
): Promise<readonly Finding[]> {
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
  const stalled = new Set(
    cluster.servers.filter(({ isStalled }) => isStalled === true).map(({ name }) => name),
  );
  const responding = locations.filter(
    ({ name }, i) => servers[i]!.metrics !== undefined && !stalled.has(name),
  );
  // The leader is not cut off from the other servers.
  const leader = cluster.servers.find(({ role }) => role === 'leader');
  const proxy = responding.find(({ name }) => name === leader?.name) ?? responding[0] ?? locations[0]!;
  const nodesDeadline = stepDeadline();
  await inParallel(nodes, concurrentNodesMax, async (node) => {
    kubelets.push(await queryNodeReport(http, node, proxy.apiListen, nodesDeadline));
  });
  const reports = [...servers, ...kubelets.toSorted((a, b) => compareStrings(a.host, b.host))];
  const notReady = new Set(nodes.filter((node) => !isNodeReady(node)).map(({ metadata }) => metadata.name));
  const unreached = new Set(kubelets.filter(({ failure }) => failure !== undefined).map(({ host }) => host));
  const lasting = lastingProblems(reports);
  const problems = [
    ...local.filter(({ found }) => !lasting.some((other) => other.found === found)),
    ...findClockProblems(reports),
    ...kubeconfigProblems(cluster),
    ...findMetricProblems(reports),
    ...reports.flatMap((report) => connectionProblems(report, notReady)),
    ...('nodes' in listed ? membersWithoutNode(cluster, nodes) : [listed]),
    ...unreachedServers(cluster),
    ...nodes.flatMap((node) => nodeProblems(node, unreached.has(node.metadata.name))),
    ...lasting,
    ...notAskedProblems(reports),
  ];
  return (
    'nodes' in listed
      ? [...lastSpareProblems(cluster.servers), ...withoutLostServers(problems, cluster.servers, nodes)]
      : withoutConsequences(problems)
  )
    .map((problem) => ({ ...problem, found: printable(problem.found) }))
    .toSorted((a, b) => Number(b.verdict === 'failed') - Number(a.verdict === 'failed'));
}

/** Components with few errors come first, so that many failing pods do not hide the disk that they fail on. */
function lastingProblems(reports: readonly HostReport[]): readonly Finding[] {
  const problems = reports.flatMap(({ host, errors }) =>
    errors.map((error) => ({ ...findingOf(host, error), ageSeconds: error.ageSeconds })),
  );
  const counts = new Map<string, number>();
  for (const { what } of problems) counts.set(what, (counts.get(what) ?? 0) + 1);
  return problems.toSorted((a, b) => counts.get(a.what)! - counts.get(b.what)!);
}

/** Leaves out the hosts that `connectionProblems` reports as not examined at all. */
function notAskedProblems(reports: readonly HostReport[]): readonly Finding[] {
  return reports
    .filter(({ notAsked, failure }) => notAsked !== undefined && failure === undefined)
    .map(({ role, host, notAsked }) => ({
      what: role,
      host,
      verdict: 'lacking',
      found: `not asked for its errors: ${notAsked}`,
      remedy: 'see the log on that host',
    }));
}

/** A server that responds needs no Node, and its agent would register again. */
function membersWithoutNode(
  { servers, locations, failure }: Servers,
  nodes: readonly Node[],
): readonly Finding[] {
  // The servers of `drydock up` are never nodes, and after a failure the members are unknown.
  if (failure !== undefined || locations.every(({ directory }) => directory !== undefined)) return [];
  const hasNode = (name: string): boolean => {
    const host = locations.find((location) => location.name === name)?.apiListen.host;
    return nodes.some(
      ({ metadata, status }) =>
        metadata.name === name || status?.addresses?.some(({ address }) => address === host),
    );
  };
  return servers
    .filter(({ name, role }) => role === 'silent' && !hasNode(name))
    .map(({ name }) => ({
      what: 'server',
      host: name,
      verdict: 'lacking',
      found:
        'it has no Node and does not respond, but is still a store member: deleting a Node does not change the quorum',
      remedy: `if the host is permanently gone, run \`drydock server remove ${name}\``,
    }));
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
  const remedy = `run \`drydock status\` on that host, which shows why a start failed, and check that it is reachable`;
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

function nodeProblems(node: Node, isUnreached: boolean): readonly Finding[] {
  const host = node.metadata.name;
  const runtime = checkOciRuntime(node.metadata.annotations?.['drydock.dev/isolation'] ?? '');
  return [
    ...findNodeProblems(node, isUnreached).map((problem) => ({ what: 'node', host, ...problem })),
    ...(runtime?.verdict === 'lacking' ? [{ ...runtime, host }] : []),
  ];
}
