import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { ObservationBus } from '../../../sim/cluster/observations.ts';
import { awaitSettled } from '../../../sim/live/await-settled.ts';
import { findCrashGaps } from '../../../sim/live/crash-gaps.ts';
import { imageParts } from '../../../sim/live/images/report-images.ts';
import { LiveObjects } from '../../../sim/live/live-objects.ts';
import { PodLogs } from '../../../sim/live/record/pod-logs.ts';
import { createRunDirectory, runsMax } from '../../../sim/live/record/run-directory.ts';
import { rebaseManifests } from '../../../sim/runner/source.ts';
import { isStandIn, readImageSources } from '../../../sim/scenario/images.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';

const podOf = (name, image, status = {}) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'default', uid: name },
  spec: { nodeName: 'agent-1', restartPolicy: 'Always', containers: [{ name: 'c', image }] },
  status,
});

const running = (restartCount = 0) => ({
  phase: 'Running',
  conditions: [{ type: 'Ready', status: 'True' }],
  containerStatuses: [
    { name: 'c', ready: true, restartCount, state: { running: {} }, imageID: 'x@sha256:1' },
  ],
});

function parse(fields) {
  const objects = ['web', 'db'].map((name) => {
    return {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name },
      spec: { containers: [{ name: 'c', image: name }] },
    };
  });
  const scenario = {
    name: 's',
    modes: ['real'],
    cluster: { servers: 1, agents: 1 },
    objects,
    duration: '1s',
  };
  const text = JSON.stringify({ ...scenario, expect: { finally: [{ settled: true }] }, ...fields });
  return parseScenario(text, 'dir/s.yaml', () => '');
}

function temporaryDirectory() {
  const directory = fs.mkdtempSync(join(tmpdir(), 'real-images-'));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  return directory;
}

const changed = (object) => ({ type: 'object-changed', change: 'MODIFIED', object, revision: 2 });

describe('the key images', () => {
  it('has paths that are relative to the scenario, also in a copy elsewhere', () => {
    const images = [
      'a.tar',
      { archive: '/b.tar', name: 'b:1' },
      { 'stand-in': 'db' },
      { registries: 'r.yaml' },
    ];
    const { value } = parse({ images });
    expect(value.images).toEqual({
      archives: [
        { path: 'dir/a.tar', index: 0 },
        { path: '/b.tar', name: 'b:1', index: 1 },
      ],
      standIns: [{ pattern: 'db', index: 2 }],
      registries: [{ path: 'dir/r.yaml', index: 3 }],
    });
    expect(rebaseManifests(value.raw, 'dir', '.').images).toEqual([
      'dir/a.tar',
      ...images.slice(1, 3),
      { registries: 'dir/r.yaml' },
    ]);
  });

  it.each([
    ['redis', 'docker.io/library/redis:7@sha256:1', true],
    ['redis', 'my-redis:7', false],
    ['redis', 'redis/tools:7', false],
    ['redis:7', 'redis:8', false],
    ['a.io/*', 'a.io/team/app:1', true],
    ['a.io/*', 'axio/app', false],
    ['*', 'host', false],
  ])('matches the stand-in %s with %s: %s', (pattern, image, isMatch) => {
    expect(isStandIn(readImageSources([{ 'stand-in': pattern }], ''), image)).toBe(isMatch);
  });

  it.each([
    [{ modes: ['sim'], images: ['a.tar'] }, 'images applies only to real runs'],
    [{ images: [{ registries: 'a' }, { registries: 'b' }] }, 'images[1] is a second file of registries'],
    [{ images: [{ 'stand-in': 'a', name: 'b' }] }, 'name'],
    [{ behaviours: [{ image: 'web', start: '1s' }] }, 'behaviours have no effect on real images'],
  ])('rejects %j', (fields, message) => {
    expect(parse(fields).error).toEqual([expect.stringContaining(message)]);
  });
});

describe('the report of images', () => {
  function reportOf(fields) {
    const bus = new ObservationBus(() => 0, []);
    const notices = [];
    const images = [{ image: 'web', source: 'archive', digest: 'sha256:2' }];
    const [part] = imageParts({
      scenario: parse(fields).value,
      bus,
      images,
      notice: (one) => notices.push(one),
    });
    for (const name of ['web', 'db', 'sidecar']) bus.emit(changed(podOf(name, name, running())));
    return { ...part.close().report, notices, gaps: [...bus.state.gaps].map(({ text }) => text) };
  }

  it('names the images that no manifest has, and a stand-in that matches nothing', () => {
    expect(reportOf({ images: [{ 'stand-in': 'db' }, { 'stand-in': 'bd' }] })).toEqual({
      images: [
        { image: 'web', source: 'archive', digest: 'sha256:2' },
        { image: 'db', source: 'stand-in' },
        { image: 'sidecar', source: 'node', digest: 'sha256:1' },
      ],
      notices: [expect.stringContaining('no image matches the stand-in bd')],
      gaps: [],
    });
  });

  it.each([
    [['real'], { image: 'db', start: '1s' }, [], []],
    [['real'], { image: 'web', start: '1s' }, [], ['a behaviour had no effect']],
    [['sim', 'real'], { image: 'web', stop: '1s' }, ['did not follow these behaviours'], []],
    [['sim', 'real'], { image: 'web', fail: { readiness: 'always' } }, [], ['`fail` of a behaviour']],
  ])('in the modes %j accounts for the behaviour %j', (modes, behaviour, notices, gaps) => {
    expect(reportOf({ modes, images: [{ 'stand-in': 'db' }], behaviours: [behaviour] })).toMatchObject({
      notices: notices.map((text) => expect.stringContaining(text)),
      gaps: gaps.map((text) => expect.stringContaining(text)),
    });
  });
});

describe('the conditions of a real run', () => {
  function follow(fields = {}, now = () => 0) {
    const scenario = parse(fields).value;
    const live = new LiveObjects(scenario, now);
    const put = (pod) => {
      live.bus.emit(changed(pod));
      live.containers.follow(changed(pod));
    };
    const lines = [{ unixMillis: 0, text: 'no such table' }];
    const podLogs = { collect() {}, logs: () => [{ container: 'c', run: 0, lines }] };
    const settle = () =>
      awaitSettled(scenario, {
        state: live.bus.state,
        podLogs,
        catchUp: async () => {},
        isOver: () => false,
      });
    return { live, put, settle };
  }

  it('count a container as ended from a crash until its status shows a restart', () => {
    const { live, put } = follow({ timeline: [{ when: { settled: true }, heal: 'all' }] });
    const [settled] = live.expectations.conditions.values();
    const results = [
      () => put(podOf('web', 'web', running())),
      () => live.containers.end(({ node }) => node === 'agent-1'),
      () => put(podOf('web', 'web', running())),
      () => put(podOf('web', 'web', running(1))),
    ].map((change) => (change(), settled.holds));
    expect(results).toEqual([true, false, false, true]);
  });

  it('apply `from: 0s` only once the timeline has started', () => {
    let now = 0;
    const { live, put } = follow({ expect: { always: [{ settled: true, from: '0s' }] } }, () => now);
    put(podOf('web', 'web'));
    expect(live.bus.violations).toEqual([]);
    now = 1;
    live.bus.emit({ type: 'tick' });
    expect(live.bus.violations).toMatchObject([{ checker: 'settled' }]);
  });

  const waiting = (reason) => ({
    containerStatuses: [{ name: 'c', image: 'web', restartCount: 0, state: { waiting: { reason } } }],
  });

  it('end a start that never settles with reasons and log lines', async () => {
    const { put, settle } = follow({ 'settle-timeout': '50ms' });
    put(podOf('web', 'web', waiting('CrashLoopBackOff')));
    await expect(settle()).rejects.toThrow(
      /did not settle.*\nPod default\/web: .*CrashLoopBackOff\n {2}c \| no such table$/,
    );
  });

  it('end the start at once if a node cannot pull an image', async () => {
    const { put, settle } = follow();
    put(podOf('web', 'web', waiting('ErrImagePull')));
    await expect(settle()).rejects.toThrow('cannot get the image web');
  });
});

describe('the record of a real run', () => {
  it('has the last lines of a removed pod, across a rotation', () => {
    const disk = temporaryDirectory();
    const directory = join(disk, 'var/log/pods/default_web_u1/c');
    const [file, logs] = [join(directory, '0.log'), new PodLogs([{ pathOf: (path) => join(disk, path) }])];
    const append = (text) => fs.appendFileSync(file, `2030-01-01T00:00:00.5Z ${text}\n`);
    fs.mkdirSync(directory, { recursive: true });
    append('stdout P fir');
    logs.collect();
    append('stdout F st');
    fs.renameSync(file, `${file}.1`);
    append('stderr F second');
    logs.collect();
    append('stdout F last');
    fs.rmSync(join(disk, 'var/log/pods'), { recursive: true });
    logs.collect();
    const lines = ['first', 'second', 'last'].map((text) => ({ text, unixMillis: Date.UTC(2030, 0) + 500 }));
    expect(logs.logs()).toMatchObject([{ namespace: 'default', pod: 'web', container: 'c', run: 0, lines }]);
    expect(fs.readdirSync(join(disk, 'var/log/kept'))).toEqual([]);
  });

  it('replaces only the oldest of the runs that it has created', () => {
    const parent = temporaryDirectory();
    const names = Array.from({ length: runsMax }, (_, i) => `20000101T${100_000 + i}-s-abcdef`);
    for (const name of ['0-mine', ...names]) fs.mkdirSync(join(parent, name));
    createRunDirectory('s', parent);
    expect(fs.readdirSync(parent).toSorted().slice(0, -1)).toEqual(['0-mine', ...names.slice(1)]);
  });
});

describe('a crash of an agent', () => {
  const claim = (mode) => ({
    kind: 'StatefulSet',
    spec: { volumeClaimTemplates: [{ spec: { accessModes: [mode] } }] },
  });
  const pod = (volume) => ({ kind: 'Pod', spec: { volumes: [{ name: 'data', ...volume }] } });
  const filling = [{ action: { real: { needs: () => ['volumes'] } } }];

  it.each([
    ['the disks are directories', { object: claim('ReadWriteOnce') }],
    ['the disks are directories', { object: pod({ hostPath: { path: '/data' } }) }],
    ['the disks are directories', { object: pod({ persistentVolumeClaim: { claimName: 'a' } }) }],
    ['the disks are directories', { object: pod({ ephemeral: { volumeClaimTemplate: {} } }) }],
    ['the disks are directories', { object: { kind: 'Db', spec: { storage: { volumeClaimTemplate: {} } } } }],
    [undefined, { object: pod({ emptyDir: {} }) }],
    [undefined, { object: pod({ hostPath: { path: '/data' } }), hasDisks: true, timeline: filling }],
    ['the disks are directories', { workload: { set: [{ in: {}, add: 'a', read: 'b' }] } }],
    ['claims are in memory', { object: claim('ReadWriteOnce'), hasDisks: true, timeline: filling }],
    ['all claims are in one directory', { object: claim('ReadWriteMany'), hasDisks: true }],
    [undefined, { object: claim('ReadWriteOnce'), hasDisks: true }],
    [undefined, { object: claim('ReadWriteOnce'), source: 'stand-in' }],
    [undefined, { object: claim('ReadWriteOnce'), hasCrashed: false }],
    [undefined, {}],
  ])('has the gap %s in case %#', (cause, given) => {
    const { object = {}, workload = {}, timeline = [] } = given;
    const { hasDisks = false, hasCrashed = true, source = 'archive' } = given;
    const gaps = findCrashGaps(
      {
        cluster: { agents: 1 },
        workload,
        timeline,
        versions: [{ object, resource: { kind: object.kind, isCustom: object.kind === 'Db' } }],
      },
      { members: [], agents: [{ hasCrashed }], hasDisks, images: [{ source }] },
    );
    expect(gaps.map(({ text }) => text)).toEqual(
      cause === undefined ? [] : [expect.stringContaining(`because ${cause}`)],
    );
  });
});

it.each([
  ['its members are plain processes', { hasDisks: true }],
  ['the disks are directories', { agents: 1 }],
  [undefined, { agents: 1, hasDisks: true }],
  [undefined, { hasCrashed: false }],
  [undefined, { workload: {} }],
])('has the gap %s after a crash of a member in case %#', (cause, given) => {
  const { agents, workload = { kv: {} }, hasDisks = false, hasCrashed = true } = given;
  const gaps = findCrashGaps(
    { cluster: { agents }, workload },
    { members: [{ hasCrashed }], agents: [], hasDisks, images: [] },
  );
  expect(gaps.map(({ text }) => text)).toEqual(
    cause === undefined ? [] : [expect.stringContaining(`the store, because ${cause}`)],
  );
});
