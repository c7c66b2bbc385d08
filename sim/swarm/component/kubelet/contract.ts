/** The generator and the contract that all components of the kubelet share. */

import { formatTime } from '../../../../src/api/formats/time.ts';
import { allContainerStatuses } from '../../../../src/api/pods/all-containers.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { pods } from '../../../../src/client/resources.ts';
import type { KubeletOptions } from '../../../../src/kubelet/kubelet-options.ts';
import { hadDelayedStatus } from '../../../checks/rules/kubelet.ts';
import type { Contract } from '../component.ts';
import type { Instance } from '../instance.ts';
import { ObjectGenerator, type GeneratorOptions } from '../objects/generator.ts';
import { populate } from '../objects/population.ts';
import type { Plan } from '../plan.ts';
import { countSchema, durationSchema, keysSchema, positiveSchema } from '../value-schemas.ts';
import { addGoals } from './goals.ts';
import { privateRegistry } from './image-registry.ts';
import { type Machine, rareCalls, timing } from './machine.ts';
import { checkPods } from './pod-rules.ts';
import { nodeName, restartsForever } from './processes.ts';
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

const podNames = ['a', 'b', 'c'];

interface PodOptions extends Omit<GeneratorOptions, 'ref'> {
  readonly startMillis?: number;
  /** The calls, as `target:verb`, that release and acquire a resource that passes from one pod to the next. */
  readonly handoverCalls?: readonly string[];
}

/** Adds pods with generated specs, and the steps that end them and disturb their node. */
export function generatePods(plan: Plan, generateSpec: () => object, options: PodOptions): void {
  const { random } = plan;
  const { startMillis = 0, handoverCalls } = options;
  const population = { ...options, ref: pods, values: { nodeName: [nodeName], ...options.values } };
  const base = (name: string) => {
    const restartPolicy = random.pick(['Always', 'Always', 'OnFailure', 'Never']);
    return { metadata: { name }, spec: { nodeName, restartPolicy, ...generateSpec() } };
  };
  const generator = new ObjectGenerator(random, population);
  const create = (at: number, name: string): void => plan.create(at, pods, generator.create(base(name)));
  create(startMillis + random.pick([0, 500]), 'a');
  if (startMillis > 0) create(startMillis + plan.time(), 'b');
  plan.mix(4, populate(plan, { ...population, base, names: podNames.slice(1) }));
  const exit = (at: number): void =>
    plan.add(at, 'exit', { container: random.integer(6), code: random.pick([0, 0, 1, 2]) });
  if (random.chance(0.4)) exit(random.integer(plan.durationMillis));
  plan.mix(5, [
    (at) => plan.delete(at, pods, random.integer(6)),
    exit,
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
  const effect = random.pick(['fail', 'lose-response', 'lose-response', 'slow-response', 'slow-request']);
  const length = `${gapMillis + plan.magnitude(100, 5000)}ms`;
  plan.add(at, 'fault', { target, verb, effect, for: length, delay: length });
  for (const name of podNames)
    plan.delete(at, pods, `default/${name}`, { gracePeriodSeconds: random.pick([0, 1, 2]) });
  const name = random.pick(['successor', 'a', 'a']);
  if (random.chance(0.4)) plan.add(at + gapMillis, 'stale', { resource: 'pods', for: '20s' });
  if (name === 'a') plan.delete(at + gapMillis, pods, 'default/a', { gracePeriodSeconds: 0 });
  create(at + gapMillis, name);
}

export function generateLength(plan: Plan): string {
  return `${plan.magnitude(500, plan.durationMillis)}ms`;
}

/** Returns a container that exits at once after SIGTERM, slowly, or never. */
export function generateContainer({ random }: Plan, name = 'main') {
  const env = [{ name: 'STOP_MILLIS', value: random.pick(['0', '3000', '8000', '3600000']) }];
  return { name, image: 'app:1', env };
}

interface ContractParts extends Partial<Pick<Contract, 'actions' | 'isRoutine'>> {
  options(instance: Instance): Partial<KubeletOptions>;
  /** Reports whether a pod lacks something that it needs to start. */
  mayWait?(pod: Pod): boolean;
}

export function kubeletContract(machine: Machine, parts: ContractParts): Contract {
  const { run, host, processes } = machine;
  const { rules } = run;
  rules.enable(['kubelet']);
  rules.liveNodes.add(nodeName);
  run.requests.user = `system:node:${nodeName}`;
  const behaviours = [{ image: `${privateRegistry}/*`, fail: { pull: 'always' } }] as const;
  rules.model = { ...rules.model, behaviours, timing: { ...rules.model.timing, kubelet: timing } };
  checkPods(machine);
  addGoals(machine, (pod) => parts.mayWait?.(pod) === true);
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
        machine.diskFailsUntilMillis = machine.obstruct(step.for);
        Object.assign(host.disk.faults, diskFaults[step.fault]);
        run.after(machine.diskFailsUntilMillis - run.world.now, () => host.disk.clearFaults());
      },
      'plugin-down': (length: string) => (machine.pluginDownUntilMillis = machine.obstruct(length)),
      ...parts.actions,
    },
    settleMillis: () => 240_000,
    backoffMillisMax: 60_000,
    quietMillis: 25_000,
    settlesEarly: true,
    isRoutine(change) {
      if (change.resource !== 'pods' || change.before === undefined) return change.resource === 'nodes';
      const pod = change.before as Pod;
      // A fresh kubelet may correct details, such as an exit that the runtime failed to persist.
      const summaryOf = ({ status }: Pod) =>
        allContainerStatuses(status)
          .filter(({ containerID }) => containerID !== undefined)
          .map(({ ready, restartCount, state, lastState }) => [
            status?.phase,
            ready && !state?.terminated,
            restartCount,
            machine.hadLocalFault(pod.metadata.uid)
              ? ''
              : (state?.terminated ?? lastState?.terminated)?.message,
          ])
          .join();
      if (restartsForever(pod) || parts.isRoutine?.(change) || parts.mayWait?.(pod)) return true;
      if (run.phase !== 'fresh') return false;
      return summaryOf(pod) === summaryOf(change.object as Pod) || hadDelayedStatus(pod, run.bus.state);
    },
  };
}
