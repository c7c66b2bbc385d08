import { describe, expect, it } from 'vitest';

import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { actorOf, electedComponentOf } from '../../../../sim/cluster/api-request.ts';
import { apiPathOf } from '../../../../sim/cluster/guests/api-route.ts';
import { GuestOutput } from '../../../../sim/cluster/guests/guest-output.ts';
import {
  account,
  configMapsPath,
  deployment,
  listConfigMaps,
  parseScripted,
  runScripted,
  scenarioWith,
  send,
} from './scripted-guest.ts';

const configMap = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } });

describe('a controller on its own host', () => {
  it('has the permissions of its service account, and its output and denials are reported', async () => {
    const statuses: number[] = [];
    const report = await runScripted(scenarioWith({ args: ['-v'], env: { A: 'b' } }), async (guest) => {
      statuses.push((await send(guest, 'POST', configMapsPath, configMap('a'))).status);
      const protobuf = { accept: 'application/vnd.kubernetes.protobuf' };
      statuses.push((await send(guest, 'GET', '/api/v1/secrets', undefined, protobuf)).status);
      statuses.push((await send(guest, 'DELETE', '/api/v1/namespaces/default/pods/x')).status);
      // The simulator's own observers must tolerate any body.
      const url = `http://kubernetes.default.svc${configMapsPath}/a`;
      statuses.push(
        (await guest.request({ url, method: 'DELETE', headers: {}, body: encodeUtf8('{') })).status,
      );
      guest.write('stdout', `${guest.args.join()} `);
      guest.write('stdout', `${guest.env['A']}\n`);
    });
    expect(report.violations).toEqual([]);
    expect(statuses).toEqual([201, 403, 403, 400]);
    const denied = 'controller app was denied a request: User "system:serviceaccount:default:app" cannot';
    expect(report.notices).toEqual([
      `${denied} list resource "secrets" in API group "" at the cluster scope`,
      `${denied} delete resource "pods" in API group "" in the namespace "default"`,
    ]);
    expect(report.log).toContainEqual(expect.stringMatching(/^ +\d+\.\d{6}s app +info {2}-v b$/));
  });

  it('starts again after it exits, and stays down after a crash until its host restarts', async () => {
    const starts: number[] = [];
    const timeline = [
      { at: '5s', crash: 'app' },
      { at: '8s', restart: 'app' },
    ];
    const report = await runScripted(
      scenarioWith({}, { timeline, duration: '9s' }),
      async ({ clock, write }) => {
        starts.push((clock.wallMillis() / 1000) % 60);
        write('stderr', 'no luck\nmain.run\n\tmain.go:7');
        return starts.length === 1 ? 3 : undefined;
      },
    );
    expect(starts).toEqual([expect.any(Number), expect.closeTo(starts[0] + 1, 1), expect.closeTo(8, 1)]);
    expect(report.notices).toContain('controller app exited with code 3: no luck');
  });

  it('is refused by a Service, a pod and an upgrade, and goes on', async () => {
    const codes: string[] = [];
    const hosts = [
      'db.shop.svc:15672',
      'db-0.db.shop.svc.cluster.local',
      'db.default',
      '10.96.0.7',
      '10.244.1.2:80',
      'example.invalid',
    ];
    const report = await runScripted(scenarioWith({}), async (guest) => {
      for (const host of hosts)
        await guest
          .request({ url: `http://${host}/api`, method: 'GET', headers: {}, body: emptyBytes })
          .catch(({ code }) => codes.push(code));
      await send(guest, 'GET', '/api/v1/namespaces/default/pods/a/exec', undefined, {
        upgrade: 'websocket',
      }).catch(({ code }) => codes.push(code));
    });
    expect(report.violations).toEqual([]);
    expect(codes).toEqual(Array(hosts.length + 1).fill('ECONNREFUSED'));
    expect(report.notices).toEqual([
      'controller app sent no request to the API server',
      expect.stringContaining('app was refused connections to Services and pods'),
      expect.stringContaining('app was refused an attempt to send a request to example.invalid:80'),
      expect.stringContaining('app was refused exec, attach or port forwarding'),
    ]);
  });

  it('moves to another API server when its own has failed', async () => {
    const timeline = [1, 2, 3].flatMap((n) => [
      { at: `${1 + 3 * n}s`, kill: `server-${n}` },
      { at: '+1s', restart: `server-${n}` },
    ]);
    const cluster = { servers: 3, agents: 0, timing: 'fast' };
    const results = new Set<unknown>();
    await runScripted(scenarioWith({}, { cluster, timeline }), async (guest) => {
      while (await guest.clock.sleep(330))
        results.add(
          await send(guest, 'GET', '/version').then(
            ({ status }) => status,
            ({ code }) => code,
          ),
        );
    });
    expect(results).toContain(200);
    expect(results).not.toContain('ECONNREFUSED');
  });

  it('is not mistaken for the controller manager if its account is in kube-system', async () => {
    const objects = account.map((one) => ({
      ...one,
      ...(one.kind === 'ServiceAccount' && { metadata: { name: 'app', namespace: 'kube-system' } }),
      ...(one.subjects && { subjects: [{ ...one.subjects[0], namespace: 'kube-system' }] }),
    }));
    const text = scenarioWith(
      { serviceAccount: 'kube-system/app' },
      { objects: [...objects, configMap('a')] },
    );
    let status;
    const report = await runScripted(text, async (guest) => {
      ({ status } = await send(guest, 'DELETE', `${configMapsPath}/a`));
    });
    expect([status, report.violations]).toEqual([200, []]);
    expect(report.writes.map((write) => [actorOf(write), electedComponentOf(write)])).toEqual([
      ['app', undefined],
    ]);
  });
});

describe('a controller in pods', () => {
  it("has the container's arguments, environment, mounts and token, passes probes and receives SIGTERM", async () => {
    const container = {
      command: ['/manager'],
      args: ['--level=$(LEVEL)', '--metrics-bind-address=:8443'],
      env: [{ name: 'LEVEL', value: '2' }],
      volumeMounts: [{ name: 'config', mountPath: '/etc/app' }],
      livenessProbe: { httpGet: { path: '/healthz', port: 8081 }, periodSeconds: 1, failureThreshold: 1 },
    };
    const objects = [
      ...account,
      { ...configMap('config'), data: { 'app.yaml': 'text' } },
      deployment(container, { volumes: [{ name: 'config', configMap: { name: 'config' } }] }),
    ];
    const timeline = [{ at: '8s', delete: { deployment: 'app' } }];
    const text = scenarioWith({ image: 'example/app', args: ['-x'] }, { objects, timeline, duration: '10s' });
    let seen;
    const report = await runScripted(text, async (guest) => {
      const file = decodeUtf8(guest.files.find('/etc/app/app.yaml')?.content ?? emptyBytes);
      seen = [guest.args, guest.env['LEVEL'], guest.hostname, file, await listConfigMaps(guest)];
      await new Promise<void>((resolve) => guest.onTerminate(resolve));
      await guest.clock.sleep(100);
      return 7;
    });
    expect(seen).toEqual([
      ['--level=2', '--metrics-bind-address=0', '-x'],
      '2',
      expect.stringMatching(/^app-/),
      'text',
      ['config'],
    ]);
    expect(report.violations).toEqual([]);
    expect(report.controllers).toMatchObject([{ starts: 1, exits: [{ code: 7 }] }]);
  });

  it('loses only its container at a crash-at-write, and its name selects its node', async () => {
    const timeline = [
      { at: '0s', 'crash-at-write': { component: 'app', nth: 2 } },
      { at: '20s', pause: { host: 'app', for: '10ms' } },
    ];
    const found: string[][] = [];
    const report = await runScripted(scenarioWith({ image: 'app' }, { timeline }), async (guest) => {
      found.push(await listConfigMaps(guest));
      for (const name of ['a', 'b', 'c']) await send(guest, 'POST', configMapsPath, configMap(name));
    });
    expect(found).toEqual([[], ['a', 'b']]);
    expect(report.faults).toEqual({ 'crash-after-write': 1, pause: 1 });
    expect(report.log).toContainEqual(expect.stringContaining('action=pause hosts=agent-1'));
  });
});

describe('perturbations of informers', () => {
  it('rejects a streaming list at a stale server, and serves the list that follows from the past', async () => {
    const timeline = [
      { at: '3s', 'stale-list': { component: 'app', for: '4s' } },
      { at: '+0s', apply: configMap('new') },
      { at: '4s', restart: 'app' },
    ];
    const stream =
      '?watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true';
    const seen: unknown[] = [];
    await runScripted(scenarioWith({}, { timeline }), async (guest) => {
      const { status } = await send(guest, 'GET', configMapsPath + stream);
      seen.push([status, await listConfigMaps(guest, '?resourceVersion=0'), await listConfigMaps(guest)]);
    });
    expect(seen).toEqual([
      [200, [], []],
      [422, [], ['new']],
    ]);
  });

  it('expires a watch that prefers protobuf with an event that the client can decode', async () => {
    const timeline = [{ at: '4s', 'skip-events': { component: 'app', resource: 'configmaps', for: '1s' } }];
    const seen: string[] = [];
    await runScripted(scenarioWith({}, { timeline }), async (guest) => {
      const accept = 'application/vnd.kubernetes.protobuf, */*';
      const { headers, body } = await send(guest, 'GET', `${configMapsPath}?watch=true`, undefined, {
        accept,
      });
      seen.push(headers['content-type']);
      for await (const chunk of body) seen.push(JSON.parse(decodeUtf8(chunk)).type);
    });
    expect([seen[0], seen.at(-1)]).toEqual(['application/json', 'ERROR']);
  });
});

describe('a controller that misbehaves', () => {
  it.each([
    ['escape', async (guest) => guest.escape('use the real clock'), 'tried to use the real clock, but'],
    ['panic', async (guest) => guest.panic('nil map'), 'panicked: nil map'],
    ['memory', async () => {}, 'exceeded its memory limit of 64 MiB'],
  ])('fails the run with controller-%s', async (kind, script, message) => {
    const memoryBytes = () => (kind === 'memory' ? 2 ** 27 : 0);
    const { violations } = await runScripted(scenarioWith({ memoryLimit: '64Mi' }), script, memoryBytes);
    expect(violations).toMatchObject([
      { checker: `controller-${kind}`, message: expect.stringContaining(`controller app ${message}`) },
    ]);
  });

  it('is stopped if it spins in microtasks, and leaves the thread usable', async () => {
    const spin = async ({ clock }) => {
      for (;;) await clock.wallMillis();
    };
    const { violations } = await runScripted(scenarioWith({ spinLimit: '1s' }), spin);
    expect(violations).toMatchObject([{ checker: 'controller-spin', where: 'app' }]);
    expect(Date.now()).toBeGreaterThan(0);
    expect((await runScripted(scenarioWith({}), async () => {})).violations).toEqual([]);
  });
});

describe('validation of controllers', () => {
  it.each([
    [{ name: 'leader' }, {}, 'controllers[0].name is leader, which already names'],
    [{ name: 'scheduler' }, {}, 'already names a host, role or component'],
    [{ serviceAccount: 'default/ap' }, {}, 'has no ServiceAccount default/ap'],
    [{ image: 'other' }, {}, 'no container in `objects` has that image; use one of example/app:v1'],
    [{ image: 'app', serviceAccount: 'app' }, {}, 'cannot be combined with `image`'],
    [{ memoryLimit: 'much' }, {}, 'expected a quantity such as 256Mi'],
    [{ spinLimit: '0s' }, {}, 'expected a duration such as 30s'],
    [{}, { cluster: { store: 3 }, objects: [] }, 'controllers requires API servers'],
    [{}, { modes: ['real'] }, 'controllers is only available in simulation'],
    [
      {},
      { timeline: [{ at: '1s', 'lose-response': { component: 'ap' } }] },
      'unknown component ap; use app,',
    ],
    [
      {},
      { timeline: [{ at: '1s', 'lose-response': { component: 'app', resource: 'x' } }] },
      'unknown resource x',
    ],
  ])('rejects %j with %j', (controller, others, message) => {
    expect(parseScripted(scenarioWith(controller, others)).error).toEqual([expect.stringContaining(message)]);
  });

  it('accepts references to objects that only a controller can create', () => {
    const text = scenarioWith(
      { image: 'app' },
      {
        behaviours: [{ image: 'postgres', start: '1s' }],
        timeline: [
          { at: '1s', delete: { statefulset: 'db' } },
          { at: '2s', 'kill-containers': { pods: { app: 'db' } } },
        ],
        expect: { finally: [{ 'pods-running': { labels: { app: 'db' }, count: 1 } }] },
      },
    );
    expect(parseScripted(text)).toMatchObject({ ok: true });
  });
});

it.each([
  ['https://10.96.0.1:443/api?a=b#c', '/api?a=b'],
  ['http://kubernetes.default.svc.cluster.local', '/'],
  ['https://127.96.0.1/apis', '/apis'],
  ['https://10.96.0.1@example.invalid/', undefined],
  ['https://kubernetes.invalid/', undefined],
  ['ws://10.96.0.1/', undefined],
])('finds the API path of %s', (url, path) => {
  expect(apiPathOf(url, '127.96.0.1')).toBe(path);
});

it('splits output into lines of bounded length, for each stream', () => {
  const lines: string[] = [];
  const output = new GuestOutput((line) => lines.push(line));
  output.write('stdout', 'a');
  output.write('stderr', 'b\nc');
  output.write('stdout', `d\n${'x'.repeat(20_000)}`);
  output.flush();
  expect(lines.map((line) => (line.length > 9 ? line.length : line))).toEqual(['b', 'ad', 16_384, 3616, 'c']);
});
