import { describe, expect, it } from 'vitest';

import { dataVerdictOf } from '../../../sim/checks/data/data-verdict.ts';
import { countFaults, hasDisturbed } from '../../../sim/checks/evidence/fault-counts.ts';
import { faultLine, withEvidence, withTimelineEvidence } from '../../../sim/live/fault-verdict.ts';
import { Recovery } from '../../../sim/live/data/recovery.ts';
import { isGap } from '../../../sim/scenario/effects.ts';

const always = [{ fromMillis: 0, untilMillis: Infinity }];
/** Returns a command every 100 ms. */
const commands = (fromMillis, untilMillis) =>
  Array.from({ length: (untilMillis - fromMillis) / 100 }, (_, i) => ({
    invokedMillis: fromMillis + 100 * i,
    completedMillis: fromMillis + 100 * i + 10,
  }));
const client = (name, sent = commands(0, 20_000)) => ({
  workload: 'set',
  name,
  podUid: name,
  commands: sent,
});
const failingAt = (millis) =>
  client('a', [
    ...commands(0, 20_000),
    { invokedMillis: millis, completedMillis: millis + 10, error: 'refused' },
  ]);
const during = { fromMillis: 5000, untilMillis: 10_000, hosts: [], flows: [] };
const cut = (...flows) => ({
  ...during,
  action: 'cut',
  kind: 'links',
  flows: flows.map(([from, to]) => ({ from, to, packets: 7 })),
});
const kill = (more?) => ({ ...during, action: 'kill-containers', kind: 'hosts', ...more });
const ended = (pod, more?) => ({ atMillis: 5010, pod, node: 'agent-1', ...more });

/** The client `a` uses `db`, which replicates to `replica`. Nothing uses `other`. */
function check(faults, more?) {
  const observed = {
    faults: faults.map((fault, index) => ({ ...fault, index, line: index + 1 })),
    events: [],
    clients: [client('a')],
    uptimes: new Map(['a', 'b'].map((pod) => [pod, always])),
    backends: [],
    ties: [
      ['a', 'db'],
      ['replica', 'db'],
    ],
    connections: [],
    servers: ['server-1'],
    testsServers: false,
    ...more,
  };
  const counts = countFaults(observed);
  const items = [
    ...faults.map(({ action }) => ({ kind: 'step', name: action })),
    { kind: 'expectation', name: 'set' },
    { kind: 'workload', name: 'service web' },
  ];
  const effects = withEvidence(
    items.map((item) => ({ ...item, tookEffect: true })),
    counts,
  );
  return {
    observed,
    counts,
    gaps: effects.flatMap(({ name, reason }) => (reason ? `${name}: ${reason}` : [])),
  };
}

const missed = (action) => [expect.stringMatching(`^${action}: it hit no packet and no process`)];

describe('a fault', () => {
  it("counts only the application's packets", () => {
    const { counts, gaps } = check([
      cut(['replica', undefined], [undefined, undefined], ['other', undefined]),
    ]);
    expect([counts.map(faultLine), gaps]).toEqual([
      ['`cut` (line 1, 5.0 s to 10.0 s): 7 packets and 0 processes of the application; 1 of 1 clients ran'],
      [],
    ]);
    expect(check([cut([undefined, undefined], ['other', undefined])]).gaps).toEqual(missed('cut'));
  });

  it('counts the packets for the backends of a Service', () => {
    expect(check([cut([undefined, 'other'])], { backends: ['other'] }).gaps).toEqual([]);
  });

  it('does not count the packets of a pod that only connects to the application, unless a command fails', () => {
    const fault = cut(['replica', 'db'], ['db', 'replica'], ['replica', undefined]);
    const connections = [
      ['a', 'db'],
      ['replica', 'db'],
    ];
    expect(check([fault], { connections }).gaps).toEqual(missed('cut'));
    expect(check([fault], { connections: [...connections, ['db', 'replica']] }).gaps).toEqual([]);
    expect(check([fault], { connections, clients: [failingAt(6000)] }).gaps).toEqual([]);
  });

  it('names the containers that it has hit', () => {
    const { counts } = check([kill()], { events: [ended('db', { container: 'db-0/redis' })] });
    expect(faultLine(counts[0])).toContain('1 processes of the application (db-0/redis);');
  });

  it('needs more than an instant', () => {
    expect(check([{ ...cut(['a', 'db']), untilMillis: 5020 }]).gaps).toEqual([
      expect.stringMatching(/^cut: it lasted less than/),
    ]);
  });

  it.each([
    ['a pod that nothing uses', kill(), ended('other')],
    ['another node', kill({ hosts: ['agent-2'] }), ended('db')],
    ['another time', kill(), ended('db', { atMillis: 4000 })],
    ['traffic with a pod that nothing uses', kill(), ended('db', { peers: ['other'] })],
    ['a new pod', kill(), ended('db', { isCreation: true })],
    ['a container that exits by itself', cut(), ended('db')],
  ])('does not count %s', (_title, fault, event) => {
    expect(check([fault], { events: [event] }).gaps).toEqual(missed(fault.action));
  });

  it('does not count the processes that a later fault ends, unless it is an operation', () => {
    const faults = [kill({ action: 'rollout', kind: 'operation' }), kill(), kill({ fromMillis: 6000 })];
    const { counts } = check(faults, { events: [ended('db', { atMillis: 6010 })] });
    expect(counts.map(({ processes }) => processes)).toEqual([1, 0, 1]);
  });

  it('must also hit in the run with a remedy', () => {
    const step = { kind: 'step', name: 'cut', tookEffect: true, isOptional: true };
    expect(withEvidence([step], check([cut()]).counts).filter(isGap)).toHaveLength(1);
  });

  it('of a server needs a workload that uses it', () => {
    const crash = kill({ action: 'crash', hosts: ['server-1'] });
    expect(check([crash]).gaps).toEqual(missed('crash'));
    expect(check([crash], { testsServers: true }).gaps).toEqual([]);
  });
});

describe('a timeline', () => {
  const exec = kill({ action: 'exec', kind: 'command' });
  function gapsOf(faults, more?) {
    const step = { kind: 'step', name: faults[0]?.action ?? 'patch', tookEffect: true };
    const { observed, counts } = check(faults, more);
    return withTimelineEvidence([step], counts, hasDisturbed(observed)).filter(isGap);
  }

  it('is a gap if none of its steps has affected the application', () => {
    const gap = [{ reason: expect.stringMatching(/^no step stopped or replaced a process/) }];
    expect(gapsOf([])).toMatchObject(gap);
    expect(gapsOf([exec], { events: [ended('other')], clients: [failingAt(2000)] })).toMatchObject(gap);
  });

  it('needs one process, or one command that fails during `exec`', () => {
    expect(gapsOf([], { events: [ended('db')] })).toEqual([]);
    expect(gapsOf([exec], { clients: [failingAt(6000)] })).toEqual([]);
  });

  it('leaves a fault to its own gap', () => {
    expect(gapsOf([cut()])).toEqual([]);
  });
});

describe('a client', () => {
  const hit = cut(['a', 'db']);
  const late = client('b', commands(11_000, 20_000));

  it('must send something during each fault, also during a command', () => {
    for (const fault of [hit, kill({ action: 'exec', kind: 'command' })])
      expect(check([fault], { clients: [client('a'), late] }).gaps).toEqual([
        expect.stringMatching(`^set: b sent nothing during \`${fault.action}\` on line 1`),
      ]);
  });

  it('of a Service must do so too', () => {
    const clients = [client('a'), { workload: 'service web', name: 'web', commands: commands(0, 4000) }];
    expect(check([hit], { clients }).gaps).toEqual([expect.stringMatching(/^service web: web sent nothing/)]);
  });

  it('need not while its pod is down, but another must', () => {
    const uptimes = new Map([['b', [{ fromMillis: 9000, untilMillis: Infinity }]]]);
    expect(check([hit], { clients: [client('a'), late], uptimes })).toMatchObject({
      counts: [{ clients: [{ ran: 1, down: 1, idle: [] }] }],
      gaps: [],
    });
    expect(check([hit], { clients: [late], backends: ['db'], uptimes }).gaps).toEqual([
      expect.stringMatching(/^set: all its clients were down/),
    ]);
  });

  it('has run if the fault stops it', () => {
    const uptimes = new Map([['a', [{ fromMillis: 0, untilMillis: 5010 }]]]);
    const more = { clients: [client('a', commands(0, 5000))], events: [ended('a')], uptimes };
    expect(check([kill()], more).gaps).toEqual([]);
  });
});

describe('the recovery', () => {
  /** Returns when a recovery of 10 s ends after a step at 4 s, with its outcome. */
  function recover(statusAt, settleMillis = 120_000) {
    let millis = 0;
    const pod = () => {
      const { isReady = true, restartCount = 0 } = statusAt(millis);
      const container = { name: 'db', ready: isReady, restartCount, state: { running: {} } };
      const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
      return {
        kind: 'Pod',
        metadata: { name: 'db', uid: 'db' },
        spec: { restartPolicy: 'Always', containers: [container] },
        status: { phase: 'Running', conditions, containerStatuses: [container] },
      };
    };
    const state = {
      list: ({ kind }) => (kind === 'Pod' ? [pod()] : kind === 'Job' ? (statusAt(millis).jobs ?? []) : []),
      containers: () => [{ container: 'db', ready: true }],
    };
    const recovery = new Recovery(state, settleMillis);
    for (; ; millis += 100) {
      recovery.observe(millis, false);
      if (millis === 4000) recovery.faultsCleared(millis, millis);
      const outcome = millis >= 4000 && recovery.outcome(10_000);
      if (outcome) return { millis, ...outcome };
    }
  }

  it('follows the last step', () => {
    expect(recover(() => ({}))).toEqual({ millis: 14_000, recoveryMillis: 4000 });
  });

  it('starts when the pods are ready again, also if their status shows the fault late', () => {
    for (const settleMillis of [120_000, 0])
      expect(recover((at) => ({ isReady: at < 6000 || at > 34_000 }), settleMillis).millis).toBe(44_000);
    expect(recover((at) => ({ restartCount: Number(at >= 9000) })).millis).toBe(19_000);
  });

  it('waits for a Job that a step has created, but not for one that ran from the start', () => {
    const job = (isOver) => ({
      metadata: { name: 'migrate', uid: 'migrate' },
      status: { conditions: isOver ? [{ type: 'Complete', status: 'True' }] : [] },
    });
    expect(recover((at) => ({ jobs: at < 3000 ? [] : [job(at > 22_000)] })).millis).toBe(32_000);
    expect(recover(() => ({ jobs: [job(false)] })).millis).toBe(14_000);
  });

  it('does not wait for a pod that was never ready', () => {
    expect(recover(() => ({ isReady: false }), 0).millis).toBe(14_000);
  });

  it('leaves a gap if the application does not settle again', () => {
    const { millis, ...outcome } = recover((at) => ({ isReady: at < 4000 }));
    const counts = { writesInTimeline: 9, writesAfterRecovery: 1, podsRead: 1, podsUnread: [] };
    expect([millis, dataVerdictOf('set', counts)]).toEqual([124_100, {}]);
    expect(dataVerdictOf('set', { ...counts, ...outcome }).gap).toMatch(
      /did not settle again: Pod db is not serving/,
    );
  });
});
