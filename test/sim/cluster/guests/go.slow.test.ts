import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import {
  loadTestScenario,
  simulateRequest,
} from '../../../../sim/controller-test/runner/controller-simulation.ts';
import { runTimedSimulation } from '../../../../sim/runner/scenario-run.ts';
import { loadRawScenario, readScenario } from '../../../../sim/runner/source.ts';
import { requires } from '../../../requirements.ts';
import { request, testWithWebhook } from '../../controller-test/webhook-manifests.ts';
import { scriptedDatabase } from './scripted-database.ts';
import { account, deployment, scenarioWith } from './scripted-guest.ts';

const goPackage = join(import.meta.dirname, 'go-program');
const scratch = mkdtempSync(join(tmpdir(), 'drydock-go-'));
const module = join(scratch, 'plain.wasm');

afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(scratch, { recursive: true });
});

async function run(controller: object, others: object = {}, options = {}) {
  const scenario = readScenario(scenarioWith(controller, others), 'guest.yaml', scratch);
  const log: string[] = [];
  const report = await runTimedSimulation(scenario, { seed: 1, onLog: (line) => log.push(line), ...options });
  return { ...report, log, output: log.flatMap((line) => / app +info {2}(.*: .*)/.exec(line)?.[1] ?? []) };
}

function writeFiles(files: Record<string, string | Uint8Array>): void {
  for (const [name, contents] of Object.entries(files)) {
    mkdirSync(dirname(join(scratch, name)), { recursive: true });
    writeFileSync(join(scratch, name), contents);
  }
}

const workOutput = [
  'files: default 3 true',
  'created: 201 Created',
  expect.stringMatching(/^watched: .*random-\d+/),
];

describe('a Go guest', requires('go'), () => {
  beforeAll(() => {
    // Go's own build cache must stay where it is.
    vi.stubEnv('GOCACHE', execFileSync('go', ['env', 'GOCACHE'], { encoding: 'utf8' }).trim());
    vi.stubEnv('XDG_CACHE_HOME', scratch);
    const env = { ...process.env, GOOS: 'js', GOARCH: 'wasm', CGO_ENABLED: '0' };
    execFileSync('go', ['build', '-trimpath', '-buildvcs=false', '-o', module], { cwd: goPackage, env });
  });

  it('has simulated files, requests, timers and randomness', async () => {
    const first = await run({ program: module, args: ['work'] }, {}, { twice: true });
    expect([first.violations, first.output]).toEqual([[], workOutput]);
    const second = await run({ program: module, args: ['work'] }, {}, { seed: 2 });
    expect(second.output).toEqual(workOutput);
    expect(second.output[2]).not.toBe(first.output[2]);
  });

  it.each([
    ['get', /connection refused/, 'send a request to example.invalid:80,'],
    ['no-host', /http: no Host in request URL/, 'request an invalid URL'],
    ['no-scheme', /unsupported protocol scheme ""/, 'request an invalid URL'],
    ['no-port', /missing port in address/, 'which has no port'],
    ['dial', /no such host/, 'connect to example.invalid:5432,'],
    ['lookup', /no such host/, 'look up example.invalid in DNS,'],
    ['read', /no such file/i, 'read the file /opt/example/settings,'],
    ['write', /read-only file system/i, 'write the file /opt/example/state,'],
    ['fill', /no space left/i, 'write more than 64 MiB'],
    ['exec', /executable file not found/, 'start the program example-tool,'],
    ['datagram', /<nil>/, 'send a UDP datagram,'],
    ['chdir', /no such file/i, 'change its working directory to /opt,'],
  ])('gets an error and goes on in the mode %s', async (mode, error, call) => {
    const { violations, output, controllers } = await run({ program: module, args: [mode] });
    expect([violations, output, controllers[0].refused]).toEqual([
      [],
      [expect.stringMatching(error)],
      [expect.stringContaining(call)],
    ]);
  });

  it('has a /tmp that is empty at each start', async () => {
    const { violations, output, controllers } = await run(
      { program: module, args: ['tmp'] },
      { timeline: [{ at: '5s', restart: 'app' }] },
    );
    const lines = ['found: 0', 'read: aXcd -rw------- true true', 'removed: <nil> 1'];
    expect([violations, output, controllers[0].refused]).toEqual([[], [...lines, ...lines], []]);
  });

  it.each([
    ['dialer', 'escape', 'custom dialers and TLS settings in a .wasm file'],
    ['panic', 'panic', 'panicked: assignment to entry in nil map'],
    ['grow', 'memory', 'exceeded its memory limit of 64 MiB'],
    ['spin', 'spin', 'computed for 1 s of real time'],
  ])('fails the run in the mode %s', async (mode, kind, message) => {
    const limits = { memoryLimit: '64Mi', ...(mode === 'spin' && { spinLimit: '1s' }) };
    const { violations } = await run({ program: module, args: [mode], ...limits });
    expect(violations).toMatchObject([
      { checker: `controller-${kind}`, message: expect.stringContaining(message) },
    ]);
  });

  it('can look up its user and optional settings, and write to devices', async () => {
    const { controllers, output } = await run({ program: module, args: ['startup'] });
    expect(output).toEqual(['written: yes']);
    expect(controllers[0].refused).toEqual([expect.stringContaining('read the file /etc/group,')]);
  });

  it('is loaded again after its file has changed', async () => {
    writeFiles({ 'changing.wasm': 'text' });
    await expect(run({ program: 'changing.wasm' })).rejects.toThrow('it is not a WebAssembly module');
    writeFiles({ 'changing.wasm': '\0asm\x01\0\0\0' });
    utimesSync(join(scratch, 'changing.wasm'), 1, 1);
    await expect(run({ program: 'changing.wasm' })).rejects.toThrow('Go did not build it');
  });

  it('gets an error for its own connection to the API server or a Service', async () => {
    const { violations, output, controllers } = await run({ program: module, args: ['refused'] });
    const refusal = expect.stringMatching(/^dialed: .*connection refused/i);
    expect([violations, output, controllers[0].refused.length]).toEqual([[], [refusal, refusal], 2]);
  });

  it('gets an error when it resolves the name of a Service', async () => {
    const { violations, output, controllers } = await run({ program: module, args: ['resolve'] });
    const failure = expect.stringContaining('no such host');
    expect([violations, output, controllers[0].refused.length]).toEqual([[], [failure, failure], 1]);
  });

  it('starts although its manifest asks for several threads', async () => {
    const { violations, output } = await run({ program: module, args: ['work'], env: { GOMAXPROCS: '4' } });
    expect([violations, output]).toEqual([[], workOutput]);
  });

  it('generates a valid RSA key', async () => {
    const { violations, output } = await run({ program: module, args: ['key'] });
    expect([violations, output]).toEqual([[], ['generated: <nil> true true']]);
  });

  it("starts controller-runtime's certificate watcher", async () => {
    const { violations, output } = await run({ program: module, args: ['webhook'] });
    expect([violations, output]).toEqual([[], ['watching: <nil>']]);
  });

  it('can use a custom dialer, and cancel a watch, if it is built from its package', async () => {
    const { violations, output } = await run({ program: goPackage, args: ['dialer'] });
    expect([violations, output]).toEqual([[], [...workOutput, 'timed out: 2026 2s true']]);
  });

  it('receives the results that behaviours script for exec and HTTP', async () => {
    const { violations, output } = await run({ program: goPackage, args: ['scripted'] }, scriptedDatabase);
    const ran = 'ran: db-0 leads decoded {"metadata":{},"status":"Success"}';
    expect([violations, output]).toEqual([[], [ran, ran, 'posted: 409 Conflict']]);
  });

  it('serves its webhooks in a controller test, also after a restart', async () => {
    const test = testWithWebhook(9443, { args: ['webhook'] });
    const changes = [
      [{ apply: { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' } } }],
      ...test.changes,
    ];
    const scenario = loadTestScenario(
      { ...test, changes, controller: { ...test.controller, program: goPackage } },
      1,
    );
    const plan = { seed: 1, changes: [1, 2], faults: [{ fault: 'kill', change: 2, at: 0, millis: 0 }] };
    const reference = { noise: { masks: [], exceptions: [], counts: [], fields: {} }, states: [] };
    const { error, ineffective } = await simulateRequest(scenario, { ...request, plan, reference });
    expect([error, ineffective]).toEqual([
      expect.stringContaining('denied the request: settings at /check'),
      [],
    ]);
  });

  describe('with a server', () => {
    const service = (name: string) => ({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name },
      spec: { selector: { app: name }, ports: [{ port: 80, targetPort: 8080 }] },
    });
    const db = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'db', labels: { app: 'db' } },
      spec: { containers: [{ name: 'db', image: 'db', ports: [{ containerPort: 8080 }] }] },
    };
    const probe = (path: string) => ({
      httpGet: { path, port: 8080, httpHeaders: [{ name: 'X-Own', value: 'own' }] },
      periodSeconds: 1,
      failureThreshold: 2,
    });
    const probes = { readinessProbe: probe('/ready?a=1'), livenessProbe: probe('/healthz') };
    const serve = (broken: string, { env = {}, program = goPackage, twice = false, ...others } = {}) =>
      run(
        { program, image: 'example/app', args: ['web', broken], env: { ADDRESS: ':8080', ...env } },
        {
          objects: [...account, db, service('db'), deployment(probes), service('app')],
          workload: { service: [{ name: 'app', delay: '0s' }] },
          duration: '10s',
          ...others,
        },
        { twice },
      );

    it('receives probes and requests, calls a Service, and finishes its requests after SIGTERM', async () => {
      const timeline = [{ at: '6s', rollout: { restart: { deployment: 'app' } } }];
      const report = await serve('none', { timeline, twice: true });
      expect([report.violations, report.untested]).toEqual([[], undefined]);
      expect(report.services[0].availability).toBeGreaterThan(0.95);
      expect(JSON.stringify(report.services)).not.toContain('reset the connection');
      const lines = report.log.flatMap((line) => /(served|closed): .*\S/.exec(line)?.[0] ?? []);
      expect([...new Set(lines)].toSorted()).toEqual([
        'closed: <nil>',
        'served: /',
        'served: /healthz own',
        'served: /ready?a=1 own',
      ]);
    });

    it.each([
      ['responds with 500', '/', {}, 'status 500'],
      ['aborts its handler', '/', { env: { PANIC: '1' } }, 'reset the connection'],
      ['loses its dependency', 'none', { timeline: [{ at: '5s', delete: { service: 'db' } }] }, 'status 502'],
    ])('fails requests if it %s', async (_, broken, others, cause) => {
      const report = await serve(broken, { ...others, expect: { bounds: { availability: '90%' } } });
      expect(report.violations).toMatchObject([{ checker: 'availability' }]);
      expect(JSON.stringify(report.services)).toContain(cause);
    });

    it.each([
      ['responds with 500', '/ready', ':8080', /statuscode: 500/],
      ['closes its port', 'close', '0.0.0.0:8080', /refused/i],
      ['listens only on localhost', 'none', 'localhost:8080', /refused/i],
    ])('is not ready if it %s', async (_, broken, ADDRESS, problem) => {
      const objects = [...account, deployment({ readinessProbe: probes.readinessProbe })];
      const report = await serve(broken, { env: { ADDRESS }, objects, workload: undefined });
      expect([report.violations, report.controllers[0].starts]).toEqual([[], 1]);
      expect(JSON.stringify(report.podProblems)).toMatch(problem);
    });

    it('is restarted if it fails its liveness probe', async () => {
      const report = await serve('/healthz', { workload: { health: true } });
      expect(report.violations).toEqual([]);
      expect(report.controllers[0].starts).toBeGreaterThan(1);
      expect(JSON.stringify(report.causes)).toContain('the liveness probe killed container main of app');
    });

    it('makes the run incomplete if it is a .wasm file', async () => {
      const { untested } = await serve('/', { program: module });
      expect(JSON.stringify(untested)).toContain(
        'responses of controller app on port 8080 are not simulated',
      );
    });
  });

  it('receives SIGTERM if it is built from its package', async () => {
    const timeline = [{ at: '5s', delete: { deployment: 'app' } }];
    const { controllers } = await run({ program: goPackage, image: 'app', args: ['signal'] }, { timeline });
    expect(controllers).toMatchObject([{ exits: [{ code: 7 }] }]);
  });

  it.each([
    ['calls.go', 'package dependency\nimport "syscall"\nvar _ = syscall.PtraceAttach\n'],
    ['calls_linux.go', 'package dependency\nimport "syscall"\nvar _ = syscall.PtraceAttach\n'],
    ['calls_darwin.go', 'package dependency\n'],
  ])('names a dependency that does not compile for js/wasm because of %s', async (file, source) => {
    writeFiles({
      [`${file}.d/go.mod`]: 'module example.com/app\ngo 1.21\n',
      [`${file}.d/main.go`]: 'package main\nimport _ "example.com/app/dependency"\nfunc main() {}\n',
      [`${file}.d/dependency/${file}`]: source,
    });
    await expect(run({ program: `${file}.d` })).rejects.toThrow(
      /: example\.com\/app\/dependency does not compile for js\/wasm.*--native/,
    );
  });
});

it.each([
  ['missing.wasm', undefined, 'cannot read missing.wasm: it does not exist'],
  ['manager', 'ELF', 'cannot run manager: expected the directory of a Go package'],
  ['text.wasm', 'text', 'it is not a WebAssembly module'],
  ['empty.wasm', '\0asm\x01\0\0\0', 'Go did not build it'],
  ['short.wasm', '\0asm\x01\0\0\0\x0a\x10\0', 'it is truncated'],
  ['wasi.wasm', '\0asm\x01\0\0\0\x02\x0a\x01\x04wasi\x01f\0\0', 'it was built for WASI'],
])('rejects the program %s', async (program, contents, message) => {
  if (contents !== undefined) writeFiles({ [program]: contents });
  await expect(run({ program })).rejects.toThrow(message);
});

it('prints a scenario without building its Go package', () => {
  writeFiles({ 'unbuilt/main.go': 'not Go', 'unbuilt.yaml': scenarioWith({ program: 'unbuilt' }) });
  const { controllers } = loadRawScenario({ type: 'file', file: join(scratch, 'unbuilt.yaml') }, 1);
  expect(controllers).toMatchObject([{ program: 'unbuilt' }]);
});
