import { expect } from 'vitest';

import { apiPort } from '../../sim/test-hosts/hosted-cluster.ts';
import { Caller, createWebService, servingWebPods, webPort } from '../../sim/test-hosts/service-calls.ts';
import { isNodeReady, isNodeSuspect } from '../../src/api/nodes/node-state.ts';
import { isPodReady } from '../../src/api/pods/state.ts';
import { configMaps, nodes, pods, services } from '../../src/client/resources.ts';
import { eventually } from './remote-operator.ts';

/** Holds connections through the Service kubernetes, and prints why each one ends. */
const watcherProgram = `for (let i = 0; i < 30; i++) {
  const socket = tls.connect(443, process.argv[1], { rejectUnauthorized: false }, () => console.log('open'));
  socket.on('error', ({ code }) => console.log(code)).resume();
  setInterval(() => socket.write('GET /livez HTTP/1.1\\r\\nHost: kubernetes\\r\\n\\r\\n'), 2000);
}`;

/** Restarts one of three servers with agents and default settings, and then cuts its power, while clients call a Service. */
export async function expectCallsSurvive({ cluster, servers: [h1, h2], outside, processes, start }) {
  const client = cluster.clientAt([{ host: '127.0.0.1', port: await h1.forwardPort(apiPort) }], 20_000);
  await eventually(async () => {
    const { items } = await client.resource(nodes).list();
    expect(items.filter((node) => isNodeReady(node) && !node.spec.taints?.length)).toHaveLength(3);
  });
  const clusterIp = await createWebService(client);
  const allServe = () =>
    eventually(async () => {
      const found = await servingWebPods(client);
      expect(found.size).toBe(3);
      return found;
    });
  const web = await allServe();
  const callers = [
    new Caller(h1, clusterIp, webPort, web.get('h1')),
    new Caller(outside, h1.address, webPort),
    new Caller(h2, clusterIp, webPort, web.get('h2')),
    new Caller(outside, h2.address, webPort),
  ];
  const settle = (some, now = Date.now()) =>
    eventually(() => expect(some.map((each) => each.isSteadySince(now))).not.toContain(false));
  await settle(callers);

  const stoppedAt = Date.now();
  await processes.get(h2).stop();
  // This takes longer than the silence after which a node is suspect.
  await settle(callers);
  await start(h2);
  await processes.get(h2).waitForOutput('kubelet started', 90_000);
  await settle(callers);
  expect(callers.flatMap((each) => each.failuresSince(stoppedAt))).toEqual([]);

  const { spec: api } = await client.resource(services).get('kubernetes', 'default');
  const inPod = `--net=/run/netns/drydock0-${web.get('h1').metadata.uid}`;
  const operator = h1.start('nsenter', [inPod, process.execPath, '-e', watcherProgram, api.clusterIP]);
  await eventually(() => expect(operator.output.match(/open/g)).toHaveLength(30));

  await h2.crash({ silently: true });
  await eventually(() => expect(operator.output).toMatch(/ECONN(ABORTED|RESET)/));
  expect(operator.output.match(/ECONN/g).length).toBeLessThan(30);
  await operator.stop();
  await settle(callers.slice(0, 2));
  expect(await client.resource(nodes).get('h2')).toSatisfy(
    (node) => isNodeSuspect(node) && isNodeReady(node),
  );
  expect(await client.resource(pods).get(web.get('h2').metadata.name, 'default')).toSatisfy(isPodReady);
  expect((await cluster.run(h1, 'status')).stdout).toContain('the loss of one more would stop the API');
  await Promise.all(callers.map(({ process }) => process.stop()));
  const listWeb = async () => (await client.resource(pods).list({ labelSelector: 'app=web' })).items;
  await eventually(async () =>
    expect((await listWeb()).filter((pod) => isPodReady(pod) && pod.spec.nodeName !== 'h2')).toHaveLength(3),
  );
  expect((await listWeb()).filter(({ metadata }) => !metadata.deletionTimestamp)).toHaveLength(4);

  await h2.boot();
  await start(h2);
  await allServe();
  const uidsOf = (some) => some.map(({ metadata }) => metadata.uid).toSorted();
  await eventually(async () => expect(uidsOf(await listWeb())).toEqual(uidsOf([...web.values()])));

  const settings = {
    metadata: { name: 'drydock-failover' },
    data: { 'eviction-delay': '30', 'grace-period': '5s' },
  };
  await client.resource(configMaps).create(settings, 'kube-system');
  expect((await cluster.run(h1, 'status')).stdout).toMatch(
    /Eviction delay: 300 s; grace period: 20 s; extra pods: on.*ignoring eviction-delay.*raising grace-period/s,
  );
}
