import { describe, expect, it } from 'vitest';

import { parseYaml } from '../../../src/api/yaml/document.ts';
import { emptyBytes } from '../../../src/base/bytes.ts';
import {
  gapLines,
  scriptLines,
  searchJunit,
  summaryText,
} from '../../../sim/controller-test/search-report.ts';
import { account, configMapsPath, listConfigMaps, send } from '../cluster/guests/scripted-guest.ts';
import { create, operator, searchOf, shrink, syncParts } from './scripted-operator.ts';

const correct = operator(async (api) => syncParts(api, await api.get('app')));
const crash = { seed: 1, changes: [1], faults: [{ fault: 'crash', change: 1, after: 'create ConfigMap 2' }] };
/** Runs `cluster` in place of the replaced components. */
const beside =
  (script, cluster = async () => {}) =>
  (environment) =>
    (environment.name === 'cluster' ? cluster : script)(environment);

describe('the verdict of a controller test', () => {
  it('is incomplete if the time runs out, after one run of each kind', async () => {
    const strategies = ['crash', 'stale', 'hide', 'interrupt', 'random'];
    const options = { strategies, seeds: [1, 2], seedCount: 2, isOver: () => true };
    const report = await searchOf(correct, [create, shrink], options).run();
    expect(report).toMatchObject({
      verdict: 'failed',
      outcome: 'incomplete',
      runs: { crash: 1, stale: 1, hide: 1, interrupt: 1, random: 1 },
    });
    expect(gapLines(report)).toEqual([expect.stringMatching(/\(crash 2 of 3, .*random 1 of 2\)$/)]);
    expect(searchJunit(report)).toContain('failures="1" errors="0" skipped="0"');
    const accepted = report.namedGaps.map(({ id }) => id);
    expect(accepted).toEqual(['untested/some-faults']);
    expect(await searchOf(correct, [create], { ...options, accepted }).run()).toMatchObject({
      outcome: 'passed',
    });
  });

  it('continues with the faults that are left, and keeps its findings', async () => {
    const script = operator(async (api) => {
      if (!api.cache.has('app') || api.cache.has('first')) return;
      for (const name of ['first', 'second']) await api.create(name);
    });
    let saved;
    const options = {
      strategies: ['crash'],
      failFast: false,
      isOver: () => true,
      loadProgress: () => saved && JSON.parse(saved),
      saveProgress: (progress) => (saved = JSON.stringify(progress)) && 'again',
    };
    const first = await searchOf(script, [create], options).run();
    expect(gapLines(first)).toEqual([
      'tried only 1 of 2 faults (crash 1 of 2)',
      'the time ran out\n  continue: again',
    ]);
    const second = await searchOf(script, [create], options).run();
    expect(second).toMatchObject({ findings: [{ type: 'missing' }], runs: { crash: 2 } });
    expect(gapLines(second)).toEqual([]);
    expect(summaryText(second)).toMatch(/; 2 faults happened \(2 crash\); compared ConfigMap$/);
  });

  it('says that a plan was not reduced', async () => {
    const script = operator((api) => syncParts(api, api.cache.get('app')));
    const options = { strategies: ['stale'], isOver: () => true };
    const { findings } = await searchOf(script, [create, shrink, create], options).run();
    expect(findings).toMatchObject([{ isReduced: false }]);
  });

  it.each([
    ['no fault happened', { strategies: ['stale', 'hide'] }, 'failed'],
    ['no fault happened', { failOn: 'error' }, 'failed'],
    ['no fault happened', { failOnGaps: 'none' }, 'failed'],
    ['no fault happened', { accepted: ['untested/faults'] }, 'failed'],
    [
      'nothing that the controller creates was compared',
      { strategies: ['crash'], ignore: ['*/part'], accepted: ['untested/creations'] },
      'failed',
    ],
    [
      'nothing that the controller creates was compared',
      { strategies: ['crash'], ignore: ['*/part'] },
      'failed',
    ],
  ])('is incomplete if %s, with %j', async (reason, options, verdict) => {
    const poller = async (guest) => {
      do {
        if ((await listConfigMaps(guest)).join() === 'app')
          await send(guest, 'POST', configMapsPath, { metadata: { name: 'part' } });
      } while (await guest.clock.sleep(600));
    };
    const report = await searchOf(poller, [create, shrink], options).run();
    expect(report).toMatchObject({ verdict, outcome: 'incomplete', untested: [reason] });
    expect(report.faults.reduce((count, { tried }) => count + tried, 0)).toBe(report.injectedFaults);
    expect(searchJunit(report)).toContain(`failures="${Number(verdict === 'failed')}"`);
  });

  it('reports an accepted ID that matches no gap', async () => {
    const report = await searchOf(correct, [create], {
      strategies: ['crash'],
      accepted: ['untested/typo'],
    }).run();
    expect(report).toMatchObject({ outcome: 'passed', unusedBaseline: ['untested/typo'] });
  });

  it('waits for a write that only the first run was slow enough to reach', async () => {
    const script = operator(async (api, event) => {
      if (event?.object.metadata.name !== 'app') return;
      await api.environment.clock.sleep(1800);
      await api.create('late');
    });
    const report = await searchOf(script, [create], { strategies: ['crash'], ignore: ['*/late'] }).run();
    expect(report).toMatchObject({ injectedFaults: 1, runs: { crash: 2 }, faults: [{ tried: 1, total: 1 }] });
  });

  it('fails for an incomplete search with --fail-on incomplete', async () => {
    const options = { strategies: ['crash'], failOn: 'incomplete', isOver: () => true };
    const report = await searchOf(correct, [create], options).run();
    expect(report).toMatchObject({
      verdict: 'failed',
      findings: [],
      faults: [{ kind: 'crash', tried: 1, total: 2 }],
    });
    expect(searchJunit(report)).toContain('failures="1"');
  });

  it.each([
    ['error', 'incomplete'],
    ['warning', 'failed'],
  ])('has the reconciles that keep failing, with --fail-on %s', async (failOn, outcome) => {
    const script = operator(async (api) => {
      if (!api.cache.has('app')) return;
      const fail = (error: string) =>
        api.environment.write('stderr', `ERROR\tReconciler error\t${JSON.stringify({ error })}\n`);
      for (let i = 0; i < 12; i++) fail('not ready yet');
      await api.create('first');
      for (let millis = 5; await api.environment.clock.sleep(millis); millis *= 2) {
        await api.create('Invalid Name');
        fail('no matches for kind "Budget"');
      }
    });
    expect(await searchOf(script, [create], { failOn }).run()).toMatchObject({
      outcome,
      warnings: [
        { message: 'the API server rejects its request to create configmaps with status 422' },
        { type: 'keeps-failing', message: 'no matches for kind "Budget"', changes: [1] },
      ],
    });
  });
});

describe('a controller whose reconciles keep failing', () => {
  it.each([
    ['at a refused connection', true, false, []],
    ['at a refused connection only after a fault', true, true, []],
    ['for a reason of its own', false, false, ['missing']],
  ])('%s has differences only if it is to blame', async (_, isRefused, needsFault, types) => {
    const script = operator(async (api, event) => {
      if (!api.cache.has('app')) return;
      if (!api.cache.has('first')) {
        await api.create('first');
        await api.create('second');
      }
      if (needsFault && event !== undefined) return;
      while (await api.environment.clock.sleep(300)) {
        if (isRefused) api.environment.refused('db.default.svc');
        api.environment.write('stderr', 'Reconciler error err="no quorum"\n');
      }
    });
    const { findings, notices } = await searchOf(script, [create]).replay(crash, () => {});
    expect(findings.map(({ type }) => type)).toEqual(types);
    expect(notices.some((text) => /^only deletions .* change 1$/.test(text))).toBe(isRefused);
  });
});

it('prints behaviours that script the refused calls, and blames no init container', async () => {
  const metadata = { name: 'db', labels: { app: 'db' } };
  const spec = {
    initContainers: [{ name: 'setup', image: 'setup' }],
    containers: [{ name: 'db', image: 'db:1' }],
  };
  const service = { selector: metadata.labels, clusterIP: 'None', publishNotReadyAddresses: true };
  const change = [
    { apply: { apiVersion: 'v1', kind: 'Service', metadata, spec: service } },
    { apply: { apiVersion: 'v1', kind: 'Pod', metadata, spec } },
    ...create,
  ];
  const script = operator(async (api) => {
    if (!api.cache.has('app') || api.cache.has('second')) return;
    const { request, write, clock, random } = api.environment;
    const get = (path) => request({ url: `http://db/${path}`, method: 'GET', headers: {}, body: emptyBytes });
    await api.create('first');
    while (
      !(await Promise.all([get('health'), get(`jobs/${1e6 + random.integer(1e6)}`)]).catch(() => false))
    ) {
      write('stderr', 'Reconciler error err="no job"\n');
      await clock.sleep(200);
    }
    await api.create('second');
  });
  const options = { strategies: ['crash'], settleMillis: 5000, waitMillis: 20_000 };
  const search = (behaviours) => searchOf(script, [change], options, account, [], behaviours).run();
  const present = [{ image: 'db', http: [{ path: '/health' }] }];
  const first = await search(present);
  expect(first).toMatchObject({ verdict: 'failed', comparedKinds: [] });
  const pasted = parseYaml(scriptLines(first).join('\n'));
  expect(pasted).toMatchObject([{ container: 'db', http: [{ path: '/health' }, { path: '/jobs/*' }] }]);
  expect(await search([...pasted, ...present])).toMatchObject({
    outcome: 'passed',
    behaviours: '',
    notices: [],
  });
});

describe('a fault of the cluster', () => {
  /** Returns a controller that calls `recover` only if it has crashed after its first write. */
  const afterCrash = (recover) =>
    operator(async (api, event) => {
      if (!api.cache.has('app')) return;
      if (!api.cache.has('first')) await api.create('first');
      else if (event === undefined) await recover(api);
    });

  it.each([
    [
      'v1',
      [],
      [{ message: expect.stringContaining('garbage collector has not deleted ConfigMap default/part') }],
    ],
    ['v9', [{ type: 'leaked' }], []],
  ])(
    'explains a leak only if the owner reference is correct: %s',
    async (apiVersion, findings, drydockViolations) => {
      const script = afterCrash(async (api) => {
        const { uid } = (await api.create('owner')).metadata;
        const ownerReferences = [{ apiVersion, kind: 'ConfigMap', name: 'owner', uid }];
        await send(api.environment, 'POST', configMapsPath, { metadata: { name: 'part', ownerReferences } });
        await api.delete('owner');
      });
      const report = await searchOf(beside(script), [create], {}, account, ['garbage-collector']).replay(
        crash,
        () => {},
      );
      expect(report).toMatchObject({ verdict: 'failed', findings, drydockViolations });
    },
  );

  it('explains a deletion that a built-in controller does not complete', async () => {
    const script = afterCrash(async (api) => {
      await api.create('scratch');
      await send(api.environment, 'DELETE', `${configMapsPath}/scratch`, { propagationPolicy: 'Foreground' });
    });
    const report = await searchOf(beside(script), [create], {}, account, ['garbage-collector']).replay(
      crash,
      () => {},
    );
    expect(report).toMatchObject({
      findings: [],
      drydockViolations: [
        { message: 'ConfigMap default/scratch is still held by the finalizer foregroundDeletion' },
      ],
    });
  });

  it('is reported as a crash of drydock, and the search goes on', async () => {
    // An exception in a timer of the platform stands for one in a component.
    const script = afterCrash((api) => api.environment.clock.setTimer(1, () => JSON.parse('')));
    const options = { strategies: ['crash', 'hide'], failFast: false };
    expect(await searchOf(script, [create], options).run()).toMatchObject({
      verdict: 'failed',
      findings: [],
      drydockViolations: [{ checker: 'crash', message: expect.stringContaining('SyntaxError') }],
      runs: { crash: 1, hide: 1 },
      skippedFaults: 0,
    });
  });

  it('includes the panic of a guest that replaces a component', async () => {
    const script = beside(correct, async (environment) => environment.panic('nil map'));
    expect(await searchOf(script, [create], {}, account, ['job']).run()).toMatchObject({
      verdict: 'error',
      findings: [],
      error: expect.stringMatching(/not in the controller\n.*cluster panicked: nil map/),
    });
  });
});
