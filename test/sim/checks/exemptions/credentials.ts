import { onTestFinished, vi } from 'vitest';

import { Serving } from '../../../../sim/swarm/component/stand-ins/remote-calls.ts';
import { WebhookTokens } from '../../../../src/apiserver/authentication/tokens/webhook-tokens.ts';
import { configMaps } from '../../../../src/client/resources.ts';
import { StoredRevocations } from '../../../../src/cluster/revocation/stored-revocations.ts';
import { noSpaceError } from '../../../../src/etcd/errors.ts';
import type { CasesOfExemptions } from './cases.ts';
import { create, runComponent } from './tampered-component.ts';

function replaceMethod({ prototype }, name: string, replacementOf): void {
  const replacement = replacementOf(prototype[name]);
  const spy = vi.spyOn(prototype, name).mockImplementation(replacement);
  onTestFinished(() => spy.mockRestore());
}

const fault = (at: string, effect: string, filter: object) => ({
  at,
  fault: { effect, for: '1s', ...filter },
});

const runWebhooks = (timeline: object[], tamper?) =>
  runComponent('api-webhooks', { settings: { mode: 'batch', batchMax: 1 }, timeline }, tamper);
/** Uses the valid token, which is 1, or with `age` 1 the invalid token 0. */
const useToken = (at: string, age = 0) => ({ at, use: ['tokens', age] });
const rejectTokens = () =>
  replaceMethod(
    WebhookTokens,
    'authenticate',
    (authenticate) =>
      async function (token) {
        await authenticate.call(this, token);
      },
  );

/** Removes the server `lost`. The remover is killed before it can revoke that server itself. */
const interruptedRemoval = (at: string) => [
  fault(at, 'kill', { verb: 'remove' }),
  { at, membership: [0, null] },
];
const runRevocation = (timeline: object[], duration = '10s', tamper?) =>
  runComponent('revocation', { settings: null, timeline, duration }, tamper);

/** Makes the store reject every transaction in the first 2 s, because it is full. */
function fillStore({ calls, world }): void {
  const send = calls.send.bind(calls);
  calls.send = (instance, request, perform, errorOf) => {
    const isRejected = request.verb === 'txn' && world.now < 2000;
    return send(instance, request, isRejected ? () => Promise.reject(noSpaceError()) : perform, errorOf);
  };
}

/** Runs two servers. The first serves two commands from 1 s to 8 s, and one of them repeats a call 401 times. */
function repeatCall(index: number, at: string) {
  const timeline = [
    { at: '1s', wait: 7000 },
    { at: '1s', wait: 7000 },
    { at, repeat: index },
  ];
  return runComponent('api-webhooks', { settings: {}, instances: 2, timeline, duration: '20s' }, (run) => {
    const serving = new Serving(run);
    const repeat = async (_, { client }) => {
      for (let count = 0; count <= 400; count++) await client.resource(configMaps).list();
    };
    return {
      start: (instance, signal) => serving.serve(instance, {}, signal),
      actions: {
        wait: (millis) => serving.call(0, (_, { platform }) => platform.clock.sleep(millis)),
        repeat: (server) => serving.call(server, repeat),
      },
    };
  });
}

/** Creates a ReplicaSet at 310 s, whose pod admission gives another image. The webhook is deleted at `deletedAt`. */
function mutatePod(webhook: object, deletedAt = '315s') {
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'app' }] } };
  const resource = 'mutatingwebhookconfigurations';
  const timeline = [
    { at: deletedAt, delete: { resource, object: 'images' } },
    create(
      'replicasets',
      'web',
      { spec: { replicas: 1, selector: { matchLabels: labels }, template } },
      '310s',
    ),
  ];
  const settings = { isLegacy: false, stepMillisMax: 5 };
  return runComponent('replicaset', { settings, timeline, duration: '320s' }, ({ api }) => {
    api.put(api.refOf('namespaces'), { metadata: { name: 'default' } });
    const webhooks = [{ rules: [{ resources: ['pods'] }], ...webhook }];
    api.put(api.refOf(resource), { metadata: { name: 'images' }, webhooks });
    api.admit = (object, old) => {
      if (object.kind !== 'Pod' || old !== undefined) return object;
      const containers = object.spec.containers.map((one) => ({ ...one, image: 'mirror/app' }));
      return { ...object, spec: { ...object.spec, containers } };
    };
  });
}

export const credentialsCases: CasesOfExemptions = {
  'exempt-unconfirmed-credential': {
    violation: /tokens: credential 1 was rejected/,
    needs: () => runWebhooks([fault('1s', 'fail', { target: 'tokens' }), useToken('1s')]),
    otherObject() {
      rejectTokens();
      return runWebhooks([fault('1s', 'hang', { target: 'tokens' }), useToken('1s', 1), useToken('3s')]);
    },
    otherTime() {
      rejectTokens();
      return runWebhooks([fault('1s', 'fail', { target: 'tokens' }), useToken('1s'), useToken('3s')]);
    },
  },
  'exempt-unrecorded-removal': {
    violation: /accepts the server lost/,
    needs: () => runRevocation(interruptedRemoval('1s'), '10s', fillStore),
    otherObject() {
      replaceMethod(StoredRevocations, 'beginRemoval', () => async () => {});
      const rejectedChange = { at: '500ms', change: [0, 'revoke user kim'] };
      return runRevocation([rejectedChange, ...interruptedRemoval('1s')], '10s', fillStore);
    },
    otherTime() {
      // The first attempt fails, and its record expires. No server acts on the record of the second.
      replaceMethod(StoredRevocations, 'reconcile', () => async () => ({
        list: { entries: [] },
        removals: [],
      }));
      const failedRemoval = [fault('1s', 'fail', { verb: 'remove' }), { at: '1s', membership: [0, null] }];
      return runRevocation([...failedRemoval, ...interruptedRemoval('65s')], '70s');
    },
  },
  'exempt-concurrent-commands': {
    violation: /401 calls within 10000 ms/,
    needs: () => runWebhooks(Array.from({ length: 401 }, () => useToken('1s', 1))),
    otherObject: () => repeatCall(1, '2s'),
    otherTime: () => repeatCall(0, '9s'),
  },
  'exempt-mutating-admission': {
    violation: /created Pod default\/web-\w+ with a wrong \.spec\.containers/,
    needs: () => mutatePod({}),
    async otherObject() {
      const otherLabels = { matchLabels: { app: 'other' } };
      const results = [
        await mutatePod({ rules: [{ resources: ['configmaps'] }] }),
        await mutatePod({ objectSelector: otherLabels }),
        await mutatePod({ namespaceSelector: otherLabels }),
      ];
      return results.every((messages) => messages.length > 0) ? results.flat() : [];
    },
    otherTime: () => mutatePod({}, '5s'),
  },
};
