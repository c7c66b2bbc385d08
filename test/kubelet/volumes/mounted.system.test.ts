import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import type { ConfigMap, Secret } from '../../../src/api/types/core.ts';
import type { NewObject } from '../../../src/api/types/meta.ts';
import type { Container, Pod, PodSpec } from '../../../src/api/types/pod.ts';
import { cleanerFor } from '../../../src/controllers/storage/local-path-decision.ts';
import { cgroupParentOf } from '../../../src/kubelet/container/resources.ts';
import { Kubelet } from '../../../src/kubelet/kubelet.ts';
import { fastKubeletTiming } from '../../../src/kubelet/kubelet-options.ts';
import { CriRuntime } from '../../../src/kubelet/runtime/cri/cri-runtime.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { requires } from '../../requirements.ts';
import { FakeApiClient } from '../fake-api-client.ts';
import { podOf } from '../objects.ts';
import { Containerd } from '../runtime/containerd.ts';
import { silent } from '../worlds.ts';

/** Checks the volumes and files that the kubelet provides, from inside real containers. */

const image = 'drydock.test/shell:1';

describe('what a container sees', requires('containerd'), () => {
  const api = new FakeApiClient();
  const stopped = new AbortController();
  let containerd: Containerd | undefined;
  let directory = '';
  let running: Promise<void> | undefined;

  beforeAll(async () => {
    containerd = await Containerd.start();
    await containerd.importShell(image);
    directory = await mkdtemp(join(tmpdir(), 'drydock-kubelet-'));
    const platform = createOsPlatform({ hostname: 'local', logger: silent });
    const runtime = await CriRuntime.open(platform, {
      socket: containerd.socket,
      nodeName: 'node-1',
      logDirectory: join(directory, 'logs'),
      hostIP: '127.0.0.1',
    });
    const listen = { host: '127.0.0.1', port: 0 };
    running = new Kubelet(platform, {
      nodeName: 'node-1',
      client: api,
      listen,
      advertise: listen,
      tls: 'none',
      podCidr: '127.20.0.0/24',
      dataDirectory: directory,
      capacity: { cpu: '2', memory: '1Gi', pods: '10' },
      nodeInfo: {},
      timing: fastKubeletTiming,
      serviceAddress: (clusterIP) => clusterIP,
      runtime,
    }).run(stopped.signal);
  });
  afterAll(async () => {
    stopped.abort();
    await running;
    await containerd?.stop();
    await rm(directory, { recursive: true, force: true });
  });

  /** Runs a script as a pod until it exits, and returns its termination message. */
  async function terminationMessageOf(
    name: string,
    script: string,
    container: Partial<Container>,
    spec: Partial<PodSpec>,
  ): Promise<string> {
    const main = { name: 'main', image, imagePullPolicy: 'Never', args: ['-c', script], ...container };
    const pod = podOf({
      metadata: { name },
      spec: { hostNetwork: true, restartPolicy: 'Never', containers: [main], ...spec },
    });
    const { uid: _uid, ...metadata } = pod.metadata;
    const created = api.put<Pod>('pods', { ...pod, metadata } as NewObject<Pod>);
    const statusOf = () => api.get<Pod>('pods', name, 'default')?.status;
    try {
      for (let i = 0; i < 1_500; i++) {
        const terminated = statusOf()?.containerStatuses?.[0]?.state?.terminated;
        if (terminated !== undefined) return terminated.message ?? '';
        await new Promise((resume) => setTimeout(resume, 20));
      }
      throw new Error(`${name} did not exit: ${JSON.stringify(statusOf()?.containerStatuses)}`);
    } finally {
      api.delete('pods', name, 'default', 1);
      while (statusOf() !== undefined) await new Promise((resume) => setTimeout(resume, 20));
      const hierarchy = existsSync('/sys/fs/cgroup/cgroup.controllers') ? '' : 'memory';
      const group = join('/sys/fs/cgroup', hierarchy, cgroupParentOf(created));
      for (let i = 0; i < 500 && existsSync(group); i++)
        await new Promise((resume) => setTimeout(resume, 20));
      // The cgroup of the QoS class stays, which shows that this is the right hierarchy.
      expect([group, dirname(group)].map((path) => existsSync(path))).toEqual([false, true]);
    }
  }

  it('its volumes, subPaths and hosts file, which it reports in its termination message', async () => {
    const put = <T extends ConfigMap | Secret>(kind: T['kind'], name: string, data: T['data']) =>
      api.put<T>(`${kind.toLowerCase()}s`, {
        apiVersion: 'v1',
        kind,
        metadata: { name, namespace: 'default' },
        data,
      } as unknown as NewObject<T>);
    put<ConfigMap>('ConfigMap', 'settings', { color: 'blue', size: 'L' });
    put<Secret>('Secret', 'key', { key: 'aGlkZGVu' });
    const host = join(directory, 'on-the-host');
    await mkdir(host);
    const volumes = [
      { name: 'settings', configMap: { name: 'settings' } },
      { name: 'key', secret: { secretName: 'key', defaultMode: 0o400 } },
      { name: 'scratch', emptyDir: {} },
      { name: 'host', hostPath: { path: host, type: 'Directory' } },
    ];
    const volumeMounts = [
      { name: 'settings', mountPath: '/settings' },
      { name: 'settings', mountPath: '/etc/size', subPath: 'size' },
      { name: 'key', mountPath: '/key' },
      { name: 'scratch', mountPath: '/scratch' },
      { name: 'scratch', mountPath: '/one-file', subPath: 'f' },
      { name: 'host', mountPath: '/host', readOnly: true },
    ];
    const scratch = [{ name: 'scratch', mountPath: '/scratch' }];
    const setup = {
      name: 'setup',
      image,
      imagePullPolicy: 'Never',
      args: ['-c', 'echo from init > /scratch/f'],
      volumeMounts: scratch,
    };
    const script = `exec >/dev/termination-log 2>&1
      id -u; id -g; cat /settings/color /etc/size; echo; cat /key/key; echo; cat /scratch/f /one-file
      touch /host/f && echo written; touch /scratch/g && echo mine; grep -c '1.2.3.4.*ship' /etc/hosts`;
    const message = await terminationMessageOf(
      'web',
      script,
      { volumeMounts },
      {
        volumes,
        initContainers: [setup],
        securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 2000 },
        hostAliases: [{ ip: '1.2.3.4', hostnames: ['ship'] }],
      },
    );
    expect(message.split('\n')).toEqual([
      '1000',
      '1000',
      'blueL',
      'hidden',
      'from init',
      'from init',
      expect.stringContaining('Read-only file system'),
      'mine',
      '1',
      '',
    ]);
  });

  it('no container for the cleaner of a volume, whose work the kubelet does', async () => {
    const [path, other] = [join(directory, 'claims/pvc-1'), join(directory, 'claims/pvc-2')];
    for (const each of [path, other]) await mkdir(`${each}/data`, { recursive: true });
    const volume = { kind: 'PersistentVolume', metadata: { name: 'pvc-1' }, spec: { hostPath: { path } } };
    api.put<Pod>('pods', cleanerFor(volume, 'remove', { metadata: { name: 'node-1' } }));
    const phase = () => api.get<Pod>('pods', 'remove', 'kube-system')?.status?.phase;
    await vi.waitFor(() => expect(phase()).toBe('Succeeded'), 50_000);
    expect([existsSync(path), existsSync(other)]).toEqual([false, true]);
  });

  it('a file that its preStop hook writes', async () => {
    const path = join(directory, 'shared');
    await mkdir(path);
    const preStop = { exec: { command: ['sh', '-c', 'echo bye > /shared/f'] } };
    const message = await terminationMessageOf(
      'hooked',
      "trap 'cat /shared/f > /dev/termination-log; exit 0' TERM; sleep 60 & wait",
      { lifecycle: { preStop }, volumeMounts: [{ name: 'shared', mountPath: '/shared' }] },
      { volumes: [{ name: 'shared', hostPath: { path } }], activeDeadlineSeconds: 2 },
    );
    expect(message).toBe('bye\n');
    expect(await readFile(join(path, 'f'), 'utf8')).toBe('bye\n');
  });
});
