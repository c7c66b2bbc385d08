import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { CoreV1Api, CustomObjectsApi, KubeConfig, KubernetesObjectApi } from '@kubernetes/client-node';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { startControlPlane, type ControlPlane } from '../../sim/envtest/testing/api.ts';
import { packageDirectory } from '../../src/host/program.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-testing-test-'));
afterAll(() => rmSync(directory, { recursive: true }));

function clientOf(kubeconfig: string, api) {
  const config = new KubeConfig();
  config.loadFromFile(kubeconfig);
  return config.makeApiClient(api);
}

const eventually = (read) => expect.poll(read, { timeout: 30_000, interval: 50 });

const definition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Widget', plural: 'widgets' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
  },
};
const widget = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'w', namespace: 'shop' } };
const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'bot', namespace: 'shop' } };

describe('drydock/testing', () => {
  let full: ControlPlane;
  let bare: ControlPlane;

  beforeAll(async () => {
    const file = join(directory, 'crd.json');
    writeFileSync(file, JSON.stringify(definition));
    [full, bare] = await Promise.all([
      startControlPlane({ nodes: 2, manifests: [widget, account, pathToFileURL(file)] }),
      startControlPlane(),
    ]);
  });
  afterAll(() => Promise.all([full?.stop(), bare?.stop()]));

  it('has nodes only if they are requested', async () => {
    const namesOf = async ({ kubeconfig }) =>
      (await clientOf(kubeconfig, CoreV1Api).listNode()).items.map(({ metadata }) => metadata.name);
    expect(await namesOf(full)).toEqual(['agent-1', 'agent-2']);
    expect(await namesOf(bare)).toEqual([]);
  });

  it('runs pods, binds claims, and collects them with their custom owner', async () => {
    const [objects, core] = [KubernetesObjectApi, CoreV1Api].map((api) => clientOf(full.kubeconfig, api));
    const owner = await objects.read(widget);
    const labels = { app: 'db' };
    const set = {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: {
        name: 'db',
        namespace: 'shop',
        ownerReferences: [
          { apiVersion: widget.apiVersion, kind: 'Widget', name: 'w', uid: owner.metadata.uid },
        ],
      },
      spec: {
        replicas: 2,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [{ name: 'db', image: 'postgres' }] } },
        persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' },
        volumeClaimTemplates: [
          {
            metadata: { name: 'data' },
            spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
          },
        ],
      },
    };
    await objects.create(set);
    await eventually(async () => (await objects.read(set)).status.readyReplicas).toBe(2);
    const claims = await core.listNamespacedPersistentVolumeClaim({ namespace: 'shop' });
    expect(claims.items.map(({ status }) => status.phase)).toEqual(['Bound', 'Bound']);
    await expect(core.readNamespacedPodLog({ namespace: 'shop', name: 'db-0' })).rejects.toThrow(
      'fake nodes run no kubelet',
    );
    await objects.delete(widget);
    await eventually(async () => (await core.listPersistentVolume()).items.length).toBe(0);
    expect((await core.listNamespacedPod({ namespace: 'shop' })).items).toEqual([]);
  });

  it('does not serve resource metrics', async () => {
    const metrics = { group: 'metrics.k8s.io', version: 'v1beta1', plural: 'nodes' };
    await expect(
      clientOf(full.kubeconfig, CustomObjectsApi).listClusterCustomObject(metrics),
    ).rejects.toMatchObject({ code: 404 });
  });

  it('applies RBAC to other subjects', async () => {
    const listAs = async (subject) => clientOf(await full.kubeconfigFor(subject), CoreV1Api).listNode();
    await expect(listAs({ serviceAccount: 'shop/bot' })).rejects.toThrow('system:serviceaccount:shop:bot');
    await expect(listAs({ user: 'ann' })).rejects.toMatchObject({ code: 403 });
    expect((await listAs({ user: 'ann', groups: ['system:masters'] })).items).toHaveLength(2);
    await expect(listAs({ serviceAccount: 'shop/none' })).rejects.toThrow('"none" not found');
    await expect(listAs({ serviceAccount: 'bot' })).rejects.toThrow('invalid subject');
  });

  it('removes its files and closes its port when it stops', async () => {
    const core = clientOf(bare.kubeconfig, CoreV1Api);
    await Promise.all([bare.stop(), bare.stop()]);
    expect(existsSync(dirname(bare.kubeconfig))).toBe(false);
    await expect(core.listNode()).rejects.toThrow();
    await expect(bare.kubeconfigFor({ user: 'ann' })).rejects.toThrow('has been stopped');
  });

  it('rejects an invalid option or manifest', async () => {
    await expect(startControlPlane({ node: 1 } as object)).rejects.toThrow('unknown option "node"');
    await expect(startControlPlane({ manifests: [widget] })).rejects.toThrow(/^manifests\[0\]: .*Widget/);
  });

  it('leaves nothing behind if the test is killed', async () => {
    const temporary = mkdtempSync(join(directory, 'tmp-'));
    const entry = pathToFileURL(join(packageDirectory, 'dist/program/cli/testing-api.js'));
    const script = `await (await import('${entry}')).startControlPlane(); process.kill(process.pid, 'SIGKILL');`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
      env: { ...process.env, TMPDIR: temporary },
    });
    child.stderr.resume();
    // The control plane shares the pipe of standard error, so it has exited when that closes.
    expect(await once(child, 'close')).toEqual([null, 'SIGKILL']);
    expect(readdirSync(temporary)).toEqual([]);
  });
});
