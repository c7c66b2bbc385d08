import { describe, expect, it } from 'vitest';

import { decodeUtf8 } from '../../../src/base/bytes.ts';
import { searchJunit } from '../../../sim/controller-test/search-report.ts';
import { testScenario } from '../../../sim/controller-test/test-scenario.ts';
import { simulateRequest } from '../../../sim/controller-test/runner/controller-simulation.ts';
import {
  account,
  configMapsPath,
  listConfigMaps,
  parseScripted,
  send,
} from '../cluster/guests/scripted-guest.ts';
import { create, operator, remove, searchOf, shrink, syncParts } from './scripted-operator.ts';
import { clientConfig, request, testWithWebhook } from './webhook-manifests.ts';

/** Performs one run, in which any settled state is the expected one. */
function runOnce(script, changes, plan, settleMillis = 2000) {
  const controller = { name: 'app', program: './app', args: [], env: {}, serviceAccount: 'default/app' };
  const scenario = testScenario(
    { controller, objects: account, changes, behaviours: [] },
    { ...request, plan },
  );
  const reference = { noise: { masks: [], exceptions: [], counts: [], fields: {} }, states: [] };
  const settings = { settleMillis, waitMillis: 30_000, reference };
  return simulateRequest(parseScripted(JSON.stringify(scenario), script).value, {
    ...request,
    ...settings,
    plan,
  });
}

const correct = operator(async (api) => syncParts(api, await api.get('app')));

describe('the default changes of a search', () => {
  const defaults = { firstGuess: 4, edits: [], deletions: [3] };

  it.each([
    [['record', 'resource'], []],
    [['resource', 'record'], [{ type: 'leaked', plan: { changes: [1, 3], faults: [{ change: 1, by: 3 }] } }]],
  ])('delete during the creation of %j', async (order, findings) => {
    // The archive outlives the app, so an early deletion leaves it missing, which is correct.
    const script = operator(async (api) => {
      for (const name of [...order, 'archive']) if (await api.get('app')) await api.create(name);
      if ((await api.get('app')) || !(await api.get('record'))) return;
      for (const name of ['resource', 'record']) await api.delete(name);
    });
    const report = await searchOf(script, [create, shrink, remove], {
      strategies: ['interrupt'],
      defaults,
    }).run();
    expect(report).toMatchObject({ findings, gaps: [] });
  });

  it('leave out a rejected guess, and let no guess interrupt a change', async () => {
    const rejected = [{ patch: { configmap: 'app', merge: { data: { 'not a key': '' } } } }];
    const options = {
      strategies: ['crash', 'interrupt'],
      defaults: { firstGuess: 2, edits: [2, 3], deletions: [] },
    };
    expect(await searchOf(correct, [create, rejected, shrink], options).run()).toMatchObject({
      outcome: 'passed',
      faults: [{ tried: 3 }, { total: 0 }],
      notices: [expect.stringMatching(/^left out change 2 .* was rejected/)],
    });
  });
});

describe('the controller search', () => {
  it('finds a replacement that a crash skips', async () => {
    const script = operator(async (api) => {
      const size = (await api.get('app'))?.data.size;
      if (size === undefined) return;
      if ((await api.create(`size-${size}`)).kind === 'ConfigMap') await api.delete('worker');
      await api.create('worker');
    });
    const { findings } = await searchOf(script, [create, shrink], { strategies: ['crash'] }).run();
    expect(findings).toMatchObject([{ type: 'not-replaced', object: 'ConfigMap default/worker' }]);
  });

  it('finds a write that a crash leaves undone, and drops the later changes', async () => {
    const script = operator(async (api) => {
      if (!api.cache.has('app') || api.cache.has('first')) return;
      await api.create('first');
      await api.create('second');
    });
    const report = await searchOf(script, [create, shrink], { strategies: ['crash'] }).run();
    expect(report.findings).toMatchObject([
      {
        type: 'missing',
        object: 'ConfigMap default/second',
        explanation: ['in change 1, crash after creating ConfigMap first, before creating ConfigMap second'],
        plan: { changes: [1], faults: [{ fault: 'crash', change: 1, after: 'create ConfigMap 2' }] },
        isReproduced: true,
      },
    ]);
    expect(searchJunit(report)).toContain('failures="1" errors="0"');
  });

  it('tries the faults that follow a finding in its run', async () => {
    const script = operator(async (api) => {
      const size = api.cache.get('app')?.data.size;
      if (size === undefined || api.cache.has(`size-${size}`)) return;
      await api.create(`size-${size}`);
      await (size === '2' ? api.create('scratch') : api.delete('scratch'));
    });
    const report = await searchOf(script, [create, shrink], { strategies: ['crash'], failFast: false }).run();
    expect(report).toMatchObject({
      skippedFaults: 0,
      findings: [
        { type: 'missing', plan: { faults: [{ change: 1 }] } },
        { type: 'leaked', plan: { faults: [{ change: 2 }] } },
      ],
    });
  });

  it('finds a deletion on a stale view, although the object is created again', async () => {
    const script = operator((api) => syncParts(api, api.cache.get('app')));
    const { findings } = await searchOf(script, [create, shrink, create], { strategies: ['stale'] }).run();
    expect(findings).toMatchObject([{ type: 'wrongly-deleted', object: 'ConfigMap default/part-1' }]);
  });

  it('finds a leak when the informer misses a state', async () => {
    const script = operator(async (api, event) => {
      if (event?.object.metadata.name !== 'app') return;
      if (event.type === 'ADDED') await api.create('scratch');
      if (event.type === 'MODIFIED') await api.delete('scratch');
    });
    const plan = { seed: 1, changes: [1, 2, 3], faults: [{ fault: 'hide', change: 2 }] };
    const { findings } = await searchOf(script, [create, shrink, remove]).replay(plan, () => {});
    expect(findings).toMatchObject([{ type: 'leaked', object: 'ConfigMap default/scratch' }]);
  });

  it('reports a race that needs no fault, also in its replay', async () => {
    const script = operator(async (api, event) => {
      if (event?.object.metadata.name !== 'app') return;
      for (let i = api.environment.random.integer(10); i >= 0; i--) await api.create(`part-${i}`);
    });
    const search = () => searchOf(script, [create], { isSimulated: true });
    const { findings } = await search().run();
    expect(findings).toMatchObject([{ type: 'race', plan: { faults: [] } }]);
    expect((await search().replay(findings[0].plan, () => {})).findings).toEqual(findings);
  });

  it.each([
    [false, ['surplus']],
    [true, []],
  ])(
    'reports removed duplicates unless the controller remembers its creation: %s',
    async (remembers, types) => {
      const script = async (environment) => {
        let [api, hasCreated] = [undefined, false];
        void operator(async (one) => void (api = one))(environment);
        while (await environment.clock.sleep(300)) {
          if (!api?.cache.has('app')) continue;
          const [kept, ...others] = [...api.cache.keys()].filter((name) => name.startsWith('part-'));
          for (const name of others) await api.delete(name);
          if (kept !== undefined || (remembers && hasCreated)) continue;
          await send(environment, 'POST', configMapsPath, { metadata: { generateName: 'part-' } });
          hasCreated = true;
        }
      };
      const plan = {
        seed: 1,
        changes: [1],
        faults: [{ fault: 'lag', change: 1, kind: 'ConfigMap', millis: 900 }],
      };
      const { findings } = await searchOf(script, [create], { waitMillis: 20_000 }).replay(plan, () => {});
      expect(findings.map(({ type }) => type)).toEqual(types);
    },
  );

  it.each([
    ['ConfigMap', []],
    ['Secret', [0]],
  ])('hides a change from only the %s informer', async (only, ineffective) => {
    const plan = { seed: 1, changes: [1, 2, 3], faults: [{ fault: 'hide', change: 2, only }] };
    expect(await runOnce(correct, [create, remove, create], plan)).toMatchObject({
      ineffective,
      checkpoints: [{ changes: [1] }, { changes: [2, 3] }],
    });
  });

  it('reports a panic and a loop without faults', async () => {
    const script = operator(async (api, event) => {
      if (!api.cache.has('app')) return;
      if (event?.object.metadata.name === 'app')
        api.environment.write('stderr', 'E1 "Observed a panic" panic="nil map"\n');
      await api.environment.clock.sleep(500);
      await (api.cache.has('flap') ? api.delete('flap') : api.create('flap'));
    });
    const { findings } = await searchOf(script, [create]).run();
    expect(findings).toMatchObject([
      {
        message: 'the controller panicked: nil map',
        otherSymptoms: [{ message: expect.stringContaining('never settles: ConfigMap flap still changes') }],
      },
    ]);
  });

  it('does not report a loop that lasts only while an informer is behind', async () => {
    let writes = 0;
    let cache = new Map();
    const informer = operator(async (api) => void (cache = api.cache));
    const script = async (environment) => {
      // Like client-go after several expiries, the informer waits before it lists again.
      const clock = { sleep: () => environment.clock.sleep(4000) };
      void informer({ ...environment, clock });
      while (await environment.clock.sleep(cache.has('app') ? 10 : 200)) {
        if (!cache.has('app') || (await send(environment, 'GET', `${configMapsPath}/app`)).status === 200) {
          if (cache.has('app')) await environment.clock.sleep(500);
          continue;
        }
        writes++;
        await send(environment, 'POST', configMapsPath, { metadata: { name: 'orphan' } });
        await send(environment, 'DELETE', `${configMapsPath}/orphan`);
      }
    };
    const plan = {
      seed: 1,
      changes: [1, 2],
      faults: [{ fault: 'hide', change: 2, event: 'delete ConfigMap 1' }],
    };
    const { symptoms, ineffective } = await runOnce(script, [create, remove], plan);
    expect([symptoms, ineffective]).toEqual([[], []]);
    expect(writes).toBeGreaterThan(25);
    expect(writes).toBeLessThan(40);
  });

  it('rejects a controller that does nothing', async () => {
    const report = await searchOf(
      operator(async () => {}),
      [create],
    ).run();
    expect(report).toMatchObject({ verdict: 'error', error: expect.stringContaining('wrote nothing') });
  });

  it('names the permission that RBAC denies', async () => {
    const rules = [{ apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'list', 'watch'] }];
    const objects = account.map((object) => (object.kind === 'Role' ? { ...object, rules } : object));
    const report = await searchOf(correct, [create], {}, objects).run();
    expect(report).toMatchObject({
      verdict: 'error',
      error: expect.stringContaining('cannot create resource "configmaps"'),
    });
  });

  it('reports nothing on random values, generated names and heartbeats', async () => {
    const reconciler = operator(async (api) => {
      const app = await api.get('app');
      if (app === undefined) return;
      const word = () => api.environment.random.integer(2 ** 30).toString(16);
      const secret =
        (await api.get('secret')) ?? (await api.create('secret', { token: word(), name: word() }));
      if (!api.cache.has(`key-${secret.data.name}`)) await api.create(`key-${secret.data.name}`);
      await syncParts(api, app);
    });
    const script = async (environment) => {
      void reconciler(environment);
      for (let count = 1; ; count++) {
        const annotations = { 'example.com/reconciles': String(count) };
        const data = { syncedAt: new Date(environment.clock.wallMillis()).toISOString() };
        const body = { metadata: { name: 'sync', annotations }, data };
        const { status } = await send(environment, 'PUT', `${configMapsPath}/sync`, body).catch(() => ({}));
        if (status === 404) await send(environment, 'POST', configMapsPath, body);
        await environment.clock.sleep(800);
      }
    };
    const options = { strategies: ['crash', 'hide'], settleMillis: 6000, waitMillis: 120_000 };
    const report = await searchOf(script, [create, shrink], options).run();
    expect(report).toMatchObject({ findings: [], verdict: 'passed', skippedFaults: 0 });
    // Without pruning, each of the 14 heartbeats would get a run of its own.
    expect(report.runs.crash).toBeLessThan(9);
  });

  it('notes periodic work, and still finds a bug beside it', async () => {
    const script = async (environment) => {
      void operator(async (api) => {
        if (!api.cache.has('app') || api.cache.has('first')) return;
        await api.create('first');
        await api.create('second');
      })(environment);
      const headers = { 'content-type': 'application/merge-patch+json' };
      for (let count = 1; await environment.clock.sleep(1000); count++)
        await send(environment, 'PATCH', `${configMapsPath}/app`, { data: { checks: `${count}` } }, headers);
    };
    expect(await searchOf(script, [create], { strategies: ['crash'] }).run()).toMatchObject({
      findings: [{ type: 'missing', object: 'ConfigMap default/second' }],
      notices: [expect.stringMatching(/periodically .*: ConfigMap:data.checks;/)],
    });
  });

  it.each([
    [700, []],
    [0, ['never-settles']],
  ])('distinguishes polling with pauses of %i ms from a hot loop', async (millis, types) => {
    const script = async (environment) => {
      const get = () => send(environment, 'GET', `${configMapsPath}/app`);
      await listConfigMaps(environment);
      while ((await get()).status !== 200) await environment.clock.sleep(100);
      await environment.clock.sleep(200);
      for (let round = 0; round < 2; round++) {
        for (let i = 0; i < 30; i++) await Promise.all(Array.from({ length: 25 }, get));
        await environment.clock.sleep(200 + millis);
      }
    };
    const { symptoms } = await runOnce(script, [create], { seed: 1, changes: [1], faults: [] }, 20_000);
    expect(symptoms.map(({ type }) => type)).toEqual(types);
  });

  it('reports nothing on a correct controller', async () => {
    const options = { strategies: ['crash', 'stale', 'hide', 'interrupt', 'random'], seeds: [1, 2, 3, 4, 5] };
    const report = await searchOf(correct, [create, shrink, create], options).run();
    expect(report).toMatchObject({
      verdict: 'passed',
      outcome: 'passed',
      skippedFaults: 0,
      runs: { crash: 2, random: 5 },
    });
  });
});

describe('scheduled work', () => {
  /** Calls `start` with a function that records the tick, if a period of 12 s has begun since the recorded one. */
  const scheduler = (start) => async (environment) => {
    const { clock } = environment;
    const api = await new Promise((resolve) => void operator(async (one) => resolve(one))(environment));
    const headers = { 'content-type': 'application/merge-patch+json' };
    do {
      const app = await api.get('app');
      const tick = Math.floor(clock.wallMillis() / 12_000);
      const record = () =>
        send(environment, 'PATCH', `${configMapsPath}/app`, { data: { tick: `${tick}` } }, headers);
      const add = (generateName, owner = app) => {
        const { name, uid } = owner.metadata;
        const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name, uid }];
        return send(environment, 'POST', configMapsPath, { metadata: { generateName, ownerReferences } });
      };
      if (app && tick > Number(app.data.tick ?? 0)) await start({ ...api, tick, record, add });
    } while (await clock.sleep(12_000 - (clock.wallMillis() % 12_000)));
  };

  it.each([
    [
      'has a random name',
      /duplicated the scheduled ConfigMap default.backup-. of ConfigMap app; .* 1 every 12 s/,
      async ({ add, record }) => {
        await add('backup-');
        await record();
      },
    ],
    [
      'is recorded first',
      /skipped the scheduled ConfigMap/,
      async ({ add, record }) => {
        await record();
        await add('backup-');
      },
    ],
    [
      'starts a job with a random name',
      /has 2 of ConfigMap, but 1 without faults/,
      async (api) => {
        await api.create(`backup-${api.tick}`);
        await api.add('job-', await api.get(`backup-${api.tick}`));
        await api.record();
      },
    ],
    [
      'is correct, has a deadline and is pruned',
      /^$/,
      async (api) => {
        if (api.environment.clock.wallMillis() % 12_000 > 500) return;
        await api.delete(`backup-${api.tick - 1}`);
        await api.create(`backup-${api.tick}`);
        await api.record();
      },
    ],
  ])('that %s', async (_, message, start) => {
    const options = { strategies: ['crash'], settleMillis: 14_000, waitMillis: 60_000 };
    const report = await searchOf(scheduler(start), [create], options).run();
    expect(report.findings.map((one) => one.message).join()).toMatch(message);
    expect(report).toMatchObject({ untested: [], gaps: [] });
  });
});

describe('a controller that acts after the settle time', () => {
  const options = { strategies: ['crash'], settleMillis: 1000, differenceMillis: 4000, waitMillis: 10_000 };

  it('has time to remove a difference', async () => {
    const script = operator(async (api, event) => {
      if (!api.cache.has('app') || api.cache.has('second')) return;
      if (event === undefined) await api.environment.clock.sleep(2500);
      await api.create('first');
      await api.create('second');
    });
    const report = await searchOf(script, [create], options).run();
    expect(report).toMatchObject({ verdict: 'passed', injectedFaults: 2 });
  });

  it('is not blamed for what it also does later without faults', async () => {
    const script = operator(async (api, event) => {
      if (!api.cache.has('app') || api.cache.has('late')) return;
      if (event !== undefined) await api.create('first');
      if (event !== undefined) await api.environment.clock.sleep(2500);
      await api.create('late');
    });
    expect(await searchOf(script, [create], options).run()).toMatchObject({
      verdict: 'passed',
      notices: [expect.stringMatching(/longer run without faults: ConfigMap default\/late .*--settle/)],
    });
  });
});

it('goes on with a notice if the controller has no webhook server', async () => {
  const test = testWithWebhook(9443);
  const scenario = testScenario({ ...test, controller: { ...test.controller, program: './app' } }, request);
  const parsed = parseScripted(JSON.stringify(scenario), async (guest) => void (await listConfigMaps(guest)));
  const { error, notices } = await simulateRequest(parsed.value, request);
  expect([error, notices]).toEqual([
    undefined,
    [expect.stringContaining('no server of the controller was found on port 9443')],
  ]);
});

it('shows a starting controller its conversion webhook, and removes it if no server listens', async () => {
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'parts.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { kind: 'Part', plural: 'parts' },
      versions: [
        { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
      ],
      conversion: {
        strategy: 'Webhook',
        webhook: { conversionReviewVersions: ['v1'], clientConfig: clientConfig('app') },
      },
    },
  };
  const binding = {
    ...account[2],
    kind: 'ClusterRoleBinding',
    roleRef: { ...account[2].roleRef, kind: 'ClusterRole', name: 'cluster-admin' },
  };
  const test = testWithWebhook(9443, {}, [definition, binding]);
  const scenario = testScenario({ ...test, controller: { ...test.controller, program: './app' } }, request);
  const strategies: string[] = [];
  const parsed = parseScripted(JSON.stringify(scenario), async (guest) => {
    await listConfigMaps(guest);
    const { body } = await send(
      guest,
      'GET',
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions?watch=true',
    );
    for await (const chunk of body)
      for (const [, strategy] of decodeUtf8(chunk).matchAll(/"strategy":"(\w+)"/g))
        if (strategy !== strategies.at(-1)) strategies.push(strategy);
  });
  const { error } = await simulateRequest(parsed.value, request);
  expect([error, strategies]).toEqual([undefined, ['None', 'Webhook', 'None']]);
});
