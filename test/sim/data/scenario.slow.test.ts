import { describe, expect, it } from 'vitest';

import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { deployment, object, parse, run, served } from '../scenario/application-objects.ts';

const objects = [deployment('client')];
const entry = { in: { pods: { app: 'client' } }, read: 'cat s' };
const set = [{ ...entry, add: 'echo "$VALUE" >>s' }];
const job = object('batch/v1', 'Job', 'verify', {
  spec: {
    backoffLimit: 0,
    template: { spec: { restartPolicy: 'Never', containers: [{ name: 'verify', image: 'verify' }] } },
  },
});

it('needs no name, cluster, expect or duration for a real run', () => {
  const text = JSON.stringify({ modes: ['real'], objects, workload: { set } });
  expect(parseScenario(text, 'tests/2_My Test.yaml', () => '').value).toMatchObject({
    name: 'my-test',
    cluster: { servers: 1, agents: 3 },
    durationMillis: 0,
  });
});

it.each([
  [{ workload: { set: [entry] } }, /set\[0\].*add/],
  [
    { workload: { set: [{ ...set[0], in: { pods: { app: 'other' } } }] } },
    /in selects nothing: no pod in `objects` has/,
  ],
  [{ workload: { set: [{ ...set[0], in: {} }] } }, /exactly one of `pod` and `pods`/],
  [{ workload: { set: [{ ...set[0], in: { ...entry.in, container: 'x' } }] } }, /no container x; use client/],
  [{ workload: { set: [{ ...set[0], every: '1ms' }] } }, /every is too short/],
  [{ workload: { set }, expect: { effects: false } }, /could pass without a single write/],
  [{ timeline: [{ at: '1s', exec: { pod: 'db-0', command: ['true'] } }] }, /exec selects nothing/],
  [{ timeline: [{ at: '1s', exec: { ...entry.in, command: [] } }] }, /exec\.command/],
  [{ expect: { finally: [{ 'job-succeeded': 'verify' }] } }, /creates no Job default\/verify/],
  [
    { objects: served('web'), workload: { service: [{ name: 'web', protocol: 'tcp', path: '/' }] } },
    /need HTTP/,
  ],
])('rejects %j', (fields, message) => {
  expect(parse({ objects, ...fields }).error).toEqual([expect.stringMatching(message)]);
});

it('accepts a label that the application may add to its pods', () => {
  const rules = [{ apiGroups: [''], resources: ['pods'], verbs: ['patch'] }];
  const role = object('rbac.authorization.k8s.io/v1', 'Role', 'db', { rules });
  const accepts = (more, pods) =>
    parse({ objects: [...objects, ...more], timeline: [{ at: '1s', cut: { pods } }] }).ok;
  expect([accepts([role], { role: 'primary' }), accepts([], { role: 'primary' })]).toEqual([true, false]);
  expect(accepts([role], { role: 'primary', app: 'other' })).toBe(false);
});

describe('in simulation', () => {
  it('commands are gaps that point to --real', async () => {
    const { violations, untested } = await run({
      objects,
      workload: { set, register: [{ ...entry, write: 'true' }] },
      timeline: [{ at: '5s', exec: { ...entry.in, command: 'true' } }],
    });
    expect(violations).toEqual([]);
    expect(untested).toEqual(
      ['exec', 'set', 'register'].map((name) => expect.stringMatching(`: ${name} .*--real`)),
    );
  });

  it("a Job's success is a result only with a behaviour", async () => {
    const runJob = (behaviours) =>
      run({
        objects: [job],
        behaviours,
        expect: { finally: [{ 'job-succeeded': 'verify' }], within: '10s' },
      });
    const exit = (code) => [{ image: 'verify', exit: { after: '1s', code } }];
    expect((await runJob([])).untested).toEqual([
      expect.stringMatching(/job-succeeded was not exercised.*--real/),
    ]);
    const passed = await runJob(exit(0));
    expect([passed.violations, passed.untested]).toEqual([[], undefined]);
    expect((await runJob(exit(1))).violations).toMatchObject([
      {
        checker: 'job-succeeded',
        message: expect.stringMatching(/^Job default\/verify has failed: .*backoff limit/),
      },
    ]);
  });
});
