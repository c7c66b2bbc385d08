/** `drydock check --cluster`: tries what workloads need on a running cluster, in a temporary namespace. */

import { isNodeReady } from '../../../api/nodes/node-state.ts';
import type { Node } from '../../../api/types/node.ts';
import { UserError } from '../../../base/user-error.ts';
import { getIfExists } from '../../../client/get-if-exists.ts';
import * as resources from '../../../client/resources.ts';
import { isEnvironmentError } from '../../environment-error.ts';
import { findClusterProblems } from '../cluster-problems.ts';
import { findServers, type ClusterLocation, type Servers } from '../cluster-status.ts';
import type { Finding } from '../finding.ts';
import { findLocalProblems, throwWithLocalProblems } from '../local-problems.ts';
import { CheckRun } from './check-run.ts';
import { checkClaims } from './claims.ts';
import { withNamespace } from './namespace.ts';
import { checkNetwork, createService, planServers } from './network.ts';
import { agentRemedy, checkLog, checkScheduler, runPod, runtimeRemedy } from './pods.ts';
import { controllerRemedy, logCommand, passedOn, untested, untestedOn } from './wording.ts';

const nodesMax = 100;
const deniedPattern = /forbidden|unauthorized/i;
const needPods = 'logs, traffic, Service, DNS and claim';
const needWrites = `pod, ${needPods}`;
/** The order of the findings, by the start of their subjects. The problems of `status` come first. */
const subjects = [
  'write',
  'controllers',
  'scheduler',
  'pod',
  'logs',
  'traffic',
  'Service',
  'DNS',
  'outside names',
  'claim',
  'cleanup',
];

interface ClusterCheckOptions extends ClusterLocation {
  /** A label selector for the nodes to test. */
  readonly selector?: string;
  readonly timeoutMillis: number;
}

/** @throws UserError without an administrator's kubeconfig, or the reason of `signal` after the cleanup */
export async function checkCluster(
  options: ClusterCheckOptions,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const local = await findLocalProblems(options);
  const cluster = await findServers(options).catch((error: unknown) => throwWithLocalProblems(error, local));
  if (cluster.failure !== undefined && deniedPattern.test(cluster.failure.message))
    throw new UserError(`${cluster.failure.message}: ${requestRemedy(cluster.failure.message)}`);
  const [problems, tried] = await Promise.all([
    findClusterProblems(cluster, local),
    tryCluster(cluster, options, signal),
  ]);
  // A server also counts as silent if it rejects the kubeconfig, or if its own certificate is invalid.
  const isExplained = (name: string): boolean =>
    cluster.failure !== undefined ||
    problems.some(({ what, host }) => what === 'certificate' && host === name);
  const down = cluster.servers.filter(({ name, role }) => role === 'silent' && !isExplained(name));
  const serverFailures = down.map(({ name: host }): Finding => {
    const query = problems.find(
      (each) => each.what === 'server' && each.host === host && each.found.startsWith('not examined'),
    );
    const found =
      query?.found.replace('not examined', 'the server does not respond') ??
      "the server's store member does not respond";
    const remedy = `on ${host}, run \`drydock status\` for the cause; drydock-server must run, with TCP ports 6443 and 2380 open`;
    return { what: 'server', host, verdict: 'failed', found, remedy };
  });
  // `status` only warns of a host that is down.
  const isReplaced = ({ what, host, found }: Finding): boolean =>
    /^(not examined|the node is not Ready)/.test(found) &&
    [...serverFailures, ...tried].some(
      (own) => own.host === host && own.what === (what === 'node' ? 'pod' : what),
    );
  const rankOf = ({ what }: Finding): number => subjects.findIndex((subject) => what.startsWith(subject));
  const findings = [...problems.filter((problem) => !isReplaced(problem)), ...serverFailures, ...tried]
    // Messages come from the nodes, and must not control the terminal.
    .map((finding) => ({ ...finding, found: finding.found.replace(/[\p{Cc} ]+/gu, ' ') }))
    .toSorted((a, b) => rankOf(a) - rankOf(b));
  // A cause that is not on a host repeats for each node.
  return [...new Map(findings.map((finding) => [JSON.stringify(finding), finding])).values()];
}

async function tryCluster(
  { platform, servers, locations, lostQuorum }: Servers,
  { selector = '', timeoutMillis }: ClusterCheckOptions,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const roleOf = (name: string): string | undefined => servers.find((each) => each.name === name)?.role;
  // The leader comes first, because it is not cut off from the other servers.
  const addresses = locations
    .filter(({ name }) => roleOf(name) !== 'silent')
    .toSorted((a, b) => Number(roleOf(b.name) === 'leader') - Number(roleOf(a.name) === 'leader'))
    .map(({ apiListen }) => apiListen);
  if (addresses.length === 0 || lostQuorum !== undefined)
    return [untested(`write, ${needWrites}`, 'the API is unavailable')];
  const run = new CheckRun(platform, addresses, timeoutMillis, signal);
  await attempt(run, 'write', () =>
    withNamespace(run, async () => {
      run.findings.push({ what: 'write', verdict: 'good', found: 'the cluster stores a new object' });
      await attempt(run, needWrites, () => checkNodes(run, selector));
    }),
  );
  if (run.findings[0]?.verdict === 'failed') run.findings.push(untested(needWrites, 'writes fail'));
  return run.findings;
}

/** Reports a request that fails in `step`. */
async function attempt(run: CheckRun, what: string, step: () => Promise<void>): Promise<void> {
  try {
    await step();
  } catch (error) {
    if (!isEnvironmentError(error)) throw error;
    run.fail({ what, found: `a request failed: ${error.message}`, remedy: requestRemedy(error.message) });
  }
}

function requestRemedy(message: string): string {
  if (message.includes('database space exceeded'))
    return 'the store is full: raise --etcd-quota-backend-bytes, or save large objects to files and then delete them';
  if (/webhook|policy/i.test(message)) return 'repair or remove the webhook or policy that this names';
  if (deniedPattern.test(message)) return "use an administrator's kubeconfig";
  return `check that the servers reach each other on TCP port 2380, and see ${logCommand} there`;
}

async function checkNodes(run: CheckRun, selector: string): Promise<void> {
  const selected = await selectNodes(run, selector);
  for (const { metadata, status } of selected.filter((node) => !isNodeReady(node))) {
    const ready = status?.conditions?.find(({ type }) => type === 'Ready');
    const found = `no pod starts, because the node is not Ready: ${ready?.message ?? 'it has no status'}`;
    const remedy = (ready?.status === 'False' ? runtimeRemedy : agentRemedy)(metadata.name);
    run.fail({ what: 'pod', host: metadata.name, found, remedy });
  }
  const planned = planServers(selected.filter(isNodeReady));
  if (planned.length === 0 || !(await checkControllers(run))) {
    run.findings.push(untested(needPods, 'no pod can start'));
    return;
  }
  const clusterIP = await createService(run, planned);
  const started = await Promise.all(
    planned.map(async (server) => {
      const pod = await runPod(run, server.name, server.node, { role: 'serve', port: server.port });
      if (pod === undefined) return [];
      const log = await checkLog(run, pod);
      return log === 'exited' ? [] : [{ ...server, address: pod.status!.podIP!, log }];
    }),
  );
  const servers = started.flat();
  const nodes = servers.map(({ node }) => node);
  const withLogs = servers.filter(({ log }) => log === 'read').map(({ node }) => node);
  const withoutPod = selected.filter((node) => !nodes.includes(node));
  run.findings.push(
    ...passedOn(namesOf(nodes), 'pod', 'a new pod runs'),
    ...passedOn(namesOf(withLogs), 'logs', "the API server reads a pod's log"),
    ...untestedOn(namesOf(withoutPod), needPods, 'no pod started there'),
  );
  if (nodes.length === 0) return;
  await Promise.all([
    attempt(run, 'traffic', () => checkNetwork(run, servers, clusterIP)),
    attempt(run, 'claim', () => checkClaims(run, nodes)),
    attempt(run, 'scheduler', () => checkScheduler(run, nodes[0]!)),
  ]);
}

async function selectNodes(run: CheckRun, labelSelector: string): Promise<readonly Node[]> {
  const { items } = await run.client.resource(resources.nodes).list({ labelSelector });
  if (items.length === 0 && labelSelector === '')
    run.fail({
      what: 'pod',
      found: 'the cluster has no nodes',
      remedy: 'join an agent, or start a server with --agent',
    });
  else if (items.length === 0)
    run.fail({ what: 'pod', found: `no node matches ${labelSelector}`, remedy: 'correct --selector' });
  const reason = `a run is limited to ${nodesMax} nodes: choose others with --selector`;
  run.findings.push(...untestedOn(namesOf(items.slice(nodesMax)), needWrites, reason));
  return items.slice(0, nodesMax);
}

/** The API server rejects pods until a controller has created their ServiceAccount. */
async function checkControllers(run: CheckRun): Promise<boolean> {
  const accounts = run.client.resource(resources.serviceAccounts);
  if (await run.until(async () => (await getIfExists(accounts, 'default', run.namespace)) !== undefined))
    return true;
  const found = `a new namespace did not get its ServiceAccount ${run.within}`;
  run.fail({ what: 'controllers', found, remedy: controllerRemedy });
  return false;
}

function namesOf(nodes: readonly Node[]): readonly string[] {
  return nodes.map(({ metadata }) => metadata.name);
}
