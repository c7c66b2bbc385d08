import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { runLive } from '../../../sim/live/run-live.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { drydock } from '../../e2e/live-cluster.ts';
import { requires } from '../../requirements.ts';
import { isThorough } from '../../thorough.ts';
import { object, service } from '../scenario/application-objects.ts';

/** It accepts connections and never responds, so that only a TCP client succeeds. */
const silentServer = [
  process.execPath,
  '-e',
  "require('net').createServer((s) => s.on('error', () => {})).listen(80)",
];
const pod = (name, nodeName, command, app = 'db') =>
  object(
    'v1',
    'Pod',
    name,
    {
      spec: {
        nodeName,
        volumes: [{ name: 'data', emptyDir: {} }],
        containers: [
          {
            name: 'main',
            image: 'host',
            command,
            workingDir: '/data',
            volumeMounts: [{ name: 'data', mountPath: '/data' }],
          },
        ],
      },
    },
    { labels: { app } },
  );
const job = object('batch/v1', 'Job', 'verify', {
  spec: {
    template: {
      spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'host', command: ['true'] }] },
    },
  },
});
const inPod = { in: { pod: 'db' }, recovery: '0s', timeout: '30s' };

async function run(fields) {
  const raw = {
    modes: ['real'],
    cluster: { servers: 1, agents: 1 },
    objects: [pod('db', 'agent-1', silentServer)],
    ...fields,
  };
  const parsed = parseScenario(JSON.stringify(raw), 'data.yaml', () => '');
  expect(parsed.error).toBeUndefined();
  const report = await runLive(parsed.value, { seed: 1, drydock: [process.execPath, drydock] });
  onTestFinished(() => report.folder && rmSync(report.folder, { recursive: true }));
  return report;
}

describe('commands in pods', { ...requires('test-hosts'), timeout: 240_000 }, () => {
  it('find exactly the writes that are lost on a node that is cut off', async () => {
    const awaitWrites = 'n=$(wc -l <s); until [ $(wc -l <s) -gt $((n + 3)) ]; do sleep 0.1; done';
    const report = await run({
      objects: [
        pod('db', 'agent-1', silentServer),
        service('db'),
        pod('idle', 'agent-1', silentServer, 'idle'),
      ],
      workload: {
        service: [{ name: 'db', protocol: 'tcp', every: '500ms', timeout: '10s' }],
        set: [
          {
            ...inPod,
            setup: 'echo header >s; touch gone',
            add: 'echo "$VALUE" >>s',
            read: 'grep -vxFf gone s',
          },
        ],
        register: [{ ...inPod, write: 'echo "$VALUE" >new && mv new r', read: 'cat r' }],
      },
      timeline: [
        { at: '0s', cut: 'agent-1' },
        {
          at: '+0s',
          exec: { pod: 'db', command: `${awaitWrites}; tail -n 3 s | head -n 2 >gone; ${awaitWrites}` },
          wait: true,
        },
        { at: '+0s', heal: 'all' },
        { at: '+0s', 'kill-containers': { pod: 'idle' } },
        { at: '+0s', apply: job },
      ],
      expect: { finally: [{ 'job-succeeded': 'verify' }] },
    });
    expect(report.violations).toMatchObject([
      { checker: 'set', message: expect.stringMatching(/^2 of \d+ acknowledged/) },
    ]);
    // The pod and its clients are on one node, and nothing uses the other pod.
    expect(report.effects.filter(({ tookEffect }) => !tookEffect)).toMatchObject([
      { name: 'cut', reason: expect.stringMatching(/^it hit no packet and no process/) },
      { name: 'kill-containers', reason: expect.stringMatching(/^it hit no packet and no process/) },
    ]);
    expect(report.services).toMatchObject([{ status: 'measured', failures: 0 }]);
    const observed = { writesAfterRecovery: 1, podsRead: 1, podsUnread: [] };
    expect(report.data).toMatchObject([{ observed }, { observed }]);
    const lost = { pod: 'default/db', node: 'agent-1', step: { action: 'exec' } };
    expect(report.data).toMatchObject([{ lost: [lost, lost], unexpected: [] }, { isLinearizable: true }]);
    const history = readFileSync(join(report.folder, 'data-history.jsonl'), 'utf8').trim().split('\n');
    expect(history.map((line) => JSON.parse(line))).toContainEqual(
      expect.objectContaining({ workload: 'set', type: 'write', value: report.data[0].lost[0].value }),
    );
  });

  it('fail the run with the output of `exec`, but without a Secret', async () => {
    const secret = object('v1', 'Secret', 'db', { stringData: { key: 'hunter2' } });
    const { violations } = await run({
      objects: [pod('db', 'agent-1', silentServer), secret],
      timeline: [
        { at: '0s', exec: { pod: 'db', command: ['sh', '-c', 'echo no hunter$((1 + 1)); exit 3'] } },
      ],
    });
    expect(violations).toMatchObject([
      {
        checker: 'exec',
        // The cluster's own Secrets have the lower numbers.
        message: expect.stringMatching(/`sh -c echo .*` in default\/db exited with 3: no redacted-7$/),
      },
    ]);
  });

  if (isThorough)
    it('do not blame the pod that is cut off if the others fail too', async () => {
      const forward = `require('http').createServer((_, s) => fetch('http://db', {signal: AbortSignal.timeout(500)}).then(() => s.end(), () => s.writeHead(500).end())).listen(80)`;
      const web = (i) => pod(`web-${i}`, `agent-${i}`, [process.execPath, '-e', forward], 'web');
      const db = [process.execPath, '-e', "require('http').createServer((_, s) => s.end()).listen(80)"];
      const { services, evidence } = await run({
        cluster: { servers: 1, agents: 2 },
        objects: [web(1), web(2), pod('db', 'agent-2', db), service('web'), service('db')],
        workload: { service: [{ name: 'web', every: '500ms' }] },
        timeline: [
          { at: '4s', cut: 'agent-2' },
          { at: '+4s', heal: 'all' },
        ],
      });
      expect(services[0].outages.findLast(({ extent }) => extent === 'full').cause).toMatch(
        /^pod web-1 had no fault but failed too/,
      );
      expect(evidence).toMatchObject([{ action: 'cut', clients: [{ ran: 1 }] }]);
      expect(evidence[0].packets).toBeGreaterThan(0);
    });

  if (isThorough)
    it('leave the run incomplete if they do not work', async () => {
      const report = await run({ workload: { set: [{ ...inPod, add: 'no-such-program', read: 'true' }] } });
      expect(report.violations).toEqual([]);
      expect(report.untested).toEqual([expect.stringMatching(/`add` in default\/db exited with 127/)]);
    });
});
