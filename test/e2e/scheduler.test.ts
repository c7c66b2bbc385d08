import { spawn, type ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';

import { CoreV1Api, KubeConfig } from '@kubernetes/client-node';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { ApiServerProcess } from './apiserver-process.ts';
import { drydock, eventually, runCommand } from './live-cluster.ts';

const namespace = 'default';

/** Runs a scheduler and an API server as processes, and replays the scheduler's recording. */
describe('drydock scheduler', () => {
  let server: ApiServerProcess;
  let scheduler: ChildProcess;
  let api: CoreV1Api;

  beforeAll(async () => {
    server = await ApiServerProcess.start({
      flags: ['--disable-admission-plugins=ServiceAccount,TaintNodesByCondition'],
    });
    writeFileSync(server.path('kubeconfig'), server.kubeconfig());
    const config = new KubeConfig();
    config.loadFromString(server.kubeconfig());
    api = config.makeApiClient(CoreV1Api);
    for (const [i, cpu] of ['4', '8', '16'].entries()) {
      const status = { allocatable: { cpu, memory: '32Gi', pods: '20' } };
      await api.createNode({ body: { metadata: { name: `n${i}` }, status } });
    }
    const flags = ['--kubeconfig', server.path('kubeconfig'), '--secure-port=0', '--leader-elect=false'];
    scheduler = spawn(
      process.execPath,
      [drydock, 'scheduler', ...flags, '--recording', server.path('recording')],
      {
        stdio: 'ignore',
      },
    );
  });

  afterAll(async () => {
    scheduler.kill('SIGKILL');
    await server.close();
  });

  const replay = async (...more: string[]): Promise<Record<string, unknown>> => {
    const { stdout } = await runCommand(
      process.execPath,
      [drydock, 'bench', 'replay-recording', server.path('recording'), '--json', ...more],
      server.directory,
    );
    return JSON.parse(stdout) as Record<string, unknown>;
  };

  it('makes the same decisions when its recording is replayed', async () => {
    for (let i = 0; i < 30; i++) {
      const requests = { cpu: `${1 + (i % 3)}`, memory: '1Gi' };
      const spec = { containers: [{ name: 'main', image: 'x', resources: { requests } }] };
      await api.createNamespacedPod({ namespace, body: { metadata: { name: `p${i}` }, spec } });
      if (i % 5 === 4) await api.deleteNamespacedPod({ namespace, name: `p${i - 2}`, gracePeriodSeconds: 0 });
    }
    await eventually('every pod is bound or unschedulable', 20_000, async () => {
      const { items } = await api.listNamespacedPod({ namespace });
      return items.every(
        ({ spec, status }) => spec?.nodeName !== undefined || (status?.conditions ?? []).length > 0,
      );
    });
    const ended = new Promise((resolve) => scheduler.once('exit', resolve));
    scheduler.kill('SIGTERM');
    await ended;
    const same = await replay();
    expect(same).toMatchObject({ otherwise: 0, hashNow: same['hash'] });
    expect(same['decisions']).toBeGreaterThan(20);
    expect((await replay('--policy', 'most-allocated'))['otherwise']).toBeGreaterThan(0);
  });
});
