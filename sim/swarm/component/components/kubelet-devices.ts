import { badRequest } from '../../../../src/api/meta/errors.ts';
import { isPodActive } from '../../../../src/api/pods/state.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { nodes, pods } from '../../../../src/client/resources.ts';
import { resolveCdi } from '../../../../src/kubelet/devices/cdi.ts';
import { devicePluginService } from '../../../../src/kubelet/devices/messages.ts';
import type { Handlers } from '../../../../src/kubelet/plugins/unary-methods.ts';
import { isCritical } from '../../../checks/checkers/cluster/pod-policies.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { choose } from '../actions.ts';
import type { Component } from '../component.ts';
import {
  generateContainer,
  generateLength,
  generatePods,
  kubeletContract,
  kubeletDefaults,
} from '../kubelet/contract.ts';
import { serveDevicePlugin } from '../kubelet/device-plugin.ts';
import { Machine, type PluginCall, rootDirectory } from '../kubelet/machine.ts';
import { type Attempt, nodeName } from '../kubelet/processes.ts';
import { choiceSchema, durationSchema, keysSchema } from '../value-schemas.ts';

const rules = defineRules('kubelet-devices', {
  'has-devices': 'A container has the devices that it requests to itself, and the same ones in each run.',
  'records-devices': 'A device is recorded durably before it is offered or used.',
  'reports-devices': "The Node and its pods report the health of the plugin's devices.",
});
const resourceName = 'example.com/gpu';
const ids = ['a', 'b', 'c'];
const cdiSpec = {
  cdiVersion: '0.6.0',
  kind: resourceName,
  devices: [{ name: 'driver', containerEdits: { env: ['DRIVER=1'] } }],
};

/** The kubelet with a device plugin, which gives each container its devices in `$DEVICES`, and `$DRIVER` through CDI. */
export const kubeletDevicesComponent: Component<void> = {
  ...kubeletDefaults,
  name: 'kubelet-devices',
  weight: 1.5,
  calls: [...kubeletDefaults.calls, 'disk', 'plugin', 'plugin:Allocate', 'runtime:removePodSandbox'],
  durationsMillis: [...kubeletDefaults.durationsMillis, 60_000, 420_000],
  actions: {
    ...kubeletDefaults.actions,
    'damage-record': choiceSchema,
    'plugin-down': durationSchema,
    unhealthy: keysSchema({ id: { enum: ids }, for: durationSchema }),
  },
  generate(plan) {
    const { random } = plan;
    const using = (name: string) => ({
      ...generateContainer(plan, name),
      resources: { limits: { [resourceName]: random.pick(['1', '1', '2']) } },
    });
    generatePods(plan, () => ({ containers: [using('main')] }), {
      focus: ['spec', 'spec.containers', 'spec.initContainers.image', 'spec.initContainers.restartPolicy'],
      values: { containers: [using('helper')], initContainers: ['init', 'setup'].map(using) },
      startMillis: 3000,
      handoverCalls: ['disk:remove', 'disk:rename', 'plugin:Allocate'],
    });
    plan.mix(3, [
      (at) => plan.add(at, 'plugin-down', random.pick([generateLength(plan), '400s'])),
      (at) => plan.add(at, 'unhealthy', { id: random.pick(ids), for: generateLength(plan) }),
    ]);
    if (random.chance(0.1)) plan.add(plan.time(), 'damage-record', random.integer(6));
  },
  setUp(run) {
    const { api } = run;
    const machine = new Machine(run);
    const devices = Object.fromEntries(ids.map((id) => [id, 'Healthy']));
    let plugin: Awaited<ReturnType<typeof serveDevicePlugin>> | undefined;
    machine.writeFile('/etc/cdi/gpu.json', JSON.stringify(cdiSpec));
    machine.runPlugin(async (platform, call) => {
      const handlers = handlersOf(call);
      const directory = `${rootDirectory}/device-plugins`;
      plugin = await serveDevicePlugin(platform, { directory, resourceName, devices, handlers });
      let epoch = 0;
      do {
        if (epoch === machine.host.epoch || !machine.host.isUp) continue;
        ({ epoch } = machine.host);
        await plugin.register();
      } while (await platform.clock.sleep(2000));
    });
    // As with a scheduler, a pod arrives only while the Node offers the resource.
    api.admit = (object, old) => {
      const offered = api.find(nodes, nodeName)?.status?.capacity?.[resourceName] ?? '0';
      if (object.kind === 'Pod' && old === undefined && offered === '0') throw badRequest('no devices');
      return object;
    };
    checkAssignments(machine);
    machine.addGoal({ ...rules['reports-devices'], appliesTo: () => true }, 15_000, function* () {
      const { capacity, allocatable } = api.find(nodes, nodeName)?.status ?? {};
      if ([capacity, allocatable].some((list) => list?.[resourceName] !== `${ids.length}`))
        yield 'not all devices are offered';
      for (const pod of api.list(pods).filter(isPodActive))
        if (/"health":"Un/.test(JSON.stringify(pod.status))) yield `${keyOf(pod)} has an unhealthy device`;
    });
    return kubeletContract(machine, {
      options: () => ({ devicePlugins: { resolveCdi } }),
      actions: {
        'damage-record'(choice: number) {
          const pod = choose(api, pods, choice);
          const { uid } = pod.metadata;
          // The kubelet's error message gives this remedy.
          machine.damageRecord(recordOf(uid), () => {
            if (api.find(pods, keyOf(pod))?.metadata.uid === uid) api.delete(pods, keyOf(pod));
          });
        },
        async unhealthy(step: { id: string; for: string }) {
          devices[step.id] = 'Unhealthy';
          plugin?.list(devices);
          await run.sleep(machine.obstruct(step.for) - run.world.now);
          devices[step.id] = 'Healthy';
          plugin?.list(devices);
        },
      },
      // A critical pod is admitted even if its devices are taken.
      mayWait: () => api.list(pods).some(isCritical),
      // The health of a pod's devices is unknown until the plugin has registered again.
      isRoutine: () => run.phase === 'fresh',
    });
  },
};

function handlersOf(call: PluginCall): Handlers<typeof devicePluginService> {
  return {
    GetDevicePluginOptions: () => call('GetDevicePluginOptions', '', () => ({ preStartRequired: true })),
    PreStartContainer: (request) => call('PreStartContainer', request.ids.join(''), () => ({})),
    Allocate({ containers }) {
      const value = containers[0]!.ids.join('');
      const edits = { envs: [{ key: 'DEVICES', value }], cdiDevices: [{ name: `${resourceName}=driver` }] };
      return call('Allocate', value, () => ({ containers: [edits] }));
    },
  };
}

function recordOf(uid: string): string {
  return `/data/devices/pods/${uid}.json`;
}

function checkAssignments({ run, host, processes }: Machine): void {
  const devicesOf = ({ plan }: Attempt): string => plan.environment['DEVICES'] ?? '';
  run.onChange(nodes, ({ object }, call) => {
    if (call?.fault !== undefined || !Number(object.status?.allocatable?.[resourceName])) return;
    const isRecorded = host.disk.fileSystem.copy().exists('/data/devices/resources.json');
    run.check(rules['records-devices'], isRecorded, () => 'the Node offers a resource that is not recorded');
  });
  processes.onStart.add((attempt) => {
    const { uid, name, plan, container } = attempt;
    const own = devicesOf(attempt);
    const message = (): string => `container ${name} of ${uid} started with the devices "${own}"`;
    const used = processes.running().map(devicesOf).join('');
    const last = processes.of(uid, name).at(-1) ?? attempt;
    const count = Number(container.resources?.limits?.[resourceName] ?? 0);
    const isExclusive = !ids.some((id) => own.includes(id) && used.includes(id));
    run.check(rules['has-devices'], own.length === count && isExclusive && devicesOf(last) === own, message);
    if (count === 0) return;
    run.check(rules['has-devices'], 'DRIVER' in plan.environment, () => `${message()} but no CDI edits`);
    // The host can lose power at any time, and the next kubelet process knows only the durable records.
    const isRecorded = host.disk.fileSystem.copy().exists(recordOf(uid));
    run.check(rules['records-devices'], isRecorded, () => `${message()} before they were recorded`);
  });
}
