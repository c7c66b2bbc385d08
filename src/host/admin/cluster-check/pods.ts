/** Runs the probe's pods, and explains why one does not run. */

import { ApiError } from '../../../api/meta/status.ts';
import type { Node } from '../../../api/types/node.ts';
import type { Pod } from '../../../api/types/pod.ts';
import { pods } from '../../../client/resources.ts';
import type { CheckRun } from './check-run.ts';
import { probePod } from './probe-pod.ts';
import type { ProbeTask } from './probe.ts';
import { controllerRemedy, logCommand, untestedOn } from './wording.ts';

/** How long an error must last to count as a failure. */
export const persistentMillis = 5000;
/** The pods of a killed run stop after this many times the limit of a wait. A run has fewer waits in a row. */
const lifetimeWaits = 10;

interface PodOptions {
  /** The subject of a failure. */
  readonly what?: string;
  readonly remedy?: string;
  /** How long the kubelet may report an obstacle. */
  readonly blockedMillisMax?: number;
}

/** Returns the pod once it serves or has succeeded. Otherwise, reports why and returns undefined. */
export async function runPod(
  run: CheckRun,
  name: string,
  node: Node,
  task: ProbeTask,
  options: PodOptions = {},
): Promise<Pod | undefined> {
  const host = node.metadata.name;
  const { what = 'pod', blockedMillisMax = persistentMillis } = options;
  const client = run.client.resource(pods);
  const isDone = ({ status }: Pod): boolean =>
    task.role === 'serve'
      ? status?.phase === 'Running' && status.podIP !== undefined
      : status?.phase === 'Succeeded';
  let pod: Pod;
  try {
    const lifetimeSeconds = (lifetimeWaits * run.timeoutMillis) / 1000;
    pod = await client.create(probePod(name, node, task, lifetimeSeconds), run.namespace);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const found = `the API server rejected a pod: ${error.message.replaceAll(` "${name}"`, '')}`;
    const remedy =
      'repair the webhook or policy that this names, or exempt namespaces with the label drydock.dev/check';
    run.fail({ what, found, remedy });
    return undefined;
  }
  let obstacle: string | undefined;
  const seen = { isAgentDown: false, unblockedAtMillis: 0 };
  await run.until(async (elapsedMillis) => {
    const isUnreachable =
      elapsedMillis > persistentMillis &&
      pod.status?.startTime === undefined &&
      (await run.getFromKubelet(`/api/v1/nodes/${host}/proxy/healthz`)).status !== 200;
    pod = await client.get(name, run.namespace);
    seen.isAgentDown = isUnreachable && pod.status?.startTime === undefined;
    // A volume that cannot be mounted is reported only in an event.
    const lacksSandbox = pod.status?.conditions?.some(
      ({ type, status }) => type === 'PodReadyToStartContainers' && status === 'False',
    );
    obstacle = obstacleOf(pod) ?? (lacksSandbox === true ? await run.warningOf('Pod', name) : undefined);
    if (obstacle === undefined) seen.unblockedAtMillis = elapsedMillis;
    const isBlocked = elapsedMillis - seen.unblockedAtMillis > blockedMillisMax;
    return isDone(pod) || pod.status?.phase === 'Failed' || isBlocked || seen.isAgentDown;
  });
  if (isDone(pod)) return pod;
  if (pod.status?.reason === 'OutOfpods') {
    run.findings.push(...untestedOn([host], what, 'the node has no room for another pod'));
  } else if (seen.isAgentDown) {
    const found = 'no pod starts and the kubelet does not respond: the agent is probably stopped or cut off';
    run.fail({ what: 'pod', host, found, remedy: agentRemedy(host) });
  } else if (pod.status?.startTime === undefined && obstacle === undefined) {
    const found = `the kubelet did not report on a new pod ${run.within}: its runtime hangs, or its connection to the API stalls, as with a wrong MTU`;
    const remedy = `on ${host}, try \`ping -M do -s 1472 SERVER\`, and see ${logCommand}`;
    run.fail({ what: 'pod', host, found, remedy });
  } else {
    const found =
      obstacle === undefined
        ? `a pod is still ${pod.status?.phase}, without a result ${run.within}: the host is overloaded, or its runtime hangs`
        : `a pod cannot run: ${obstacle}`;
    const remedy = options.remedy ?? runtimeRemedy(host);
    run.fail({ what, host, found, remedy });
  }
  return undefined;
}

/** Returns the JSON in the termination message of a pod, if there is one. */
export function reportOf(pod: Pod | undefined): unknown {
  const message = pod?.status?.containerStatuses?.[0]?.state?.terminated?.message ?? '';
  return message === '' ? undefined : JSON.parse(message);
}

export function agentRemedy(host: string): string {
  return `on ${host}, start drydock-agent, or drydock-server if that runs the agent; if it is running, see ${logCommand}`;
}

export function runtimeRemedy(host: string): string {
  return `on ${host}, check the container runtime and the free disk space with \`drydock check\`, and see ${logCommand}`;
}

function obstacleOf({ status }: Pod): string | undefined {
  const { waiting, terminated } = status?.containerStatuses?.[0]?.state ?? {};
  const output = terminated?.message ?? '';
  // Node.js prints source code before an uncaught error, and the stack after it.
  const error = /^Error: (.*)/m.exec(output)?.[1] ?? output;
  const exit = terminated && `${error} (${terminated.reason}, exit code ${terminated.exitCode})`;
  return status?.message || waiting?.message || exit;
}

/** Waits until the log of a serving pod shows that it listens, and reports any other outcome. */
export async function checkLog(run: CheckRun, pod: Pod): Promise<'read' | 'unreadable' | 'exited'> {
  const { metadata, spec } = pod;
  let current = pod;
  let response = { status: 0, text: '' };
  const isListening = (): boolean => response.status === 200 && response.text.includes('listening\n');
  let failures = 0;
  await run.until(async () => {
    response = await run.getFromKubelet(`/api/v1/namespaces/${run.namespace}/pods/${metadata.name}/log`);
    if (isListening()) return true;
    if (response.status !== 200) return ++failures > 1;
    current = await run.client.resource(pods).get(metadata.name, run.namespace);
    return current.status?.phase === 'Failed';
  });
  if (isListening()) return 'read';
  const host = spec.nodeName!;
  if (current.status?.phase === 'Failed') {
    run.fail({
      what: 'pod',
      host,
      found: `a pod cannot run: ${obstacleOf(current)}`,
      remedy: runtimeRemedy(host),
    });
    return 'exited';
  }
  if (response.status === 200) {
    const found = "a pod's output is missing from its log: the disk may be full";
    run.fail({ what: 'logs', host, found, remedy: `on ${host}, check /var/log/pods, and see ${logCommand}` });
  } else {
    const message = /"message": ?"(.*?[^\\])"/.exec(response.text)?.[1] ?? response.text;
    const found = `the API server cannot read a pod's log from the kubelet: ${message}`;
    const remedy = `on ${host}, allow TCP port 10250 from the servers, and run \`drydock certs check\``;
    run.fail({ what: 'logs', host, found, remedy });
  }
  return 'unreadable';
}

/** The other pods bypass the scheduler. This one fits no node, so it cannot preempt a workload. */
export async function checkScheduler(run: CheckRun, node: Node): Promise<void> {
  const client = run.client.resource(pods);
  const { spec, ...rest } = probePod('unschedulable', node, { role: 'serve', port: 1 }, 1);
  const nodeSelector = { [run.namespace]: 'true' };
  await client.create({ ...rest, spec: { ...spec, nodeName: '', nodeSelector } }, run.namespace);
  const isProcessed = await run.until(async () => {
    const { status } = await client.get('unschedulable', run.namespace);
    return (status?.conditions ?? []).some(({ type }) => type === 'PodScheduled');
  });
  const what = 'scheduler';
  if (isProcessed) run.findings.push({ what, verdict: 'good', found: 'it processes new pods' });
  else run.fail({ what, found: `no scheduler processed a new pod ${run.within}`, remedy: controllerRemedy });
}
