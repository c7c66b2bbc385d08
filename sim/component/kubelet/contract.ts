/** The generator and the contract that all components of the kubelet share. */

import { formatTime } from '../../../src/api/formats/time.ts';
import { allContainerStatuses, allContainers } from '../../../src/api/pods/all-containers.ts';
import { mirrorAnnotation } from '../../../src/api/pods/annotations.ts';
import { isPodActive, isPodReady } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { leases, nodes, pods } from '../../../src/client/resources.ts';
import type { KubeletOptions } from '../../../src/kubelet/kubelet-options.ts';
import type { Contract } from '../component.ts';
import type { Instance } from '../instance.ts';
import type { Plan } from '../plan.ts';
import { countSchema, durationSchema, keysSchema, positiveSchema } from '../value-schemas.ts';
import { type Machine, nodeName, rareCalls, timing } from './machine.ts';
import { PodRules, restartAllCode, restarts } from './pod-rules.ts';
import type { Attempt } from './processes.ts';
import { createServerClient, serverPaths, users } from './server-client.ts';

const diskFaults = {
  read: { readErrorProbability: 0.5 },
  write: { writeErrorProbability: 0.5 },
  sync: { syncErrorProbability: 0.5 },
  full: { capacityBytes: 1 },
};

export const kubeletDefaults = {
  calls: ['pods', 'pods:patch', 'nodes', 'runtime', 'disk'],
  watches: ['pods', 'pods', 'nodes'],
  limits: ['kubelet.', 'client.'],
  durationsMillis: [10_000, 30_000, 60_000, 120_000],
  actions: {
    exit: keysSchema({ container: countSchema, code: countSchema }),
    request: keysSchema({ path: { enum: serverPaths }, user: { enum: users } }),
    'crash-after-events': positiveSchema,
    disk: keysSchema({ fault: { enum: Object.keys(diskFaults) }, for: durationSchema }),
  },
};

export const tokenMillis = 180_000;

/** The directories whose entries have the UID of a pod in their names. Only the first two outlive a pod's end. */
const podDirectories = ['pods', 'log/pods', 'addresses', 'volumes', 'memory', 'devices/pods', 'kubelet/pods'];

const podNames = ['a', 'b', 'c'];

interface PodOptions {
  readonly startMillis?: number;
  /** The calls, as `target:verb`, that release and acquire a resource that passes from one pod to the next. */
  readonly handoverCalls?: readonly string[];
}

/** Adds pods with generated specs, and the steps that end them and disturb their node. */
export function generatePods(
  plan: Plan,
  generateSpec: () => object,
  { startMillis = 0, handoverCalls }: PodOptions = {},
): void {
  const { random } = plan;
  const create = (at: number, name = random.pick(podNames)): void => {
    const restartPolicy = random.pick(['Always', 'Always', 'OnFailure', 'Never']);
    const spec = { nodeName, restartPolicy, terminationGracePeriodSeconds: 10, ...generateSpec() };
    plan.create(at, pods, { metadata: { name }, spec });
  };
  create(startMillis + random.pick([0, 500]), 'a');
  create(plan.time());
  plan.mix(7, [
    create,
    (at) => plan.delete(at, pods, random.integer(6), { gracePeriodSeconds: random.pick([0, 2, 10, 60]) }),
    (at) => {
      plan.delete(at, pods, 'default/a', { gracePeriodSeconds: random.pick([0, 0, 2]) });
      create(at + plan.magnitude(1, 10_000), 'a');
    },
    (at) => plan.add(at, 'exit', { container: random.integer(6), code: random.pick([0, 1, restartAllCode]) }),
    (at) =>
      plan.add(at, 'restart', { how: random.pick(['kill', 'kill', 'crash']), after: generateLength(plan) }),
    () => plan.add(plan.timeOfAnyStep(), 'crash-after-events', plan.magnitude(5, 300)),
    () =>
      plan.add(plan.timeOfAnyStep(), 'disk', {
        fault: random.pick(Object.keys(diskFaults)),
        for: generateLength(plan),
      }),
  ]);
  if (handoverCalls !== undefined && random.chance(0.3))
    generateHandover(plan, random.pick(handoverCalls), create);
  const fail = (at: number, call: object): void =>
    plan.add(at, 'fault', {
      ...call,
      effect: 'fail',
      for: generateLength(plan),
      chance: random.pick([0.2, 0.5, 1]),
    });
  for (let left = random.pick([0, 0, 2, 4]); left > 0; left--)
    fail(plan.timeOfAnyStep(), random.pick(rareCalls));
  for (let left = random.pick([0, 0, 4]); left > 0; left--) {
    const at = plan.time();
    if (random.chance(0.3)) fail(at, { target: random.pick(['subjectaccessreviews', 'runtime']), times: 2 });
    plan.add(at, 'request', { path: random.pick(serverPaths), user: random.pick(['admin', ...users]) });
  }
}

/** Replaces all pods while a call fails, so that the new pod finds a resource partly released or acquired. */
function generateHandover(plan: Plan, call: string, create: (at: number, name: string) => void): void {
  const { random } = plan;
  const [target, verb] = call.split(':');
  const at = random.integer(plan.durationMillis);
  const gapMillis = plan.magnitude(500, 10_000);
  const effect = random.pick(['fail', 'lose-response', 'lose-response', 'slow-response']);
  plan.add(at, 'fault', { target, verb, effect, for: `${gapMillis + plan.magnitude(100, 5000)}ms` });
  for (const name of podNames)
    plan.delete(at, pods, `default/${name}`, { gracePeriodSeconds: random.pick([0, 2]) });
  create(at + gapMillis, 'successor');
}

export function generateLength(plan: Plan): string {
  return `${plan.magnitude(500, plan.durationMillis)}ms`;
}

export function containerOf(name: string, variables: Readonly<Record<string, number>> = {}) {
  const env = Object.entries(variables).map(([key, value]) => ({ name: key, value: `${value}` }));
  return { name, image: 'app:1', env };
}

interface ContractParts extends Partial<
  Pick<Contract, 'actions' | 'unsettled' | 'settleMillis' | 'isRoutine'>
> {
  options(instance: Instance): Partial<KubeletOptions>;
  /** Reports whether a pod lacks something that it needs to start. */
  mayWait?(pod: Pod): boolean;
}

export function kubeletContract(machine: Machine, parts: ContractParts): Contract {
  const { run, host, processes } = machine;
  new PodRules(machine).subscribe();
  // A token is its time of issue.
  run.api.handlers.set('serviceaccounts/token', () => ({
    spec: { expirationSeconds: tokenMillis / 1000 },
    status: {
      token: `${run.world.now}`,
      expirationTimestamp: formatTime(run.api.wallMillis() + tokenMillis),
    },
  }));
  return {
    start: (instance, signal) => machine.runKubelet(instance, signal, parts.options(instance)),
    actions: {
      exit({ container, code }: { container: number; code: number }) {
        const running = processes.running();
        running[container % running.length]?.exit?.(code);
      },
      request: createServerClient(machine),
      'crash-after-events': (events: number) => host.crashAfterEvents(events),
      disk(step: { fault: keyof typeof diskFaults; for: string }) {
        machine.diskFailsUntilMillis = run.faults.endOf(step.for);
        Object.assign(host.disk.faults, diskFaults[step.fault]);
        run.after(machine.diskFailsUntilMillis - run.world.now, () => host.disk.clearFaults());
      },
      'plugin-down': (length: string) => (machine.pluginDownUntilMillis = run.faults.endOf(length)),
      ...parts.actions,
    },
    *unsettled() {
      for (const pod of run.api.list(pods)) {
        if (pod.metadata.deletionTimestamp !== undefined) yield `${keyOf(pod)} is not deleted`;
        else if (isPodActive(pod) && parts.mayWait?.(pod) !== true) yield* podProblems(machine, pod);
      }
      yield* nodeProblems(machine);
      yield* parts.unsettled?.() ?? [];
    },
    settleMillis: () => 240_000 + (parts.settleMillis?.() ?? 0),
    backoffMillisMax: 60_000,
    quietMillis: 25_000,
    settlesEarly: true,
    isRoutine(change) {
      if (change.resource !== 'pods' || change.before === undefined) return change.resource === 'nodes';
      const pod = change.before as Pod;
      // A fresh kubelet may correct details, such as an exit that the runtime failed to persist.
      const mayLoseMessage = (name: string): boolean =>
        processes
          .of(localUidOf(pod), name)
          .slice(-2)
          .some((attempt) => machine.hadDiskFault(attempt));
      const summaryOf = ({ status }: Pod) =>
        allContainerStatuses(status)
          .map(({ name, ready, restartCount, state, lastState }) => [
            status?.phase,
            ready,
            restartCount,
            mayLoseMessage(name) ? '' : (state?.terminated ?? lastState?.terminated)?.message,
          ])
          .join();
      const isDetail =
        summaryOf(pod) === summaryOf(change.object as Pod) || machine.hadDelayedWrite(change.key);
      return (
        (run.phase === 'fresh' && isDetail) ||
        parts.isRoutine?.(change) === true ||
        parts.mayWait?.(pod) === true
      );
    },
  };
}

/** A static pod runs under another UID than its mirror has. */
function localUidOf({ metadata }: Pod): string {
  return metadata.annotations?.[mirrorAnnotation] ?? metadata.uid;
}

/** As upstream, a kubelet that restarts while it stops a container for a failed hook leaves that container running. */
function mustStop(machine: Machine, { hasReceivedSigterm, instance, plan }: Attempt): boolean {
  return hasReceivedSigterm === true && (instance.incarnation.alive || !machine.hookHasFailed(plan.id));
}

function* podProblems(machine: Machine, pod: Pod): Iterable<string> {
  const uid = localUidOf(pod);
  let finished = 0;
  for (const { name, image } of allContainers(pod.spec).filter((one) => one.name !== 'init')) {
    const status = allContainerStatuses(pod.status).find((one) => one.name === name);
    const [attempt] = machine.processes.running(uid, name);
    const exit = status?.state?.terminated;
    if (name === 'debug') {
      if ((attempt === undefined ? exit : status?.state?.running) === undefined)
        yield `${name} of ${uid} has not run, or has an outdated status`;
    } else if (attempt === undefined && exit !== undefined && !restarts(pod, name, exit.exitCode)) finished++;
    else if (attempt?.plan.config.image !== image || mustStop(machine, attempt))
      yield `${name} of ${uid} does not run ${image}`;
    else if (
      !status?.ready ||
      !status.containerID?.endsWith(attempt.plan.id) ||
      pod.status?.podIP !== attempt.plan.ip
    )
      yield `${name} of ${uid} has an outdated status`;
  }
  if (finished === pod.spec.containers.length || pod.spec.activeDeadlineSeconds) yield `${uid} has not ended`;
  if (pod.status?.phase !== 'Running' || isPodReady(pod) !== (finished === 0))
    yield `${uid} has the wrong phase or readiness`;
}

function* nodeProblems({ run, host, processes }: Machine): Iterable<string> {
  const { api } = run;
  const { fileSystem } = host.disk;
  const active = api.list(pods).filter(isPodActive).map(localUidOf);
  for (const { uid, name } of processes.running())
    if (!active.includes(uid)) yield `${name} of ${uid} still runs`;
  // If the runtime cannot undo the creation of a sandbox, its next process does.
  const abandoned = run.instances
    .at(-1)!
    .calls.filter(({ fault, verb }) => fault && verb.startsWith('remove'))
    .map(({ key }) => key.split('_').at(-1)!)
    .filter((uid) => processes.of(uid).length === 0);
  for (const directory of podDirectories.filter((name) => fileSystem.exists(`/data/${name}`))) {
    const owners = [...(podDirectories.indexOf(directory) < 2 ? api.list(pods).map(localUidOf) : active)];
    if (directory === 'pods' || directory === 'addresses') owners.push(...abandoned);
    for (const name of fileSystem.list(`/data/${directory}`))
      if (!name.endsWith('.draft') && !name.split(/[_.]/).some((part) => owners.includes(part)))
        yield `${directory}/${name} is left`;
  }
  const conditions = api
    .find(nodes, nodeName)
    ?.status?.conditions?.filter(({ status }) => status !== 'False');
  const text = conditions?.map(({ type, status }) => `${type}=${status}`).join();
  if (text !== 'Ready=True') yield `the Node has the conditions ${text}`;
  const renewedMillis = Date.parse(api.list(leases)[0]?.spec?.renewTime ?? '');
  if (!(api.wallMillis() - renewedMillis < 2 * timing.leaseRenewMillis)) yield 'the Lease is not renewed';
}
