import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, describe, expect, it } from 'vitest';

import { runTimedSimulation } from '../../../../sim/runner/scenario-run.ts';
import { configMapsPath, parseScripted, runScripted, scenarioWith, send } from './scripted-guest.ts';
import { loadRawScenario, loadScenario, sourceText } from '../../../../sim/runner/source.ts';
import { scenarioSourceOf, selectSource } from '../../../../sim/dispatch/source.ts';

const lean = { servers: 1, agents: 1, 'control-plane': 'lean' };
const replacing = (replaces: string[], others: object = {}): string =>
  scenarioWith({ replaces, serviceAccount: undefined }, { cluster: lean, ...others });
const podSpec = { containers: [{ name: 'main', image: 'web' }] };
const pod = (name: string) => ({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: podSpec });

describe('a guest that replaces built-in components', () => {
  it("has each controller's permissions, and receives the faults that are aimed at it", async () => {
    const timeline = [{ at: '2s', 'reject-write': { component: 'job' } }];
    const results: unknown[] = [];
    const report = await runScripted(replacing(['job', 'cronjob'], { timeline }), async (guest) => {
      await guest.clock.sleep(3000);
      results.push(guest.env['DRYDOCK_REPLACES'], (await send(guest, 'GET', configMapsPath)).status);
      for (const name of ['cronjob', 'job', 'job', 'replicaset']) {
        const path = '/api/v1/namespaces/default/pods?dryRun=All';
        results.push((await send(guest, 'POST', path, pod('a'), { authorization: `Bearer ${name}` })).status);
      }
    });
    expect(report.violations).toEqual([]);
    expect(results).toEqual(['job,cronjob', 200, 403, 500, 201, 401]);
    expect(report.notices).toContainEqual(expect.stringMatching(/is not checked by no-zombie-writes/));
  });

  it('switches only the replaced controllers off', async () => {
    const labels = { app: 'web' };
    const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podSpec } };
    const objects = [{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec }];
    const { violations } = await runScripted(replacing(['replicaset'], { objects }), async () => {});
    expect(violations).toMatchObject([
      { checker: 'cluster-converges', message: expect.stringContaining('ReplicaSet default/web-') },
    ]);
  });

  it("may back off for as long as Kubernetes' work queues do", async () => {
    const labels = { app: 'web' };
    const spec = {
      replicas: 0,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: podSpec },
    };
    const objects = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata: { name: 'web' }, spec }];
    const path = '/apis/apps/v1/namespaces/default/replicasets/web/status';
    const report = await runScripted(replacing(['replicaset'], { objects }), async (guest) => {
      for (const [millis, replicas] of [
        [3000, 1],
        [100_000, 0],
      ]) {
        await guest.clock.sleep(millis);
        const set = { ...objects[0], status: { replicas, observedGeneration: 1 } };
        await send(guest, 'PUT', path, set, { authorization: 'Bearer replicaset' });
      }
    });
    expect(report.violations).toEqual([]);
    expect(report.simulatedMillis).toBeGreaterThan(100_000);
  });

  it('is not blamed for the IPAddresses that disappear with a collection of Services', async () => {
    const team = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'team' } };
    const service = {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'web', namespace: 'team' },
      spec: { ports: [{ port: 80 }] },
    };
    const text = replacing(['namespace'], {
      objects: [team, service],
      timeline: [{ at: '2s', delete: { namespace: 'team' } }],
    });
    const { checkers, writes } = await runScripted(text, async (guest) => {
      await guest.clock.sleep(3000);
      await send(guest, 'DELETE', '/api/v1/namespaces/team/services', undefined, {
        authorization: 'Bearer namespace',
      });
    });
    expect(writes).toMatchObject([{ verb: 'deletecollection' }, { verb: 'deletecollection' }]);
    expect(checkers['justified-deletions']).toBe('held');
  });

  it.each(['crash', 'cut'])('runs only on the leader, and moves after a %s', async (fault) => {
    const cluster = { servers: 3, agents: 0, timing: 'fast' };
    const timeline = [{ at: '5s', [fault]: 'controller-leader' }];
    const hosts: string[] = [];
    await runScripted(
      replacing(['job'], { cluster, timeline, duration: '20s' }),
      async ({ clock, hostname }) => {
        for (;;) {
          if (hosts.at(-1) !== hostname) hosts.push(hostname);
          await clock.sleep(100);
        }
      },
    );
    expect(hosts).toEqual([expect.stringMatching(/^server-/), expect.stringMatching(/^server-/)]);
  });

  it('starts again after an exit, unless it lacks a component', async () => {
    const codes = [1, 64];
    const { violations } = await runScripted(replacing(['ttl']), async ({ write }) => {
      write('stderr', 'no such controller\n');
      return codes.shift();
    });
    expect(violations).toMatchObject([
      { checker: 'scenario', message: 'controller app cannot replace ttl: no such controller' },
    ]);
  });

  it.each([
    [replacing(['deploymnt']), /unknown component "deploymnt".*did you mean .?deployment/],
    [scenarioWith({ replaces: ['job'] }), /cannot be combined with `image` or `serviceAccount`/],
    [
      replacing(['scheduler'], { cluster: { ...lean, placement: 'worst' } }),
      /placement configures drydock's scheduler/,
    ],
    [
      replacing([], {
        controllers: ['workloads', 'job'].map((name) => ({
          name: `my-${name}`,
          program: 'a',
          replaces: [name],
        })),
      }),
      /has job, which an earlier controller replaces too/,
    ],
  ])('rejects invalid scenario %#', (text, message) => {
    expect(parseScripted(text).error).toEqual([expect.stringMatching(message)]);
  });
});

describe('--replace', () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-replace-'));
  afterAll(() => rmSync(directory, { recursive: true }));
  const program = join(directory, 'scheduler.mjs');
  writeFileSync(
    program,
    `const pods = 'https://kubernetes.default.svc/api/v1/namespaces/default/pods';
    setInterval(async () => {
      for (const { metadata } of (await (await fetch(pods + '?fieldSelector=spec.nodeName=')).json()).items) {
        const body = JSON.stringify({ apiVersion: 'v1', kind: 'Binding', metadata, target: { name: 'agent-1' } });
        await fetch(pods + '/' + metadata.name + '/binding', { method: 'POST', headers: { 'content-type': 'application/json' }, body });
      }
    }, 3000);`,
  );
  const flags = { replace: 'scheduler', with: program };

  it.each([
    ['agent-1', []],
    ['agent-2', ['valid-placement']],
  ])("checks a program's binding of a pod that needs %s", async (node, violated) => {
    const file = join(directory, 'scenario.yaml');
    const objects = [{ ...pod('a'), spec: { ...podSpec, nodeSelector: { 'kubernetes.io/hostname': node } } }];
    const expectations = { finally: [{ 'pods-running': { count: 1 } }] };
    writeFileSync(
      file,
      JSON.stringify({
        name: 'a',
        cluster: { ...lean, agents: 2 },
        objects,
        expect: expectations,
        duration: '5s',
      }),
    );
    const { violations } = await runTimedSimulation(loadScenario(selectSource(file, flags), 1), {
      seed: 1,
      twice: true,
    });
    expect(violations.map(({ checker }) => checker)).toEqual(violated);
  });

  it('is part of generated scenarios and of replay commands', () => {
    const source = scenarioSourceOf(selectSource(undefined, { swarm: true, ...flags }));
    expect(sourceText(source)).toBe(`--swarm --scope cluster --replace scheduler --with ${program}`);
    for (let seed = 1; seed <= 10; seed++) {
      const { cluster, controllers } = loadRawScenario(source, seed);
      expect(controllers).toMatchObject([{ replaces: ['scheduler'] }]);
      expect(cluster.policy).toBeUndefined();
    }
  });

  it.each([
    [{ replace: 'job,' }, '--replace has the unknown component ""'],
    [{ with: program }, '--with requires --replace'],
    [{ replace: 'job', with: 'missing' }, 'invalid --with "missing": it does not exist'],
    [{ replace: 'job', scope: 'store' }, '--replace cannot be combined with --scope store'],
    [{ ...flags, policy: 'fcfs' }, "--policy configures drydock's scheduler"],
  ])('rejects invalid flags %#', (invalid, message) => {
    expect(() => selectSource(undefined, { swarm: true, ...invalid })).toThrow(message);
  });
});
