import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';

import {
  loadTestScenario,
  simulateRequest,
} from '../../../../sim/controller-test/runner/controller-simulation.ts';
import { runTimedSimulation } from '../../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../../sim/runner/source.ts';
import { request as testRequest, testWithWebhook } from '../../controller-test/webhook-manifests.ts';
import { runScripted } from './scripted-guest.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-program-traffic-'));
afterAll(() => rmSync(root, { recursive: true }));

function workload(name: string, container: object = {}, hasService = true): object[] {
  const labels = { app: name };
  const containers = [{ name, image: `example/${name}`, ports: [{ containerPort: 8080 }], ...container }];
  const deployment = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  };
  const spec = { selector: labels, ports: [{ port: 80, targetPort: 8080 }] };
  return [
    deployment,
    ...(hasService ? [{ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec }] : []),
  ];
}

function scenarioText(programs: readonly string[], others: object): string {
  const controllers = programs.map((name) => ({ name, program: `${name}.mjs`, image: `example/${name}` }));
  const cluster = { servers: 1, agents: 1, timing: 'fast' };
  return stringify(
    { name: 'traffic', cluster, controllers, expect: {}, duration: '8s', ...others },
    { aliasDuplicateObjects: false },
  );
}

/** `output` has the distinct texts that the programs passed to `say`. */
async function run(programs: Record<string, string>, others: object, twice = false) {
  const directory = mkdtempSync(join(root, 'run-'));
  const head = `import http from 'node:http'; import net from 'node:net';
    import { setTimeout as sleep } from 'node:timers/promises';
    const say = (...words) => console.log('<<%s>>', words.join(' '));`;
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(directory, `${name}.mjs`), head + text);
  const scenario = readScenario(scenarioText(Object.keys(programs), others), 'traffic.yaml', directory);
  const report = await runTimedSimulation(scenario, { seed: 1, log: true, twice });
  return { ...report, output: [...new Set(report.log!.flatMap((line) => /<<(.*)>>/.exec(line)?.[1] ?? []))] };
}

const probe = (path: string, others = {}) => ({ httpGet: { path, port: 8080 }, periodSeconds: 1, ...others });
const measured = { workload: { service: [{ name: 'web' }] } };
const serving = (handler: string) => `http.createServer(${handler}).listen(8080);`;
const stayAlive = 'setInterval(() => {}, 1000);';

describe("a program's server", () => {
  it('receives probes, hooks and requests, and finishes them after SIGTERM', async () => {
    const httpGet = { path: '/live?a=1', port: 8080, httpHeaders: [{ name: 'X-Own', value: 'own' }] };
    const web = `
      const server = http.createServer(async ({ url, headers }, response) => {
        say(url, headers['x-own'] ?? headers['x-drydock-probe'] ?? '-');
        if (url === '/') await sleep(300);
        response.end();
      }).listen(8080);
      process.on('SIGTERM', () => server.close(() => say('closed')));`;
    const container = {
      readinessProbe: probe('/ready'),
      livenessProbe: { httpGet, periodSeconds: 1 },
      lifecycle: { preStop: { httpGet: { path: '/stop', port: 8080 } } },
    };
    const timeline = [{ at: '5s', rollout: { restart: { deployment: 'web' } } }];
    const report = await run({ web }, { objects: workload('web', container), timeline, ...measured }, true);
    expect(report.violations).toEqual([]);
    expect(report.output.toSorted()).toEqual(['/ -', '/live?a=1 own', '/ready -', '/stop -', 'closed']);
    expect(JSON.stringify(report.services)).not.toContain('reset the connection');
  });

  it.each([
    ['responds with 500', serving('(_, response) => response.writeHead(500).end()'), /statuscode: 500/],
    ['hangs', serving('() => {}'), /no response to GET \/ready/],
    ['listens on another port', 'http.createServer().listen(9090);', /refused/i],
    ['listens only on localhost', "http.createServer().listen(8080, 'localhost');", /refused/i],
    ['never listens', stayAlive, /refused/i],
  ])('is not ready if it %s', async (_, web, problem) => {
    const report = await run({ web }, { objects: workload('web', { readinessProbe: probe('/ready') }) });
    expect(report.violations).toEqual([]);
    expect(JSON.stringify(report.podProblems)).toMatch(problem);
  });

  it('passes a TCP probe only while it listens', async () => {
    const web = `await sleep(3000); const server = net.createServer().listen(8080);
      await sleep(4000); server.close(); ${stayAlive}`;
    const readinessProbe = { tcpSocket: { port: 8080 }, periodSeconds: 1, failureThreshold: 1 };
    const ready = 'pods.exists(p, p.status.conditions.exists(c, c.type == "Ready" && c.status == "True"))';
    const report = await run(
      { web },
      {
        objects: workload('web', { readinessProbe }),
        expect: { eventually: [{ cel: ready, within: '10s' }] },
        duration: '12s',
      },
    );
    expect(report.violations).toEqual([]);
    expect(JSON.stringify(report.podProblems)).toMatch(/refused/i);
  });

  it('is restarted when it stops responding to its liveness probe, which breaks no rule of the cluster', async () => {
    const web = `let count = 0; ${serving('(_, response) => ++count < 2 && response.end()')}`;
    const livenessProbe = probe('/live', { failureThreshold: 1 });
    const report = await run({ web }, { objects: workload('web', { livenessProbe }) });
    expect(report.violations).toEqual([]);
    expect(report.controllers[0].starts).toBeGreaterThan(1);
  });

  it('receives the calls of its webhook in a controller test', async () => {
    const program = join(root, 'webhook.mjs');
    const handler = `async (request, response) => {
      let body = '';
      for await (const chunk of request) body += chunk;
      const denial = { uid: JSON.parse(body).request.uid, status: { message: 'at ' + request.url } };
      response.end(JSON.stringify({ apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview', response: denial }));
    }`;
    writeFileSync(
      program,
      `import http from 'node:http'; ${serving(handler)}
      await fetch('https://kubernetes/api/v1/namespaces/default/configmaps');`,
    );
    const test = testWithWebhook(8080, {});
    const scenario = loadTestScenario({ ...test, controller: { ...test.controller, program } }, 1);
    expect((await simulateRequest(scenario, testRequest)).error).toContain('denied the request: at /check');
  });

  it('fails the requests of a workload with its own status', async () => {
    const web = `let count = 0; ${serving('(_, response) => response.writeHead(++count > 10 ? 500 : 200).end()')}`;
    const bounds = { availability: '99%' };
    const report = await run({ web }, { objects: workload('web'), expect: { bounds }, ...measured });
    expect(report.violations).toMatchObject([{ checker: 'availability' }]);
    expect(JSON.stringify(report.services)).toContain('status 500');
  });
});

describe('a program that cannot receive requests', () => {
  const gap = /responses of controller web on port 8080 are not simulated/;

  it('passes its probes if it never listens and no Service leads to them', async () => {
    const container = { readinessProbe: probe('/ready'), livenessProbe: probe('/live') };
    const report = await run({ web: stayAlive }, { objects: workload('web', container, false) });
    expect(report).toMatchObject({ violations: [], podProblems: [], controllers: [{ starts: 1 }] });
  });

  it('makes the run incomplete if its server is not one of HTTP', async () => {
    const report = await run(
      { web: 'net.createServer().listen(8080);' },
      { objects: workload('web'), ...measured },
    );
    expect(JSON.stringify(report.untested)).toMatch(gap);
  });

  it('makes the run incomplete if its runtime accepts no connections', async () => {
    const objects = workload('web', { readinessProbe: probe('/ready') });
    const report = await runScripted(scenarioText(['web'], { objects, ...measured }), async () => {});
    expect(report).toMatchObject({ violations: [], podProblems: [] });
    expect(JSON.stringify(report.untested)).toMatch(gap);
  });
});

it('a program calls programs, modelled containers and scripts, by name and by address', async () => {
  const web = serving(`async (request, response) => {
    if (request.url === '/hang') return;
    if (request.url === '/reset') return request.socket.destroy();
    let body = '';
    for await (const chunk of request) body += chunk;
    response.writeHead(201, { 'x-ip': process.env.IP }).write(request.method + request.url);
    response.end(body);
  }`);
  const client = `
    await sleep(4000);
    const call = (name, url, options) => fetch(url, options).then(
      async (response) => (say(name, response.status, await response.text()), response),
      (error) => say(name, error.cause?.code ?? error.name));
    const { headers } = await call('name', 'http://web/a?b', { method: 'PUT', body: '=c' });
    await call('service ip', 'http://' + process.env.WEB_SERVICE_HOST);
    await call('pod ip', 'http://' + headers.get('x-ip') + ':8080');
    await call('closed', 'http://' + headers.get('x-ip') + ':81');
    await call('hang', 'http://web/hang', { signal: AbortSignal.timeout(500) });
    await call('reset', 'http://web/reset');
    await call('missing', 'http://none.default.svc');
    await call('modelled', 'http://cache.default.svc.cluster.local');
    await call('scripted', 'http://db');
    http.get('http://web.default/get', (response) => response.on('data', (data) => say('get', data)));
    ${stayAlive}`;
  const env = [{ name: 'IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } }];
  const report = await run(
    { web, client },
    {
      objects: [
        ...workload('web', { env }),
        ...workload('cache'),
        ...workload('db'),
        ...workload('client', {}, false),
      ],
      behaviours: [{ image: 'example/db', http: [{ body: 'rows' }] }],
    },
    true,
  );
  expect([report.violations, report.notices]).toEqual([[], []]);
  expect(report.output).toEqual([
    'name 201 PUT/a?b=c',
    'service ip 201 GET/',
    'pod ip 201 GET/',
    'closed ECONNREFUSED',
    'hang TimeoutError',
    'reset ECONNRESET',
    'missing ECONNREFUSED',
    'modelled 200 ',
    'scripted 200 rows',
    'get GET/get',
  ]);
});
