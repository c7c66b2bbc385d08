import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { isPlannedStop } from '../../src/api/nodes/planned-stop.ts';
import { decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import type { Lease } from '../../src/api/types/coordination.ts';
import type { ConfigMap, CoreEvent } from '../../src/api/types/core.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { EmbeddedRuntime } from '../../src/kubelet/runtime/embedded-runtime.ts';
import { readFileIfExists, writeFileAtomically } from '../../src/kubelet/runtime/files.ts';
import type { Program } from '../platform/worlds.ts';
import { getText, isEmpty, withKubelet } from './kubelet-fixture.ts';
import type { Fixture } from './kubelet-fixture.ts';
import { podOf } from './objects.ts';
import { osWorld, simWorld } from './worlds.ts';
import type { RuntimeWorld } from './worlds.ts';

const requesting = (cpu: string) => ({ container: { resources: { requests: { cpu } } } });

/** Makes each running container report 40 % of the machine's memory. */
function reportLargeContainers(): void {
  const spy = vi.spyOn(EmbeddedRuntime.prototype, 'containerStats').mockImplementation(async function () {
    return (await this.listContainers())
      .filter(({ state }) => state === 'Running')
      .map(({ id }) => ({ containerId: id, cpuUsageNanos: 0, workingSetBytes: 8e8, atMillis: 0 }));
  });
  onTestFinished(() => spy.mockRestore());
}

let nextPort = 23_310;

function kubeletSuite(name: string, createWorld: () => Promise<RuntimeWorld>): void {
  describe(`kubelet: ${name}`, () => {
    const inWorld = async (work: (fixture: Fixture) => Promise<void>, overrides = {}): Promise<void> => {
      const world = await createWorld();
      const logPort = nextPort++;
      try {
        await world.run(() => withKubelet(world, logPort, work, overrides));
      } finally {
        await world.close();
      }
    };

    it('registers its node and renews its lease', () =>
      inWorld(async ({ api, until }) => {
        const node = await until('node', () => api.get<Node>('nodes', 'node-1'));
        expect(node.metadata.labels).toMatchObject({ 'kubernetes.io/hostname': 'node-1', zone: 'a' });
        expect(node.spec.podCIDR).toBe('127.20.0.0/24');
        expect(node.status).toMatchObject({
          capacity: { cpu: '2', memory: '1Gi', pods: '10' },
          allocatable: { cpu: '1900m', memory: '900Mi', pods: '10' },
          conditions: expect.arrayContaining([
            expect.objectContaining({ type: 'Ready', status: 'True', reason: 'KubeletReady' }),
          ]),
          nodeInfo: { containerRuntimeVersion: 'drydock://0.0.0', architecture: 'amd64' },
        });
        const lease = await until('lease', () => api.get<Lease>('leases', 'node-1', 'kube-node-lease'));
        expect(lease.metadata.ownerReferences).toMatchObject([{ kind: 'Node', uid: node.metadata.uid }]);
        expect(lease.spec.leaseDurationSeconds).toBe(40);
        await until('renewal', () => {
          const now = api.get<Lease>('leases', 'node-1', 'kube-node-lease');
          return now !== undefined && now.spec.renewTime !== lease.spec.renewTime;
        });
      }));

    it('rewrites its status after the node is marked Unknown, and not without a change', () =>
      inWorld(async ({ world, api, until }) => {
        const node = await until('node', () => api.get<Node>('nodes', 'node-1'));
        await world.platform.clock.sleep(300);
        const writes = api.writes.filter((write) => write.endsWith('nodes/node-1')).length;
        expect(writes).toBeLessThanOrEqual(2);
        const conditions = [{ type: 'Ready', status: 'Unknown', reason: 'NodeStatusUnknown' } as const];
        api.put<Node>('nodes', { ...node, status: { ...node.status, conditions } });
        const isReady = () =>
          api.get<Node>('nodes', 'node-1')?.status?.conditions?.find(({ type }) => type === 'Ready')
            ?.status === 'True';
        await until('ready', isReady);
      }));

    it('rejects a pod that does not fit beside running pods, also after a restart', () =>
      inWorld(async ({ api, apply, status, container, until, restart }) => {
        apply('old', { does: 'run' }, requesting('1'));
        await until('running', () => container('old')?.state?.running);
        await restart(() => apply('new', { does: 'run' }, requesting('1')));
        await until('rejected', () => status('new')?.phase === 'Failed');
        expect(status('new')).toMatchObject({
          reason: 'OutOfcpu',
          message:
            "Pod was rejected: Node didn't have enough resource: cpu, requested: 1000, used: 1000, capacity: 1900",
        });
        expect(status('new')?.podIP).toBeUndefined();
        expect(status('old')?.phase).toBe('Running');
        api.delete('pods', 'old', 'default', 0);
        apply('next', { does: 'run' }, requesting('1900m'));
        await until('running in the freed resources', () => container('next')?.state?.running);
      }));

    it('defers a resize until it fits, and reserves nothing for it in the meantime', () =>
      inWorld(async ({ api, apply, status, container, until }) => {
        apply('other', { does: 'run' }, requesting('1'));
        apply('web', { does: 'run' }, requesting('400m'));
        await until('running', () => container('web')?.state?.running && container('other')?.state?.running);
        const web = api.get<Pod>('pods', 'web', 'default')!;
        const containers = [{ ...web.spec.containers[0]!, ...requesting('1').container }];
        api.put<Pod>('pods', { ...web, spec: { ...web.spec, containers } });
        const isDeferred = () => status('web')?.conditions?.some(({ reason }) => reason === 'Deferred');
        await until('deferred', isDeferred);
        apply('small', { does: 'run' }, requesting('500m'));
        await until('admitted', () => container('small')?.state?.running);
        api.delete('pods', 'other', 'default', 0);
        await until('room', () => !isDeferred());
      }));

    it('runs a pod, and deletes it after it has terminated', () =>
      inWorld(async ({ world, api, apply, status, container, until }) => {
        apply('web', { does: 'run' });
        await until('running', () => container('web')?.state?.running);
        expect(status('web')).toMatchObject({ podIP: '127.20.0.2', hostIP: '127.0.0.1', phase: 'Running' });
        api.delete('pods', 'web', 'default', 20);
        await until('gone', () => status('web') === undefined);
        const writes = api.writes.filter((write) => write.endsWith('pods/web'));
        expect(writes.slice(-2)).toEqual(['PATCH(status) pods/web', 'DELETE pods/web']);
        await until('directory removed', () => isEmpty(world));
      }));

    it('restarts a crashing container with backoff', () =>
      inWorld(async ({ apply, container, until }) => {
        apply('crash', { does: 'exit', code: 7 });
        const state = await until('back-off', () => {
          const now = container('crash');
          return (now?.restartCount ?? 0) >= 2 && now?.state?.waiting;
        });
        expect(state.reason).toBe('CrashLoopBackOff');
        expect(state.message).toMatch(/^back-off 0\.\d+s restarting failed container=main pod=crash_default/);
        expect(container('crash')?.lastState?.terminated).toMatchObject({ exitCode: 7, reason: 'Error' });
      }));

    it('marks a completed pod with restartPolicy Never as Succeeded', () =>
      inWorld(async ({ apply, status, until }) => {
        apply('job', { does: 'exit', code: 0 }, { spec: { restartPolicy: 'Never' } });
        await until('succeeded', () => status('job')?.phase === 'Succeeded');
        const ready = status('job')?.conditions?.find(({ type }) => type === 'Ready');
        expect(ready).toMatchObject({ status: 'False', reason: 'PodCompleted' });
      }));

    it('kills a pod that was removed from the API', () =>
      inWorld(async ({ world, api, apply, container, until }) => {
        apply('web', { does: 'run' }, { spec: { terminationGracePeriodSeconds: 1 } });
        await until('running', () => container('web')?.state?.running);
        api.delete('pods', 'web', 'default', 0);
        await until('directory removed', () => isEmpty(world));
      }));

    it('keeps restarting containers while the API is down, and reports them afterwards', () =>
      inWorld(async ({ world, api, apply, container, until }) => {
        apply('crash', { does: 'exit', code: 1 });
        await until('started', () => container('crash')?.containerID);
        api.down = true;
        const before = container('crash')!.restartCount;
        const { uid } = api.get<Pod>('pods', 'crash', 'default')!.metadata;
        const third = `${world.directory}/volumes/${uid}/messages/main.${before + 3}`;
        await until('a third restart begins', () => world.platform.disk.exists(third));
        expect(container('crash')!.restartCount).toBe(before);
        api.up();
        // The count jumps in a single status write, which shows that the restarts happened during the outage.
        await until('reported', () => container('crash')!.restartCount !== before);
        expect(container('crash')!.restartCount).toBeGreaterThan(before + 1);
      }));

    it('waits for a missing ConfigMap, then injects its value, and serves the log', () =>
      inWorld(async ({ world, logPort, api, apply, status, container, until }) => {
        const ref = { configMapKeyRef: { name: 'settings', key: 'color' } };
        apply(
          'paint',
          { does: 'print-environment', variable: 'COLOR' },
          { container: { env: [{ name: 'COLOR', valueFrom: ref }] }, spec: { restartPolicy: 'Never' } },
        );
        const message = await until('waiting', () => container('paint')?.state?.waiting?.message);
        expect(message).toBe('configmap "settings" not found');
        expect(container('paint')?.state?.waiting?.reason).toBe('CreateContainerConfigError');
        const metadata = { name: 'settings', namespace: 'default' };
        api.put<ConfigMap>('configmaps', {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata,
          data: { color: 'blue' },
        });
        await until('succeeded', () => status('paint')?.phase === 'Succeeded');
        const get = (path: string) => getText(world, logPort, path);
        expect(await get('/containerLogs/default/paint/main')).toBe('200 blue\n');
        expect(await get('/containerLogs/default/paint/main?previous=true')).toBe('200 blue\n');
        expect(await get('/containerLogs/default/paint/nope')).toMatch(/^404 container nope/);
        expect(await get('/containerLogs/default/nope/main')).toMatch(/^404 pod "nope"/);
        expect(await get('/containerLogs/default/paint/main?tailLines=x')).toMatch(/^400 tailLines/);
        expect(await get('/pods')).toContain('"name":"paint"');
        expect(await get('/healthz')).toBe('200 ok');
      }));

    it('names the supported image when another is requested', () =>
      inWorld(async ({ apply, status, container, until }) => {
        apply('web', { does: 'run' }, { container: { image: 'nginx' } });
        const message = await until('waiting', () => container('web')?.state?.waiting?.message);
        expect(message).toContain('image "nginx" cannot be run here: use image "host"');
        expect(container('web')?.state?.waiting?.reason).toBe('ErrImagePull');
        expect(status('web')?.phase).toBe('Pending');
      }));

    it('rejects unsupported features by name', () =>
      inWorld(async ({ apply, container, until }) => {
        apply('web', { does: 'run' }, { spec: { shareProcessNamespace: true } });
        const message = await until('waiting', () => container('web')?.state?.waiting?.message);
        expect(message).toContain(
          'this node does not support shareProcessNamespace (needs runc, crun or containerd)',
        );
        const spec = { volumes: [{ name: 'data', emptyDir: {} }] };
        const volumeMounts = [{ name: 'data', mountPath: '/data' }];
        apply('data', { does: 'run' }, { spec, container: { volumeMounts } });
        const mountMessage = await until('waiting', () => container('data')?.state?.waiting?.message);
        expect(mountMessage).toContain('this node does not support mounts (at /data)');
      }));

    it('passes the token directory in a variable when the runtime cannot mount', () =>
      inWorld(async ({ world, logPort, api, apply, status, until }) => {
        const metadata = { name: 'kube-root-ca.crt', namespace: 'default' };
        api.put<ConfigMap>('configmaps', {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata,
          data: { 'ca.crt': 'trust me' },
        });
        const sources = [
          { serviceAccountToken: { expirationSeconds: 3607, path: 'token' } },
          { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
          { downwardAPI: { items: [{ path: 'namespace', fieldRef: { fieldPath: 'metadata.namespace' } }] } },
        ];
        const name = 'kube-api-access-x';
        const mountPath = '/var/run/secrets/kubernetes.io/serviceaccount';
        const spec = { volumes: [{ name, projected: { sources } }] };
        const container = { volumeMounts: [{ name, mountPath }] };
        apply('web', { does: 'print-environment', variable: 'DRYDOCK_SERVICE_ACCOUNT' }, { spec, container });
        await until('ended', () => status('web')?.containerStatuses?.[0]?.lastState?.terminated);
        const [, directory = ''] = (
          await getText(world, logPort, '/containerLogs/default/web/main?previous=true')
        ).split(/\s/);
        const files = await world.platform.disk.list(directory);
        expect(files.filter((file) => !file.startsWith('..'))).toEqual(['ca.crt', 'namespace', 'token']);
        const read = async (file: string) => decodeUtf8((await readFileIfExists(world.platform.disk, file))!);
        expect(await read(`${directory}/token`)).toBe('token-1');
        expect(await read(`${directory}/namespace`)).toBe('default');
        api.delete('pods', 'web', 'default', 1);
        await until('removed', async () => !(await world.platform.disk.exists(directory)));
      }));

    it('runs postStart and preStop hooks', () =>
      inWorld(async ({ world, api, apply, container, status, until }) => {
        const exec = (code: number) => ({
          exec: { command: world.command({ does: 'exit', code, stdout: 'no' }) },
        });
        const reported = (reason: string) =>
          api.list<CoreEvent>('events').find((event) => event.reason === reason);
        const lifecycle = { postStart: { sleep: { seconds: 0.3 } }, preStop: exec(1) };
        apply('web', { does: 'run' }, { container: { lifecycle } });
        await until('started', () => reported('Started'));
        await until('seen', () => container('web')?.containerID);
        expect(container('web')?.state).toEqual({ waiting: { reason: 'ContainerCreating' } });
        await until('running', () => container('web')?.state?.running);
        api.delete('pods', 'web', 'default', 20);
        await until('gone', () => status('web') === undefined);
        expect((await until('reported', () => reported('FailedPreStopHook'))).message).toContain(
          'exited with 1: no',
        );
        apply('bad', { does: 'run' }, { container: { lifecycle: { postStart: exec(2) } } });
        await until('restarted', () => (container('bad')?.restartCount ?? 0) > 0);
        expect(reported('FailedPostStartHook')?.message).toContain('exited with 2: no');
      }));

    it('kills a container when its grace period expires, even during its preStop hook', () =>
      inWorld(async ({ world, api, apply, container, status, until }) => {
        apply('web', { does: 'run' }, { container: { lifecycle: { preStop: { sleep: { seconds: 600 } } } } });
        await until('running', () => container('web')?.state?.running);
        api.delete('pods', 'web', 'default', 300);
        await world.platform.clock.sleep(200);
        expect(container('web')?.state?.running).toBeDefined();
        const sinceMillis = world.platform.clock.monotonicMillis();
        api.delete('pods', 'web', 'default', 1);
        await until('gone', () => status('web') === undefined);
        expect(world.platform.clock.monotonicMillis() - sinceMillis).toBeGreaterThanOrEqual(999);
      }));

    it('starts the next container only after the previous one’s postStart hook', () =>
      inWorld(async ({ world, apply, status, until }) => {
        const both = { image: 'host', command: world.command({ does: 'run' }) };
        const containers = [
          { ...both, name: 'a', lifecycle: { postStart: { sleep: { seconds: 1 } } } },
          { ...both, name: 'b' },
        ];
        apply('web', { does: 'run' }, { spec: { containers } });
        await until('b runs', () => status('web')?.containerStatuses?.[1]?.state?.running);
        expect(status('web')?.containerStatuses?.[0]?.state?.running).toBeDefined();
      }));

    if (createWorld === simWorld)
      it('gives sidecars only the remainder of the pod’s grace period', () =>
        inWorld(async ({ world, api, apply, container, status, until }) => {
          const command = world.command({ does: 'ignore-sigterm' });
          const initContainers = [{ name: 'side', image: 'host', command, restartPolicy: 'Always' } as const];
          apply('web', { does: 'ignore-sigterm' }, { spec: { initContainers } });
          await until('running', () => container('web')?.state?.running);
          api.delete('pods', 'web', 'default', 10);
          await world.platform.clock.sleep(13_000);
          expect(status('web')).toBeUndefined();
        }));

    it('keeps pods ready across a kubelet restart', () =>
      inWorld(async ({ world, api, apply, container, until, restart }) => {
        const probe = {
          exec: { command: world.command({ does: 'exit', code: 0 }) },
          initialDelaySeconds: 1,
          periodSeconds: 1,
        };
        apply('web', { does: 'run' }, { container: { readinessProbe: probe, startupProbe: probe } });
        await until('ready', () => container('web')?.ready);
        let before = 0;
        await restart(() => (before = api.writes.length));
        await until('status written again', () =>
          api.writes.slice(before).includes('PATCH(status) pods/web'),
        );
        expect(container('web')).toMatchObject({ ready: true, started: true });
      }));

    it('continues the restart count after the runtime has lost a pod', () =>
      inWorld(async ({ world, api, container, until }) => {
        const state = { terminated: { exitCode: 137 } };
        const reported = {
          name: 'main',
          image: 'host',
          imageID: '',
          containerID: 'drydock://gone',
          ready: false,
          restartCount: 4,
          state,
        };
        const pod = podOf({ container: { command: world.command({ does: 'run' }) } });
        api.put<Pod>('pods', { ...pod, status: { phase: 'Running', containerStatuses: [reported] } });
        await until('running', () => container('web')?.state?.running);
        expect(container('web')).toMatchObject({ restartCount: 5, lastState: state });
      }));

    it('preserves conditions that other components own', () =>
      inWorld(async ({ api, apply, container, status, until }) => {
        apply('web', { does: 'run' }, { spec: { readinessGates: [{ conditionType: 'gate' }] } });
        await until('running', () => container('web')?.state?.running);
        const pod = api.get<Pod>('pods', 'web', 'default')!;
        const gate = { type: 'gate', status: 'True' } as const;
        api.put<Pod>('pods', {
          ...pod,
          status: { ...pod.status, conditions: [...pod.status!.conditions!, gate] },
        });
        await until('ready', () => status('web')?.conditions?.every((each) => each.status === 'True'));
        expect(status('web')?.conditions).toContainEqual(gate);
      }));

    it('reports termination messages', () =>
      inWorld(async ({ world, api, apply, container, status, until }) => {
        const policy = { terminationMessagePolicy: 'FallbackToLogsOnError' };
        const never = { restartPolicy: 'Never' } as const;
        apply('talks', { does: 'exit', code: 7, stdout: 'out of rum' }, { container: policy, spec: never });
        await until('failed', () => status('talks')?.phase === 'Failed');
        expect(container('talks')?.state?.terminated?.message).toBe('out of rum');
        apply('writes', { does: 'run' }, { spec: { activeDeadlineSeconds: 3 } });
        await until('running', () => container('writes')?.state?.running);
        const { uid } = api.get<Pod>('pods', 'writes', 'default')!.metadata;
        const { disk } = world.platform;
        const file = await disk.open(`${world.directory}/volumes/${uid}/messages/main.0`, 'update');
        await file.write(2 ** 24, encodeUtf8('x'.repeat(5000)));
        await file.close();
        const end = await until('ended', () => container('writes')?.state?.terminated);
        expect(end.message).toBe('x'.repeat(4096));
      }));

    it('runs static pods and creates their mirror pods', () =>
      inWorld(async ({ world, logPort, api, status, container, until }) => {
        const { disk } = world.platform;
        const directory = `${world.directory}/manifests`;
        await disk.makeDirectory(directory);
        const containers = [{ name: 'main', image: 'host', command: world.command({ does: 'run' }) }];
        const manifest = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'etcd' }, spec: { containers } };
        await writeFileAtomically(disk, directory, 'etcd.yaml', encodeUtf8(JSON.stringify(manifest)));
        await writeFileAtomically(disk, directory, 'bad.yaml', encodeUtf8('kind: {'));
        await disk.makeDirectory(`${directory}/backup`);
        for (const [i, spec] of [undefined, {}, { containers: 'main' }, { containers: [null] }].entries()) {
          const odd = { ...manifest, metadata: { name: `odd-${i}` }, spec };
          await writeFileAtomically(disk, directory, `odd-${i}.yaml`, encodeUtf8(JSON.stringify(odd)));
        }
        const id = await until('running', () => {
          const mirrored = container('etcd-node-1');
          return mirrored?.state?.running && mirrored.containerID;
        });
        const mirror = api.get<Pod>('pods', 'etcd-node-1', 'default')!;
        expect(mirror.metadata.ownerReferences).toMatchObject([{ kind: 'Node', name: 'node-1' }]);
        await until('its log', async () => {
          const response = await getText(world, logPort, '/containerLogs/default/etcd-node-1/main');
          return response === '200 started\n';
        });
        api.delete('pods', 'etcd-node-1', 'default', 30);
        await until('mirror recreated', () => {
          const mirrored = api.get<Pod>('pods', 'etcd-node-1', 'default');
          return mirrored?.metadata.uid !== mirror.metadata.uid && mirrored?.status?.phase === 'Running';
        });
        expect(container('etcd-node-1')?.containerID).toBe(id);
        await disk.remove(`${directory}/etcd.yaml`);
        await until('gone', () => status('etcd-node-1') === undefined);
        await until('directory removed', () => isEmpty(world));
      }));

    it('evicts pods under memory pressure, and rejects new BestEffort pods', () =>
      inWorld(async ({ api, machine, apply, container, status, until }) => {
        apply('keeper', { does: 'run' }, { spec: { priority: 10 } });
        reportLargeContainers();
        apply('victim', { does: 'run' });
        await until('both', () => container('keeper')?.state?.running && container('victim')?.state?.running);
        const pressure = () =>
          api.get<Node>('nodes', 'node-1')?.status?.conditions?.find(({ type }) => type === 'MemoryPressure')
            ?.status;
        expect(pressure()).toBe('False');
        machine.memoryAvailableBytes = 10;
        await until('evicted', () => status('victim')?.phase === 'Failed');
        machine.memoryAvailableBytes = 1e9;
        expect(status('victim')).toMatchObject({
          reason: 'Evicted',
          message: expect.stringContaining('The node was low on resource: memory. Threshold quantity: 100Mi'),
        });
        const target = status('victim')?.conditions?.find(({ type }) => type === 'DisruptionTarget');
        expect(target).toMatchObject({ status: 'True', reason: 'TerminationByKubelet' });
        await until('reported', () => pressure() === 'True');
        apply('late', { does: 'run' });
        await until('rejected', () => status('late')?.reason === 'Evicted');
        expect(status('late')?.message).toBe('Pod was rejected: The node had condition: [MemoryPressure]. ');
        expect(container('keeper')?.state?.running).toBeDefined();
      }));

    it('waits for the grace period of a soft eviction threshold', () =>
      inWorld(async ({ world, machine, apply, container, status, until }) => {
        const { clock } = world.platform;
        reportLargeContainers();
        apply('victim', { does: 'run' });
        await until('running', () => container('victim')?.state?.running);
        const sinceMillis = clock.monotonicMillis();
        machine.memoryAvailableBytes = 200 * 1024 * 1024;
        await until('evicted', () => status('victim')?.phase === 'Failed');
        expect(clock.monotonicMillis() - sinceMillis).toBeGreaterThanOrEqual(1_000);
        expect(status('victim')?.message).toContain('Threshold quantity: 300Mi, available: 200Mi');
      }));

    if (createWorld === simWorld)
      it('prefers the grace period of a signal to the general one', () =>
        inWorld(
          async ({ world, machine, apply, container, status, until }) => {
            const { clock } = world.platform;
            reportLargeContainers();
            apply('victim', { does: 'run' });
            await until('running', () => container('victim')?.state?.running);
            const sinceMillis = clock.monotonicMillis();
            machine.memoryAvailableBytes = 200 * 1024 * 1024;
            await until('evicted', () => status('victim')?.phase === 'Failed');
            expect(clock.monotonicMillis() - sinceMillis).toBeGreaterThanOrEqual(4_000);
          },
          {
            eviction: {
              hard: {},
              soft: { 'memory.available': '300Mi' },
              softGracePeriodSeconds: 1,
              softGraceMillis: { 'memory.available': 4_000 },
            },
          },
        ));

    if (createWorld === simWorld)
      it('evicts no second pod during the first one’s grace period', () =>
        inWorld(async ({ world, machine, apply, container, status, until }) => {
          const names = ['a', 'b'];
          reportLargeContainers();
          for (const each of names) apply(each, { does: 'ignore-sigterm' });
          await until('running', () => names.every((each) => container(each)?.state?.running));
          machine.memoryAvailableBytes = 200 * 1024 * 1024;
          const isEvicted = (name: string): boolean =>
            status(name)?.conditions?.some(({ type }) => type === 'DisruptionTarget') === true;
          await until('evicted', () => names.some(isEvicted));
          await world.platform.clock.sleep(900);
          expect(names.filter(isEvicted)).toHaveLength(1);
          // The evicted pod becomes Failed only when its container has exited.
          expect(names.map((each) => status(each)?.phase)).toEqual(['Running', 'Running']);
        }));

    it('announces a stop in its Lease, unless the host shuts down', () =>
      inWorld(async ({ api, machine, until, restart }) => {
        const lease = () => api.get('leases', 'node-1', 'kube-node-lease');
        await until('a lease', lease);
        await restart(() => expect(isPlannedStop(lease())).toBe(true));
        await until('a renewal', () => !isPlannedStop(lease()));
        machine.isStopping = true;
        await restart(() => {
          expect(isPlannedStop(lease())).toBe(false);
          machine.isStopping = false;
        });
      }));

    it('terminates pods gracefully on node shutdown, and reports it', () =>
      inWorld(async ({ api, machine, apply, container, status, until, restart }) => {
        apply('web', { does: 'run' });
        await until('running', () => container('web')?.state?.running);
        machine.isStopping = true;
        await restart(() => {
          expect(status('web')).toMatchObject({ phase: 'Failed', reason: 'Terminated' });
          expect(container('web')?.state?.terminated?.exitCode).toBe(143);
          const ready = api
            .get<Node>('nodes', 'node-1')
            ?.status?.conditions?.find(({ type }) => type === 'Ready');
          expect(ready).toMatchObject({ status: 'False', message: 'node is shutting down' });
          machine.isStopping = false;
        });
      }));

    it('runs init containers in order, and sidecars alongside the main containers', () =>
      inWorld(async ({ world, apply, status, until }) => {
        const container = (name: string, program: Program) => ({
          name,
          image: 'host',
          command: world.command(program),
        });
        const initContainers = [
          container('setup', { does: 'exit', code: 0 }),
          { ...container('proxy', { does: 'run' }), restartPolicy: 'Always' },
        ];
        apply('job', { does: 'exit', code: 0 }, { spec: { initContainers, restartPolicy: 'Never' } });
        await until('succeeded', () => status('job')?.phase === 'Succeeded');
        const [setup, proxy] = status('job')!.initContainerStatuses!.map(({ state }) => state?.terminated);
        expect([setup?.exitCode, proxy?.exitCode]).toEqual([0, 143]);
      }));

    it('restarts a container according to its own restart policy and rules', () =>
      inWorld(async ({ apply, container, status, until }) => {
        const restartPolicyRules = [
          { action: 'Restart', exitCodes: { operator: 'In', values: [42] } },
        ] as const;
        const own = { container: { restartPolicy: 'Never', restartPolicyRules } };
        apply('again', { does: 'exit', code: 42 }, own);
        apply('once', { does: 'exit', code: 1 }, own);
        await until('restarted', () => (container('again')?.restartCount ?? 0) > 0);
        await until('failed', () => status('once')?.phase === 'Failed');
      }));

    it('runs exec probes for startup and readiness', () =>
      inWorld(async ({ world, logPort, apply, container, until }) => {
        const probe = (code: number) => ({
          exec: { command: world.command({ does: 'exit', code, stdout: 'no' }) },
          periodSeconds: 0.05,
          failureThreshold: 3,
        });
        apply('good', { does: 'run' }, { container: { startupProbe: probe(0), readinessProbe: probe(0) } });
        await until('ready', () => container('good')?.ready === true && container('good')?.started === true);
        expect(await getText(world, logPort, '/metrics/probes')).toMatch(
          /^prober_probe_total\{.*pod="good".*probe_type="Startup",result="successful"\} 1$/m,
        );
        apply('bad', { does: 'run' }, { container: { startupProbe: probe(1) } });
        await until('restarted', () => (container('bad')?.restartCount ?? 0) > 0);
        expect(container('bad')?.ready).toBe(false);
      }));

    it('fails a pod after activeDeadlineSeconds', () =>
      inWorld(async ({ apply, status, container, until }) => {
        // The start time is rounded down to a second, and the container must start before the deadline.
        apply('late', { does: 'run' }, { spec: { activeDeadlineSeconds: 3 } });
        await until('failed', () => status('late')?.phase === 'Failed');
        expect(status('late')?.reason).toBe('DeadlineExceeded');
        await until('killed', () => container('late')?.state?.terminated);
      }));

    it('follows the readiness probe, and restarts a container whose liveness probe fails', () =>
      inWorld(async ({ world, apply, status, container, until }) => {
        const port = nextPort++;
        const probe = { tcpSocket: { port, host: '127.0.0.1' }, periodSeconds: 0.05, failureThreshold: 2 };
        const livenessProbe = { ...probe, failureThreshold: 20 };
        apply('web', { does: 'run' }, { container: { readinessProbe: probe, livenessProbe } });
        await until('running', () => container('web')?.state?.running);
        expect(container('web')?.ready).toBe(false);
        const listener = await world.platform.network.streams.listen({ host: '127.0.0.1', port }, () => ({
          data() {},
          drained() {},
          ended() {},
          closed() {},
        }));
        await until('ready', () => container('web')?.ready);
        const ready = status('web')?.conditions?.find(({ type }) => type === 'Ready');
        expect(ready).toEqual({ type: 'Ready', status: 'True', lastTransitionTime: expect.any(String) });
        await listener.close();
        await until('unready', () => container('web')?.ready === false);
        expect(container('web')?.restartCount).toBe(0);
        await until('restarted', () => container('web')?.restartCount === 1);
      }));

    it('leaves pods running across a restart, and removes those deleted in the meantime', () =>
      inWorld(async ({ world, api, apply, status, container, until, restart }) => {
        apply('web', { does: 'run' });
        apply('gone', { does: 'run' });
        await until('both', () => container('web')?.state?.running && container('gone')?.state?.running);
        const { podIP } = status('web')!;
        const before = container('web')!;
        await restart(() => api.delete('pods', 'gone', 'default', 0));
        await until('deleted pod removed', async () => {
          const directories = await world.platform.disk.list(`${world.directory}/pods`);
          return directories.length === 1 && directories[0]!.includes('_web_');
        });
        expect(container('web')).toEqual(before);
        expect(status('web')?.podIP).toBe(podIP);
        api.delete('pods', 'web', 'default', 0);
        await until('all pods removed', () => isEmpty(world));
      }));
  });
}

kubeletSuite('os', osWorld);
kubeletSuite('sim', simWorld);
