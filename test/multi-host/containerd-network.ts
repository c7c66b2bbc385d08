import { join } from 'node:path';
import { expect } from 'vitest';

import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import { isNodeReady } from '../../src/api/nodes/node-state.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { nodes } from '../../src/client/resources.ts';
import { eventually } from '../e2e/live-cluster.ts';
import type { Containerd } from '../kubelet/runtime/containerd.ts';
import type { TestCluster } from './test-cluster.ts';

/** Runs `drydock cni` for the containerd on `host`, and waits until its node accepts pods. */
export async function setUpContainerdNetwork(
  { cluster, client }: { cluster: TestCluster; client: ApiClient },
  host: TestHost,
  containerd: Containerd,
): Promise<void> {
  const readNode = () => client.resource(nodes).get(host.name);
  const directory = join(containerd.directory, 'cni');
  const flags = [
    '--pod-cidr',
    (await readNode()).spec.podCIDR!,
    '--bin-dir',
    directory,
    '--conf-dir',
    directory,
  ];
  expect(await cluster.run(host, 'cni', ...flags)).toMatchObject({ code: 0 });
  await eventually(`${host.name} is ready`, 60_000, async () => {
    const node = await readNode();
    return isNodeReady(node) && (node.spec.taints ?? []).every(({ key }) => !key.endsWith('/not-ready'));
  });
}
