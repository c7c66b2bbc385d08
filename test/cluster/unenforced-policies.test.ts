import { expect, it } from 'vitest';

import { UnenforcedPolicies } from '../../src/cluster/agent/unenforced-policies.ts';
import { LastingErrors } from '../../src/platform/lasting-errors.ts';
import { FakeApiClient } from '../kubelet/fake-api-client.ts';
import { podOf } from '../kubelet/objects.ts';
import { simWorld } from '../kubelet/worlds.ts';

const policyOf = (name, spec = {}, namespace = 'default') => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { namespace, name },
  spec: { podSelector: {}, ...spec },
});

/** Runs `work` beside a node on which each of the pods `names` has a running container of the same name. */
async function withNode(policies, names, work) {
  const world = await simWorld();
  await world.run(async () => {
    const { clock } = world.platform;
    const [client, lastingErrors, stop] = [
      new FakeApiClient(),
      new LastingErrors(clock),
      new AbortController(),
    ];
    for (const policy of policies) client.put('networkpolicies', policy);
    const label = (name, app) =>
      client.put(
        'pods',
        podOf({ metadata: { name, uid: name, labels: { app } }, spec: { nodeName: 'one' } }),
      );
    for (const name of names) label(name, name);
    const running = new Set(names);
    const runtime = {
      listPodSandbox: async () => names.map((name) => ({ id: name, config: { namespace: 'default', name } })),
      listContainers: async (id) => [{ id, state: running.has(id) ? 'Running' : 'Exited' }],
      stopContainer: async (id) => void running.delete(id),
    };
    const guard = new UnenforcedPolicies({ ...world.platform, lastingErrors }, client, 'one');
    const done = guard.run(runtime, stop.signal);
    const observe = () => clock.sleep(1000).then(() => [[...running], lastingErrors.list().length]);
    await work({ guard, client, label, observe });
    stop.abort();
    await done;
  });
}

const allowIngress = policyOf('open', { ingress: [{}] });

it.each([
  [undefined, [], {}],
  ['deny', [policyOf('deny')], {}],
  ['out', [policyOf('out', { policyTypes: ['Egress'] }), allowIngress], {}],
  ['port', [policyOf('port', { ingress: [{ ports: [{ port: 80 }] }] })], {}],
  [undefined, [policyOf('deny'), allowIngress], {}],
  [undefined, [policyOf('deny', {}, 'other')], {}],
  [undefined, [policyOf('deny', { podSelector: { matchLabels: { app: 'other' } } })], {}],
  [undefined, [policyOf('deny')], { hostNetwork: true }],
])('holds a pod back for the policy %s of %j', (name, policies, spec) =>
  withNode(policies, [], async ({ guard }) => {
    expect(await guard.enforce(podOf({ spec }))).toEqual(
      name && expect.stringContaining(`NetworkPolicy ${name},`),
    );
  }),
);

it('stops a container that becomes restricted, and reports one that was so before the start', () => {
  const selecting = (app) => policyOf(app, { podSelector: { matchLabels: { app } } });
  return withNode([selecting('old')], ['old', 'web', 'free'], async ({ client, label, observe }) => {
    expect(await observe()).toEqual([['old', 'web', 'free'], 1]);
    client.put('networkpolicies', selecting('web'));
    expect(await observe()).toEqual([['old', 'free'], 1]);
    label('free', 'web');
    expect(await observe()).toEqual([['old'], 1]);
    expect(client.list('events').map(({ involvedObject }) => involvedObject.name)).toEqual([
      'old',
      'web',
      'free',
    ]);
    client.delete('networkpolicies', 'old', 'default', 0);
    expect(await observe()).toEqual([['old'], 0]);
  });
});

it('starts no container before it knows the policies', async () => {
  const world = await simWorld();
  const guard = new UnenforcedPolicies(world.platform, new FakeApiClient(), 'one');
  expect(await world.run(() => guard.enforce(podOf({})))).toContain('not yet read');
});
