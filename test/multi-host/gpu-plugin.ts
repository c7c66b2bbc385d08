/** A device plugin whose two GPUs are /dev/zero and /dev/full. It passes them to containers through CDI. */

import { randomUUID } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { serveDevicePlugin } from '../../sim/swarm/component/kubelet/device-plugin.ts';

const kind = 'drydock.test/gpu';
const platform = createOsPlatform({ hostname: 'gpus' });
const options = {
  directory: '/var/lib/kubelet/device-plugins',
  resourceName: 'nvidia.com/gpu',
  devices: { zero: 'Healthy', full: 'Healthy' },
  handlers: {
    Allocate: ({ containers }) => ({
      containers: containers.map(({ ids }) => ({
        envs: [{ key: 'ALLOCATION', value: randomUUID() }],
        cdiDevices: ids.map((id) => ({ name: `${kind}=${id}` })),
      })),
    }),
  },
};
const devices = Object.keys(options.devices).map((name) => ({
  name,
  containerEdits: {
    env: [`NODE=${process.env['NODE']}`],
    deviceNodes: [{ path: '/dev/gpu', hostPath: `/dev/${name}` }],
  },
}));

export async function runGpuPlugin(): Promise<never> {
  writeFileSync('/cdi/gpu.json', JSON.stringify({ cdiVersion: '0.5.0', kind, devices }));
  for (;;) {
    const plugin = await serveDevicePlugin(platform, options);
    await plugin.register().catch(() => plugin.stop());
    // A kubelet that starts removes the socket, and so does `stop`.
    do await sleep(500);
    while (existsSync(plugin.socket));
    await plugin.stop();
  }
}
