import { execFileSync } from 'node:child_process';

import { expect, vi } from 'vitest';

import type { Pod } from '../../../src/api/types/pod.ts';
import { openImages } from '../../../src/host/images/open-images.ts';
import { openNodeRuntime } from '../../../src/host/runtime/node-runtime.ts';
import { Kubelet } from '../../../src/kubelet/kubelet.ts';
import { fastKubeletTiming } from '../../../src/kubelet/kubelet-options.ts';
import { FakeApiClient } from '../fake-api-client.ts';
import { imageLayout, writeLayout } from '../runtime/image-archive.ts';
import { removeDirectory, shellLayer } from '../runtime/image-runtimes.ts';
import { logOf } from '../runtime/runtime.compliance.ts';
import { osWorld } from '../worlds.ts';

export const image = 'box:1';
const waiting = { timeout: 150_000, interval: 100 };

/** Starts a kubelet with a fake API server, a busybox image and the runtime that an agent chooses by default. */
export async function startRealNode() {
  const { platform, directory } = await osWorld();
  const applets = execFileSync('/bin/busybox', ['--list'], { encoding: 'utf8' }).trim().split('\n');
  const layer = shellLayer(...applets.filter((name) => !['busybox', 'sh', 'sleep'].includes(name)));
  writeLayout(`${directory}/layout`, imageLayout(image, [layer], { Env: ['PATH=/bin'] }));
  await (await openImages(platform, directory)).importLayout(`${directory}/layout`);
  const podCidr = '127.23.0.0/24';
  const { runtime } = await openNodeRuntime(platform, { directory, podCidr, choice: 'embedded' });
  const api = new FakeApiClient();
  const stop = new AbortController();
  const listen = { host: '127.0.0.1', port: 0 };
  const running = new Kubelet(platform, {
    nodeName: 'node-1',
    client: api,
    listen,
    advertise: listen,
    tls: 'none',
    podCidr,
    dataDirectory: directory,
    rootDirectory: `${directory}/kubelet`,
    capacity: { cpu: '2', memory: '1Gi', pods: '10' },
    nodeInfo: { operatingSystem: 'linux' },
    clusterDns: { servers: ['127.23.1.10'], domain: 'cluster.local' },
    allowedUnsafeSysctls: ['kernel.msg*'],
    timing: fastKubeletTiming,
    serviceAddress: (clusterIP) => clusterIP,
    runtime,
  }).run(stop.signal);
  return {
    api,
    directory,
    runtime,
    /** Runs a pod until it has succeeded. Returns its status, and the last log of each container by name. */
    async run(name: string, spec: object) {
      const { metadata } = api.put<Pod>('pods', {
        apiVersion: 'v1',
        kind: 'Pod',
        // The UID names cgroups, which all test processes share.
        metadata: { name, namespace: 'default', uid: `${name}-${process.pid}`, labels: { app: 'demo' } },
        spec: { nodeName: 'node-1', restartPolicy: 'Never', ...spec },
      });
      const status = () => api.get<Pod>('pods', name, 'default')?.status;
      const expectPhase = (phase: RegExp) => expect(status()?.phase, JSON.stringify(status())).toMatch(phase);
      await vi.waitFor(() => expectPhase(/Succeeded|Failed/), waiting);
      expectPhase(/Succeeded/);
      const sandbox = (await runtime.listPodSandbox()).find(({ config }) => config.uid === metadata.uid)!;
      const logs: Record<string, string> = {};
      for (const each of await runtime.listContainers(sandbox.id))
        logs[each.name] = await logOf(runtime, each.id, { follow: true, timestamps: false });
      return { status: status()!, logs };
    },
    async close() {
      try {
        for (const { metadata } of api.list('pods')) api.delete('pods', metadata.name, 'default', 1);
        await vi.waitUntil(async () => (await runtime.listPodSandbox()).length === 0, waiting);
      } finally {
        stop.abort();
        await running;
        await removeDirectory(directory);
      }
    },
  };
}
