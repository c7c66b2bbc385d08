import { describe, expect, it } from 'vitest';

import { decodeUtf8 } from '../../src/base/bytes.ts';
import type { ExtenderConfiguration } from '../../src/scheduler/config/configuration.ts';
import { pluginsOf } from '../../src/scheduler/extenders/extender-results.ts';
import { Extenders, needsExtenders } from '../../src/scheduler/extenders/extenders.ts';
import { createFakePlatform } from '../client/fake-platform.ts';
import { node, nodeInfo, pod, snapshotOf, view } from './objects.ts';

type Reply = Readonly<Record<string, unknown>> | readonly unknown[];

/** Starts extenders on ports 1, 2 and so on. Each responds by verb, and one without responses is down. */
function setup(
  ...extenders: readonly (ExtenderConfiguration & { responses?: Readonly<Record<string, Reply>> })[]
) {
  const platform = createFakePlatform();
  const requests: unknown[] = [];
  for (const [i, { responses }] of extenders.entries()) {
    if (responses === undefined) continue;
    platform.network.http.handlers.set(i + 1, async ({ path, body }) => {
      requests.push(JSON.parse(decodeUtf8(body)));
      const reply = responses[path.slice(1)];
      const text = reply === undefined ? 'not found' : JSON.stringify(reply);
      return { status: reply === undefined ? 404 : 200, headers: {}, body: new TextEncoder().encode(text) };
    });
  }
  const configurations = extenders.map((each, i) => ({ urlPrefix: `http://extender:${i + 1}/`, ...each }));
  return { requests, extenders: new Extenders(platform, configurations) };
}

const nodes = ['a', 'b', 'c'].map((name) => node(name));
const evaluate = (extenders: Extenders) => extenders.evaluate(pod('p'), view('p').shape, nodes);

describe('extenders', () => {
  it('are called in order with the remaining nodes, and then score those', async () => {
    const { requests, extenders } = setup(
      {
        filterVerb: 'filter',
        nodeCacheCapable: true,
        responses: { filter: { NodeNames: ['b', 'c'], FailedAndUnresolvableNodes: { a: 'no licence' } } },
      },
      {
        filterVerb: 'filter',
        prioritizeVerb: 'prioritize',
        nodeCacheCapable: true,
        weight: 3,
        responses: {
          filter: { nodenames: ['b'], failedNodes: { c: 'too hot' } },
          prioritize: [{ host: 'b', score: 7 }],
        },
      },
    );
    const responses = await evaluate(extenders);
    expect(requests.map((args) => (args as { NodeNames: unknown }).NodeNames)).toEqual([
      ['a', 'b', 'c'],
      ['b', 'c'],
      ['b'],
    ]);
    const plugins = pluginsOf(responses);
    const snapshot = snapshotOf(...nodes);
    const verdicts = plugins.map(({ plugin }) => plugin.preFilter?.(view('p'), snapshot)?.filter);
    expect(verdicts[0]?.(nodeInfo('a'))).toEqual({ reasons: ['no licence'], unresolvable: true });
    expect(verdicts[1]?.(nodeInfo('c'))).toEqual({ reasons: ['too hot'], unresolvable: false });
    expect(verdicts.map((verdict) => verdict?.(nodeInfo('b')))).toEqual([undefined, undefined]);
    const scorer = plugins[1]!.plugin.preScore?.(view('p'), snapshot.nodes, snapshot);
    expect([plugins[1]!.weight, scorer?.score(nodeInfo('b'))]).toEqual([3, 70]);
  });

  it.each([
    [{ ignorable: true }, undefined],
    [{}, 'extender http://extender:1/: connection refused on port 1'],
    [{ responses: {} }, 'extender http://extender:1/: status 404'],
    [{ responses: { filter: { Error: 'no disk' } } }, 'extender http://extender:1/: no disk'],
  ])('fail the attempt on an error, unless ignorable: %j', async (more, error) => {
    expect((await evaluate(setup({ filterVerb: 'filter', ...more }).extenders)).error).toBe(error);
  });

  it('are called only for pods that request their managed resources', () => {
    const managedResources = [{ name: 'example.com/fpga' }];
    const extenders = [{ urlPrefix: 'http://extender:1', filterVerb: 'filter', managedResources }];
    const wants = view('wants', { requests: { 'example.com/fpga': '1' } });
    expect([wants, view('other')].map(({ shape }) => needsExtenders(extenders, shape))).toEqual([
      true,
      false,
    ]);
  });

  it('bind the pod, or fall back to the scheduler if ignorable', async () => {
    const binder = { bindVerb: 'bind' };
    expect(await setup({ ...binder, responses: { bind: {} } }).extenders.bind(view('p'), 'a')).toBe(true);
    expect(await setup({ ...binder, ignorable: true }).extenders.bind(view('p'), 'a')).toBe(false);
    expect(await setup().extenders.bind(view('p'), 'a')).toBe(false);
    await expect(setup(binder).extenders.bind(view('p'), 'a')).rejects.toThrow('connection refused');
  });

  it('select the preemption victims', async () => {
    const eviction = { node: 'a', victims: [pod('v'), pod('w')] };
    const agreed = async (reply: Reply | undefined): Promise<readonly string[] | undefined> => {
      const responses = reply === undefined ? {} : { responses: { preempt: reply } };
      const { extenders } = setup({ preemptVerb: 'preempt', nodeCacheCapable: true, ...responses });
      const uids = await extenders.processPreemption(pod('p'), view('p').shape, eviction);
      return uids && [...uids];
    };
    expect(await agreed({ NodeNameToMetaVictims: { a: { Pods: [{ UID: 'uid-of-w' }] } } })).toEqual([
      'uid-of-w',
    ]);
    expect(await agreed({ NodeNameToMetaVictims: {} })).toEqual([]);
    expect(await agreed(undefined)).toBeUndefined();
  });
});
