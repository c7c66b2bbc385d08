/** The goals that need the node's processes and files. sim/checks/rules/kubelet.ts has the others. */

import { mapOf } from '../../../../src/api/formats/json.ts';
import { mustParseQuantity } from '../../../../src/api/formats/quantity.ts';
import { allContainers } from '../../../../src/api/pods/all-containers.ts';
import { isPodActive } from '../../../../src/api/pods/state.ts';
import { podTotals } from '../../../../src/api/pods/totals.ts';
import type { Container, Pod } from '../../../../src/api/types/pod.ts';
import { leases } from '../../../../src/client/resources.ts';
import { causeOfEnd, lacksVolume } from '../../../checks/checkers/cluster/convergence/containers.ts';
import { discrepancy, type Snapshot } from '../../../checks/checkers/cluster/convergence/snapshot.ts';
import {
  graceMillisOf,
  isCritical,
  localUidOf,
  roleOf,
  statusOf,
} from '../../../checks/checkers/cluster/pod-policies.ts';
import { isTerminating } from '../../../checks/checkers/workloads/objects.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { probeKinds } from '../../../cluster/containers/behaviour.ts';
import { type Machine, timing } from './machine.ts';
import { type Attempt, hookOutcome, nodeName, restartsForever } from './processes.ts';

const rules = defineRules('kubelet', {
  'processes-match-pods': "A container gets its pod's current image and resources, and its status follows.",
  'node-is-tidy': 'The Node is healthy and not overcommitted, and keeps only the files that its pods need.',
});

/** The directories whose entries have the UID of a pod in their names. Only the first two outlive a pod's end. */
const podDirectories = ['pods', 'log/pods', 'addresses', 'volumes', 'memory', 'devices/pods', 'kubelet/pods'];

export function addGoals(machine: Machine, mayWait: (pod: Pod) => boolean): void {
  machine.addGoal(
    { ...rules['node-is-tidy'], appliesTo: () => true },
    timing.statusUpdateMillis,
    (snapshot) => nodeProblems(machine, snapshot),
  );
  /** The containers whose stop the kubelet may have failed to record. */
  const unrecorded = new Set<Attempt>();
  machine.processes.onSignal.add((attempt) => {
    if (machine.hadDiskFault(attempt.uid, attempt.startedAtMillis)) unrecorded.add(attempt);
  });
  machine.run.rules.addGoal({
    ...rules['processes-match-pods'],
    appliesTo: ({ kind }) => kind === 'Pod',
    *find(snapshot) {
      for (const pod of snapshot.pods.filter(
        (one) => isTerminating(one) && snapshot.isLive(one.spec.nodeName),
      )) {
        const isProgress = machine.processes.running(pod.metadata.uid).length > 0;
        if (isProgress || graceMillisOf(pod) > 0)
          yield discrepancy(pod, 'is not deleted', { isProgress, extraMillis: timing.statusUpdateMillis });
      }
      for (const pod of activePods(snapshot)) {
        const activeSeconds = (snapshot.millisSince(pod.status?.startTime) ?? 0) / 1000;
        if (activeSeconds + 120 > (pod.spec.activeDeadlineSeconds ?? Infinity))
          yield discrepancy(pod, 'is near its deadline', { isProgress: true });
        if (mayWait(pod) || restartsForever(pod)) continue;
        for (const container of allContainers(pod.spec)) {
          const problem = checkContainer(machine, pod, container, snapshot, unrecorded);
          if (problem === undefined) continue;
          const subject = `${container.name}#r${statusOf(pod, container.name)?.restartCount}`;
          yield discrepancy(pod, `has ${subject}, which ${problem}`, {
            extraMillis: waitMillisOf(pod),
          });
        }
      }
    },
  });
}

function activePods(snapshot: Snapshot): readonly Pod[] {
  return snapshot.pods.filter(
    (pod) => pod.spec.nodeName === nodeName && isPodActive(pod) && !causeOfEnd(pod, snapshot),
  );
}

/** Sums the timers that can hold up a container of the pod. */
function waitMillisOf(pod: Pod): number {
  let millis = timing.restartBackoff.maxMillis + graceMillisOf(pod);
  for (const container of allContainers(pod.spec)) {
    millis += hookOutcome(container, 'postStart').millis;
    for (const probe of probeKinds.flatMap((kind) => container[`${kind}Probe`] ?? [])) {
      const { initialDelaySeconds = 0, terminationGracePeriodSeconds: graceSeconds = 0 } = probe;
      millis += 1000 * (initialDelaySeconds + graceSeconds + probe.periodSeconds! * probe.successThreshold!);
    }
  }
  return millis;
}

function checkContainer(
  { run, processes }: Machine,
  pod: Pod,
  container: Container,
  snapshot: Snapshot,
  unrecorded: ReadonlySet<Attempt>,
) {
  const { name, image, resources: { requests = {}, limits = {} } = {} } = container;
  const [status, role] = [statusOf(pod, name), roleOf(pod, name)];
  const [attempt] = processes.running(localUidOf(pod), name);
  if (attempt === undefined) {
    const { reason = '', message = '' } = status?.state?.waiting ?? {};
    // The spec can name a missing key or path, or a feature that the node lacks.
    const hasPath =
      container.volumeDevices ?? container.volumeMounts?.some((one) => one.subPath || one.subPathExpr);
    const isInvalid = /ConfigError|NeverPull/.test(reason) && (hasPath || !message.startsWith('failed to'));
    const isDue = message !== '' || (role === 'ephemeral' && !status?.state?.terminated);
    return isDue && !isInvalid && !lacksVolume(pod, snapshot) ? 'does not run' : undefined;
  }
  const { plan, ip, terminatedBy, resources } = attempt;
  const isForgotten = terminatedBy?.incarnation.alive === false && unrecorded.has(attempt);
  if (
    role === 'init' ||
    (terminatedBy && !run.exemptions.grant('exempt-forgotten-stop', plan.id, isForgotten))
  )
    return 'has not ended';
  if (plan.config.image !== image) return `does not run ${image}`;
  const isCurrent = status?.containerID?.endsWith(plan.id) && status.ready === (role !== 'ephemeral');
  if (!isCurrent || pod.status?.podIP !== ip) return 'has an outdated status';
  if (role === 'ephemeral' || !fitsNode(activePods(snapshot))) return undefined;
  const shared = pod.spec.resources;
  const shares = Math.max(2, Math.floor(1024 * amountOf(requests['cpu'])));
  const bytes = Math.ceil(amountOf(limits['memory'] ?? shared?.limits?.['memory']));
  // A pod-level request is enforced by the pod's cgroup, so its resize changes no container.
  const inherits = requests['cpu'] === undefined && shared !== undefined;
  const isApplied =
    (inherits || resources?.cpuShares === shares) && (resources?.memoryLimitBytes ?? 0) === bytes;
  const isResizing = pod.status.conditions?.some(({ type }) => type.startsWith('PodResize'));
  return isApplied && !isResizing ? undefined : 'is not resized';
}

function amountOf(quantity = '0'): number {
  return Number(mustParseQuantity(quantity).nanos) / 1e9;
}

/** Reports whether the requests of all pods fit, so that the node has no reason to reject or defer any. */
export function fitsNode(some: readonly Pod[]): boolean {
  const totals = some.map(({ spec }) => podTotals(mapOf(spec), 'requests'));
  const sumOf = (name: string) =>
    totals.reduce((sum, one) => sum + Number(one.get(name)?.nanos ?? 0), 0) / 1e9;
  return sumOf('cpu') <= 2 && sumOf('memory') <= 8e9;
}

function* nodeProblems(machine: Machine, snapshot: Snapshot): Iterable<string> {
  const { run, host, processes } = machine;
  const { fileSystem } = host.disk;
  const running = processes.running().map(({ uid }) => uid);
  for (const directory of podDirectories.filter((name) => fileSystem.exists(`/data/${name}`))) {
    const kept = snapshot.pods.filter((pod) => podDirectories.indexOf(directory) < 2 || isPodActive(pod));
    const owners = new Set([...kept.map(localUidOf), ...running]);
    for (const name of fileSystem.list(`/data/${directory}`)) {
      if (name.endsWith('.draft') || name.split(/[_.]/).some((part) => owners.has(part))) continue;
      yield `${directory}/${name} is left`;
    }
  }
  for (const pod of machine.isCalmSince(0) ? snapshot.pods : [])
    for (const attempt of machine.hadLocalFault(pod.metadata.uid) ? [] : processes.of(pod.metadata.uid)) {
      const { uid, name, plan } = attempt;
      const path = `pods/${plan.pod.namespace}_${plan.pod.name}_${uid}/${name}/${plan.config.attempt}.log`;
      const isKept = processes.of(uid, name).slice(-2).includes(attempt) && pod.status?.reason !== 'Evicted';
      const exists = ['/data', '/data/log'].some((root) => fileSystem.exists(`${root}/${path}`));
      if (exists !== isKept && !isTerminating(pod)) yield `${path} is ${exists ? 'left' : 'lost'}`;
    }
  const granted = activePods(snapshot).filter(
    (pod) => !isCritical(pod) && !pod.status?.conditions?.some(({ type }) => type === 'PodResizePending'),
  );
  if (!fitsNode(granted)) yield 'the granted requests exceed the capacity';
  const { conditions = [] } = snapshot.nodes.get(nodeName)?.status ?? {};
  const raised = conditions.filter(
    ({ type, status }) => status !== 'False' && /^Ready$|Pressure$/.test(type),
  );
  const text = raised.map(({ type, status }) => `${type}=${status}`).join();
  if (text !== 'Ready=True' && (run.phase !== 'faults' || !text.includes('Pressure')))
    yield `the conditions are ${text}`;
  const ageMillis = snapshot.millisSince(run.api.list(leases)[0]?.spec?.renewTime) ?? Infinity;
  if (ageMillis > timing.leaseRenewMillis + 1000) yield 'the Lease is not renewed';
}
