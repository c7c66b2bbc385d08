/**
 * Compares the verdicts of `bench plan --drain` with `kubectl drain` on Kubernetes' own control plane. Both
 * must name the same blocking pods of generated clusters. The test acts as the kubelets.
 *
 * `npm run test:system -- kubernetes/drain` runs it, together with the scripts of plans.
 */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, it } from 'vitest';

import { runPlan } from '../../../bench/scheduling/api.ts';
import { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { requires } from '../../requirements.ts';
import { seedsUpTo, shareOf } from '../../thorough.ts';
import { startComponent } from '../programs.ts';
import { FakeCluster } from './fake-cluster.ts';
import { generateCluster } from './generated-cluster.ts';

const controllers = '--controllers=deployment,replicaset,statefulset,job,disruption';

/** kubectl evicts the pods of a node at once, so chance decides which of an application's replicas there is left. */
const placeOf = (pod: string, node: string): string => `${pod.split('-')[0]} on ${node}`;

describe('a plan and kubectl drain', requires('kubernetes', 'kubectl', 'etcd'), () => {
  let server: ApiServerProcess;
  let components = [];
  beforeAll(async () => {
    const flags = ['--disable-admission-plugins=ServiceAccount,TaintNodesByCondition'];
    server = await ApiServerProcess.start({ flavour: 'kubernetes', store: 'etcd', flags });
    components = [
      startComponent('kubernetes', 'controller-manager', server, [controllers], () => {}),
      startComponent('kubernetes', 'scheduler', server, [], () => {}),
    ];
  }, 120_000);
  afterAll(async () => {
    for (const child of components) child.kill('SIGKILL');
    await server?.close();
  }, 120_000);

  it.concurrent.for(shareOf(seedsUpTo(40), 20))(
    'agree on cluster %i',
    { timeout: 900_000 },
    async (seed, { expect }) => {
      const generated = generateCluster(seed);
      const cluster = new FakeCluster(server, generated);
      await cluster.start();
      const dump = server.path(`${seed}.json`);
      writeFileSync(dump, await cluster.dump());
      const stuck = await cluster.drain();
      await cluster.stop();

      const { rows } = await runPlan({ dump, drains: [generated.drained.join()] });
      const { blocked } = rows[1];
      const onFirstNode = blocked.filter(({ node }) => node === blocked[0].node);
      // kubectl evicts nothing from a node that has a pod without a controller, so it meets no other obstacle there.
      const unowned = onFirstNode.filter(({ pod }) => pod.endsWith('/task'));
      const planned = (unowned.length > 0 ? unowned : onFirstNode).map(({ pod, node }) =>
        placeOf(pod.split('/')[1], node),
      );
      expect(planned.toSorted()).toEqual(
        stuck.map(({ metadata, spec }) => placeOf(metadata.name, spec.nodeName)).toSorted(),
      );
    },
  );
});
