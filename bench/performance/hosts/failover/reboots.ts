/** The part `reboots` of the case `failover`: systemd shuts each host down in turn, and starts drydock at its boot. */

import { spreadDeployment, webPort, webProgram } from '../../../../sim/test-hosts/service-calls.ts';
import type { TestHost } from '../../../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../../../sim/test-hosts/test-hosts.ts';
import { isPodReady } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { assert } from '../../../../src/base/assert.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { daemonSets, pods } from '../../../../src/client/resources.ts';
import type { BenchOptions } from '../bench-case.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import { create } from '../large-cluster/workloads.ts';
import type { Sample } from './faults.ts';
import { ServingCluster, type Clients } from './serving-cluster.ts';

const namespace = 'default';

/** These pods listen only after two seconds, so that traffic that arrives too early fails. */
const webPod = {
  containers: [
    {
      name: 'main',
      image: 'host',
      command: ['perl', '-MIO::Socket::INET', '-e', `$SIG{TERM} = sub { exit }; sleep 2; ${webProgram}`],
      readinessProbe: { tcpSocket: { port: webPort }, periodSeconds: 1 },
      lifecycle: { preStop: { sleep: { seconds: 5 } } },
    },
  ],
  // A replacement waits for the rebooted host.
  affinity: {
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [
        { labelSelector: { matchLabels: { app: 'web' } }, topologyKey: 'kubernetes.io/hostname' },
      ],
    },
  },
};

export async function measureReboots(options: BenchOptions): Promise<readonly Sample[]> {
  const hosts = await TestHosts.create(4, { init: 'systemd' });
  const cluster = new ServingCluster(hosts, options);
  const samples: Sample[] = [];
  try {
    await createDaemonSet(await cluster.start({ usesSystemd: true, webPod }));
    for (const host of cluster.servers) {
      samples.push(await cluster.withClients(host, (clients) => reboot(host, clients)));
      console.error(host.name, samples.at(-1));
    }
  } finally {
    await hosts.close();
  }
  return samples;
}

/** Its pods tolerate every taint and stop before those of the Service, so they are replaced during a shutdown. */
async function createDaemonSet(api: ApiClient): Promise<void> {
  const { selector, template } = spreadDeployment('daemon', ['sleep', '3600']);
  const spec = { ...template.spec, tolerations: [{ operator: 'Exists' }] };
  await create(api, daemonSets, {
    metadata: { name: 'daemon', namespace },
    spec: { selector, template: { ...template, spec } },
  });
}

async function reboot(host: TestHost, clients: Clients): Promise<Sample> {
  const { api, inPods, ofLoadBalancer, ofVirtualIp } = clients;
  const listPods = async (): Promise<readonly Pod[]> =>
    (await api.resource(pods).list({ namespace, fieldSelector: `spec.nodeName=${host.name}` })).items;
  const waitForPods = () =>
    waitUntil("the host's pods are ready", async () => (await listPods()).filter(isPodReady).length === 2);
  await waitForPods();
  const known = new Set((await listPods()).map(({ metadata }) => metadata.uid));

  const startedAt = Date.now();
  // A test host has no reboot.target. This is the part of it that stops the services.
  const shutdown = host.start('sh', ['-ec', 'systemctl start shutdown.target; sync -f /var/lib']);
  const arrived = new Map<string, Pod>();
  await waitUntil('the host has shut down', async () => {
    const { hasEnded } = shutdown;
    for (const pod of await listPods()) if (!known.has(pod.metadata.uid)) arrived.set(pod.metadata.uid, pod);
    return hasEnded;
  });
  assert((await shutdown.exited) === 0, () => `failed to shut ${host.name} down: ${shutdown.output}`);
  const seconds = (Date.now() - startedAt) / 1000;
  await host.crash({ silently: true });
  await clients.settle();
  await host.boot();
  await waitForPods();
  await clients.settle();

  const calls = inPods.flatMap((caller) => caller.calls).filter(({ endedAt }) => endedAt > startedAt);
  const statuses = [...arrived.values()].map(({ status }) => status);
  const started = statuses.filter((status) => status?.containerStatuses?.[0]?.containerID !== undefined);
  return {
    'reboot: shutdown, s': seconds,
    'reboot: calls from pods': calls.length,
    'reboot: failed calls from pods': calls.filter(({ isOk }) => !isOk).length,
    'reboot: failed calls to a load balancer': ofLoadBalancer.failuresSince(startedAt).length,
    'reboot: failed calls to the virtual IP': ofVirtualIp.failuresSince(startedAt).length,
    'reboot: pods started during the shutdown': started.length,
    'reboot: pods rejected': statuses.filter((status) => status?.reason === 'NodeShutdown').length,
  };
}
