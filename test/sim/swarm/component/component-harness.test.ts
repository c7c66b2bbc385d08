import { afterAll, describe, expect, it } from 'vitest';

import { discrepancy } from '../../../../sim/checks/checkers/cluster/convergence/snapshot.ts';
import { declaredRules, defineRules } from '../../../../sim/checks/rules/rule.ts';
import { parseComponentScenario } from '../../../../sim/swarm/component/parse-scenario.ts';
import { ComponentSimulation } from '../../../../sim/swarm/component/simulation.ts';
import { nodeEngine } from '../../../../sim/runner/node-engine.ts';
import { violationLines } from '../../../../sim/runner/report-text.ts';
import { shrinkFailure } from '../../../../sim/runner/shrink-failure.ts';
import { createInformer } from '../../../../src/client/shared-informer.ts';
import { configMaps } from '../../../../src/client/resources.ts';
import { loadScenario } from '../../../../sim/runner/source.ts';
import { scenarioSourceOf, selectSource } from '../../../../sim/dispatch/source.ts';

const base = { name: 'toy', component: 'toy', timeline: [], duration: '10s' };
const fault = (effect: string, more = {}) => ({ at: '0s', fault: { effect, for: '5s', ...more } });
const create = ({ client }, metadata: object = { name: 'a' }) =>
  client
    .resource(configMaps)
    .create({ metadata }, 'default')
    .catch(() => undefined);

/** Runs a component that does `work` at each start, and is settled once a ConfigMap exists. */
function runToy(work, scenario: object = base, contract = {}) {
  const setUp = (run) => ({
    async start(instance, signal) {
      await work(instance, run);
      await instance.platform.clock.sleep(1e9, signal);
    },
    settleMillis: () => 1000,
    unsettled: () => (run.api.list(configMaps).length > 0 ? [] : ['no ConfigMap']),
    ...contract,
  });
  return new ComponentSimulation({ setUp }, scenario, { seed: 1, engine: nodeEngine }).run();
}

describe('the general rules', () => {
  it.each([
    [undefined, () => {}],
    ['fresh-instance', (one) => create(one, { generateName: 'b' })],
    ['settles', (one) => one.platform.clock.setTimer(60_000, () => create(one, { name: 'late' }))],
    ['stops', (one) => one.platform.clock.setTimer(1e8, () => {})],
    ['stops', (one) => one.platform.clock.sleep(1e8)],
    [
      'no-repeated-calls',
      async (one) => {
        for (;;) await create(one);
      },
    ],
    ['no-swallowed-error', (one) => one.platform.logger.debug('retrying', { error: 'x is not a function' })],
    [
      'crash',
      async (one) => ((await one.client.resource(configMaps).get('a', 'default')).metadata.name = 'b'),
    ],
  ])('report %s', async (rule, misbehave) => {
    const { violations } = await runToy((one) => create(one).then(() => misbehave(one)));
    expect(violations[0]?.checker).toBe(rule);
  });
});

describe('shared rules', () => {
  const { expires } = defineRules('toy', { expires: 'The ConfigMap is deleted after 100 s.' });
  afterAll(() => void declaredRules.delete(expires.name));
  const restarts = (after: string, ...seconds: number[]) =>
    seconds.map((at) => ({ at: `${at}s`, restart: { how: 'kill', after } }));
  // No instance lives for a whole deadline after the deletion has become due.
  const frequent = restarts('100ms', 90, 100, 110, 120, 130);

  it.each([
    ['a stored time', frequent, (now) => 100_000 - now, []],
    ['a stored time and a long outage', restarts('60s', 90), (now) => 100_000 - now, []],
    [
      'the start of the process',
      frequent,
      () => 100_000,
      [expect.stringMatching(/expires at 1[123]\d/), `  requires   ${expires.requires}`],
    ],
  ])('check the deadline of a timer that counts from %s', async (_, timeline, delayOf, lines) => {
    const work = async (one, { api, rules, world, instances }) => {
      if (instances.length === 1) {
        await create(one);
        const old = api.put(configMaps, { metadata: { name: 'old' } });
        const isDue = () => world.now > 100_000 && api.find(configMaps, 'default/old');
        rules.addGoal({ ...expires, find: () => (isDue() ? [discrepancy(old, 'exists')] : []) });
      }
      one.platform.clock.setTimer(Math.max(0, delayOf(world.now)), () =>
        api.remove(configMaps, 'default/old'),
      );
    };
    expect(violationLines(await runToy(work, { ...base, timeline, duration: '300s' }))).toEqual(lines);
  });

  it.each([
    ['ConfigMap', 'held'],
    ['Secret', 'not-exercised'],
  ])('report a goal for each %s as %s', async (kind, outcome) => {
    const goal = { ...expires, appliesTo: (one) => one.kind === kind, find: () => [] };
    const work = (one, { rules }) => {
      rules.addGoal(goal);
      return create(one);
    };
    expect((await runToy(work)).checkers.expires).toBe(outcome);
  });

  it.each([
    [5000, {}],
    [50_000, { 'exempt-slow-attachment': 1 }],
  ])('count the exemption of a wait of %d ms only if it is needed', async (millis, probes) => {
    const wait = { extraMillis: 60_000, exemption: 'exempt-slow-attachment' };
    const work = async (one, { rules, world }) => {
      const object = await create(one);
      rules.addGoal({
        ...expires,
        find: () => (world.now < millis ? [discrepancy(object, 'waits', wait)] : []),
      });
    };
    const report = await runToy(work);
    expect([report.verdict, report.probes]).toEqual(['passed', probes]);
  });

  it('check unsettled work during the timeline, across restarts', async () => {
    const work = (one) => void one.platform.clock.setTimer(12_000, () => create(one));
    const scenario = { ...base, timeline: restarts('100ms', 10, 20, 30), duration: '60s' };
    expect((await runToy(work, scenario)).violations).toEqual([]);
    const { violations } = await runToy(work, scenario, { settlesThroughout: true });
    expect(violations).toMatchObject([
      { checker: 'settles', message: expect.stringContaining('no ConfigMap') },
    ]);
  });

  it('show a write rule exactly what the cache held, and count its exemptions', async () => {
    let seen;
    const work = async (one, run) => {
      if (run.phase !== 'faults') return;
      const put = (v) =>
        run.api.put(configMaps, { metadata: { namespace: 'default', name: 'b' }, data: { v } });
      run.rules.onWrite(expires, configMaps, ({ view, state }) => {
        seen = [view.named(configMaps, 'default', 'b').map(({ data }) => data.v), view.listed(configMaps)];
        state.exemptions.grant('exempt-immutable-info', 'b', true);
      });
      void createInformer(one.client, one.platform, configMaps).run(new AbortController().signal);
      for (const v of ['old', 'cached', 'withheld']) {
        put(v);
        await one.platform.clock.sleep(1000);
      }
      await create(one);
    };
    const timeline = [{ at: '1500ms', stale: { resource: 'configmaps', for: '5s' } }];
    expect((await runToy(work, { ...base, timeline })).probes).toEqual({ 'exempt-immutable-info': 1 });
    expect(seen).toEqual([['cached'], []]);
  });
});

describe('faults', () => {
  it.each([
    ['fail', ['error 0']],
    ['hang', ['error 60']],
    ['lose-response', ['effect 0', 'error 0']],
    ['late', ['error 0', 'effect 1']],
    ['slow-request', ['effect 1', 'result 1']],
    ['slow-response', ['effect 0', 'result 1']],
    ['kill', ['effect 0', 'effect 0', 'result 0']],
  ])('%s hits a call to any dependency', async (effect, expected) => {
    const events: string[] = [];
    const work = (instance, { calls, world }) => {
      const note = (what: string) => async () => events.push(`${what} ${Math.floor(world.now / 1000)}`);
      const disk = calls.wrap(
        instance,
        'disk',
        { write: note('effect') },
        { writes: ['write'], errorOf: () => new Error('EIO') },
      );
      return disk.write().then(note('result'), note('error'));
    };
    await runToy(work, { ...base, timeline: [fault(effect, { target: 'disk', times: 1 })] });
    expect(events).toEqual(expected);
  });

  it('stick to the first object', async () => {
    const created = new Set();
    const work = async (one, { phase }) => {
      for (const name of phase === 'faults' ? 'abac' : '')
        created.add((await create(one, { name }))?.metadata.name);
    };
    await runToy(work, { ...base, timeline: [fault('fail', { sticky: true })] });
    expect([...created]).toEqual([undefined, 'b', 'c']);
  });

  it('shrink to the one that a missing retry needs', async () => {
    const timeline = [fault('hang', { target: 'pods' }), fault('fail'), { at: '7s', pause: { for: '1s' } }];
    const original = { ...base, instances: 2, limits: { 'client.list-page-objects': 1 }, timeline };
    const { scenario } = await shrinkFailure(original, (each) => runToy((one) => create(one), each), 50);
    expect(scenario).toEqual({ ...base, timeline: [fault('fail')] });
  });
});

describe('the component scope', () => {
  it.each([
    [{ component: 'pods' }, 'invalid --component "pods": expected one of '],
    [{ component: 'replicaset', scope: 'store' }, 'no --scope other than component'],
    [{ scope: 'component' }, 'needs a store or a cluster'],
  ])('does not load a cluster for %j', (flags, message) => {
    expect(() =>
      loadScenario(scenarioSourceOf(selectSource(undefined, { swarm: true, ...flags })), 1),
    ).toThrow(message);
  });

  it.each([
    [fault('fial'), 's.yaml:1: timeline[0].fault.effect is "fial"'],
    [{ ...fault('fail'), at: '1m' }, 'timeline[0] is after the end'],
    [{ at: '1s' }, 'expected a map with the key at and an action'],
    [{ at: '1s', 'pod-stat': {} }, 'unknown key pod-stat in timeline[0]'],
    [{ at: '1s', 'pod-state': { pod: 0, state: 'up' } }, 'timeline[0].pod-state.state is "up"'],
  ])('rejects the step %j', (step, message) => {
    const settings = { isLegacy: false, stepMillisMax: 5 };
    const text = JSON.stringify({ ...base, component: 'replicaset', settings, timeline: [step] });
    expect(() => parseComponentScenario(text, 's.yaml')).toThrow(message);
  });

  it.each([
    [{ component: 'jobs' }, 'component is "jobs"; expected one of'],
    [{ component: 'job' }, 'is missing the key settings'],
    [{ component: 'job', settings: { variant: 'a' } }, 'expected an integer from 0 to 11'],
    [{ component: 'job', settings: { variant: 1, fast: true } }, 'unknown key fast in settings'],
    [{ component: 'kubelet', settings: { variant: 1 } }, 'kubelet has no settings'],
    [{ component: 'kubelet', instances: 2 }, 'instances is 2; expected 1'],
    [{ component: 'revocation', timeline: [{ at: '1s', sign: 0 }] }, 'expected the list [instance, value]'],
  ])('rejects the scenario %j', (keys, message) => {
    expect(() => parseComponentScenario(JSON.stringify({ ...base, ...keys }), 's.yaml')).toThrow(message);
  });

  it('reports the faults that matched no call', async () => {
    const timeline = [fault('slow-response'), { ...fault('fail', { target: 'typo' }), at: '2s' }];
    const { notices, untested } = await runToy((one) => create(one), { ...base, timeline });
    expect(untested).toEqual(notices);
    expect(notices).toEqual(['the fault step at 2s had no effect, because nothing matched it']);
  });
});
