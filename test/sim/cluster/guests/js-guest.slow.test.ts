import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { installNodeTraps } from '../../../../sim/runner/node-traps.ts';
import { runTimedSimulation } from '../../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../../sim/runner/source.ts';
import { packageDirectory } from '../../../../src/host/program.ts';
import { scriptedDatabase } from './scripted-database.ts';
import { account, deployment, scenarioWith } from './scripted-guest.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-js-guest-'));
symlinkSync(join(packageDirectory, 'node_modules'), join(root, 'node_modules'));
afterAll(() => rmSync(root, { recursive: true }));

/** Runs the first file as a guest. `output` has what it printed between angle brackets. */
async function run(files: Record<string, string>, { controller = {}, others = {}, twice = false } = {}) {
  const directory = mkdtempSync(join(root, 'program-'));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  const text = scenarioWith({ program: Object.keys(files)[0], ...controller }, { duration: '3s', ...others });
  const report = await runTimedSimulation(readScenario(text, 'guest.yaml', directory), {
    seed: 1,
    log: true,
    twice,
  });
  return { ...report, output: report.log!.flatMap((line) => /<<(.*)>>/.exec(line)?.[1] ?? []) };
}

const stayAlive = 'setInterval(() => {}, 1000);';

describe('a JavaScript guest', () => {
  it('has the module semantics of Node', async () => {
    const { violations, output } = await run({
      'main.ts': `
        import { createRequire } from 'node:module';
        import twice, { count, increment, late, even } from './lib/index.js';
        import common, { named } from './common.cjs';
        const require = createRequire(import.meta.url);
        enum Color { Red }
        class Box { doubled = this.size * 2; constructor(private size: number) {} }
        increment();
        const { odd } = await import('./lib/odd.mjs');
        const values = [twice(2), count, late, even(4), odd(4), common.named, named, require('./data.json').a];
        console.log('<<%s>>', [...values, Color[0], new Box(3).doubled].join());
        ${stayAlive}`,
      'lib/index.ts': `
        export * from './even.mjs';
        export let count: number = 0, late = await (new Promise((done) => setTimeout(done, 5, 'late')));
        export function increment() { count++; }
        export default function (n: number) { return 2 * n; }
        export {};`,
      'lib/even.mjs': `import { odd } from './odd.mjs'; export function even(n) { return n === 0 || odd(n - 1); }`,
      'lib/odd.mjs': `import { even } from './even.mjs'; even(0); export const odd = (n) => n !== 0 && even(n - 1);`,
      'common.cjs': `exports.named = require.main === module ? 'main' : 'cjs';`,
      'data.json': '{"a": 7}',
    });
    expect(violations).toEqual([]);
    expect(output).toEqual(['4,1,late,true,false,cjs,cjs,7,Red,6']);
  });

  it('follows tsconfig.json, and the import rules of TypeScript for CommonJS', async () => {
    const { violations, output } = await run({
      'src/main.ts': `
        import * as callable from './callable.cjs';
        import { Base } from '@lib/base';
        import { one } from 'lib';
        class Derived extends Base { size: number; }
        exports.size = new Derived().size;
        console.log('<<%s>>', [callable(), one, exports.size].join());
        ${stayAlive}`,
      'src/callable.cjs': `module.exports = () => 'called';`,
      'src/lib/base.ts': 'export class Base { size = 2; }',
      'src/lib/index.ts': 'export const one = 1;',
      'base.json': '{"compilerOptions": {"baseUrl": "src", "paths": {"@lib/*": ["lib/*"]}}}',
      'tsconfig.json': '{"extends": "./base.json", /* a comment */ "compilerOptions": {"target": "ES2020"}}',
    });
    expect([violations, output]).toEqual([[], ['called,1,2']]);
  });

  it.each(['@sealed class A {}', 'namespace A {\n  export interface B {}\n  export const c = 1;\n}'])(
    "needs the project's compiler for: %s",
    async (source) => {
      await expect(run({ 'main.ts': source })).rejects.toThrow(
        /syntax error in \S+main.ts.*install typescript/,
      );
      const { output } = await run({
        'main.ts': source,
        'tsconfig.json': '{"compilerOptions": {"experimentalDecorators": true}}',
        'node_modules/typescript/index.js': `
        exports.ModuleKind = {};
        exports.convertCompilerOptionsFromJson = (options) => ({ options });
        exports.transpileModule = (_, { compilerOptions }) =>
          ({ outputText: 'console.log("<<' + compilerOptions.experimentalDecorators + '>>");${stayAlive}' });`,
      });
      expect(output).toEqual(['true']);
    },
  );

  it('can compare copies and responses with its own objects', async () => {
    const { violations, output } = await run({
      'main.mjs': `
        import { isDeepStrictEqual as equal } from 'node:util';
        import v8 from 'node:v8';
        const value = { list: [new Date(5), new Map([[{}, new Set([[]])]]), /a/] };
        value.self = value;
        const response = await fetch('https://kubernetes.default.svc/api');
        const [first, second] = [await response.clone().json(), await response.json()];
        const pairs = [[structuredClone(value), value], [v8.deserialize(v8.serialize(value)), value],
          [first.versions, ['v1']], [second.versions, ['v1']]];
        console.log('<<%s>>', pairs.map(([a, b]) => equal(a, b)).join());
        ${stayAlive}`,
    });
    expect([violations, output]).toEqual([[], ['true,true,true,true']]);
  });

  it("sees neither the machine's clock and time zone, nor the frames of drydock", async () => {
    vi.stubEnv('TZ', 'Asia/Tokyo');
    onTestFinished(() => void vi.unstubAllEnvs());
    const { output } = await run({
      'main.mjs': `
        import { setInterval as ticks, setTimeout as sleep } from 'node:timers/promises';
        const print = (...values) => console.log('<<%s>>', values.join());
        print(...['Jan 2 2020 10:00', '2020/01/02', '2020-01-02', 'Jan 2 2020 10:00 +0100'].map((text) => new Date(text).getHours()));
        print(new Event('a').timeStamp, new File([], 'a').lastModified === Date.now(), typeof Symbol.dispose);
        print(new Error().stack.split('\\n').length);
        let count = 0, start = performance.now();
        for await (const _ of ticks(100)) if (await sleep(50, ++count === 3)) break;
        print(Math.round((performance.now() - start) / 10));
        ${stayAlive}`,
    });
    expect(output).toEqual(['10,0,0,9', '0,true,symbol', '2', '35']);
  });

  it("logs the lines of pino's transports, which would run in a thread", async () => {
    const { violations, output } = await run({
      'main.cjs': `
        const stream = new (require('thread-stream'))({ filename: 'pino-pretty' });
        stream.on('ready', () => stream.write('<<line>>\\n'));
        ${stayAlive}`,
    });
    expect([violations, output]).toEqual([[], ['line']]);
  });

  it('starts afresh with simulated time and randomness, and never runs after its exit', async () => {
    const program = {
      'main.cjs': `
        globalThis.starts = Array.prototype.starts = ([].starts ?? globalThis.starts ?? 0) + 1;
        const order = [];
        setTimeout(() => order.push('timeout'), 1);
        setImmediate(() => order.push('immediate'));
        process.nextTick(() => order.push('tick'));
        require('http').createServer().listen(8080, () => order.push('listening'));
        setTimeout(() => console.log('<<too late>>'), 600);
        AbortSignal.timeout(500).onabort = () => {
          console.log('<<%s>>', [starts, order, new Date().getFullYear(), Math.round(performance.now() / 100)].join());
          console.log('<<%s>>', [Math.random(), crypto.randomUUID(), require('crypto').randomInt(1e9), Date.now()].join());
          try { process.exit(3); } catch { console.log('<<caught>>'); }
        };`,
    };
    const options = { others: { duration: '15s' } };
    const { violations, output } = await run(program, options);
    expect(violations).toEqual([]);
    expect(output[0]).toMatch(/^1,tick,immediate,listening,timeout,2026,\d+$/);
    expect(output[2]).toMatch(/^1,tick/);
    expect(output[3]).not.toBe(output[1]);
    expect(output.join()).not.toMatch(/too late|caught/);
    expect((await run(program, options)).output).toEqual(output);
  });

  it('uses the API with fetch and node:https, and the in-cluster files', async () => {
    const { violations, output } = await run(
      {
        'main.mjs': `
          import { readFile } from 'node:fs/promises';
          import https from 'node:https';
          import { fetch as undiciFetch } from 'undici';
          const namespace = await readFile('/var/run/secrets/kubernetes.io/serviceaccount/namespace', 'utf8');
          const url = 'https://' + process.env.KUBERNETES_SERVICE_HOST + '/api/v1/namespaces/' + namespace + '/configmaps';
          https.get(url + '?watch=1&fieldSelector=metadata.name=a', (response) =>
            response.on('data', (chunk) => console.log('<<%s>>', JSON.parse(chunk).type)));
          const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"metadata":{"name":"a"}}' };
          await fetch(url, init);
          const { reason } = await (await undiciFetch(url, init)).json();
          setTimeout(() => console.log('<<%s>>', reason), 500);`,
      },
      { twice: true },
    );
    expect(violations).toEqual([]);
    expect(output).toEqual(['ADDED', 'AlreadyExists']);
  });

  it.each([
    [`require('fs').readFileSync('/etc/hosts')`, 'ENOENT', 'read the file /etc/hosts'],
    [`require('fs').promises.readFile('/proc/uptime')`, 'ENOENT', 'read the file /proc/uptime'],
    [
      `require('fs').writeFileSync('/tmp/../opt/example/out', '')`,
      'EROFS',
      'write the file /opt/example/out',
    ],
    [`require('child_process').execSync('true')`, 'EPERM', 'start a child process'],
    [`require('net').connect(21500, 'example.invalid')`, 'EPERM', 'use the real network'],
    [`fetch('http://example.invalid/')`, 'ECONNREFUSED', 'send a request to example.invalid:80'],
  ])('gets an error and goes on after: %s', async (call, code, attempt) => {
    const main = `(async () => ${call})().catch((error) => console.log('<<%s>>', (error.cause ?? error).code));`;
    const { violations, output, controllers } = await run({ 'main.cjs': main + stayAlive });
    expect([violations, output, controllers[0].refused]).toEqual([
      [],
      [code],
      [expect.stringContaining(attempt)],
    ]);
  });

  it('writes to /tmp and to an emptyDir in memory, but not to another mount', async () => {
    const volumes = [
      { name: 'cache', emptyDir: {} },
      { name: 'keys', secret: { secretName: 'keys', optional: true } },
    ];
    const volumeMounts = [
      { name: 'cache', mountPath: '/cache' },
      { name: 'keys', mountPath: '/tmp/keys' },
    ];
    const others = {
      cluster: scriptedDatabase.cluster,
      objects: [...account, deployment({ volumeMounts }, { volumes })],
      duration: '8s',
    };
    const directory = `/tmp/${basename(root)}/private`;
    const main = `
      import fs from 'node:fs';
      const print = (value) => console.log('<<%s>>', value);
      fs.mkdirSync('${directory}', { recursive: true });
      const path = fs.mkdtempSync('${directory}/') + '/a';
      await new Promise((done) => fs.createWriteStream(path).end('one', done));
      await fs.promises.appendFile(path, ' two');
      fs.copyFileSync(path, '/cache/a');
      fs.rmSync(path + '/..', { recursive: true });
      print([fs.readFileSync('/cache/a'), fs.existsSync(path)].join());
      await fs.promises.writeFile('/tmp/keys/a', '').catch(({ code }) => print(code));
      ${stayAlive}`;
    const { violations, output } = await run({ 'main.mjs': main }, { controller: { image: 'app' }, others });
    expect([violations, output, existsSync(directory)]).toEqual([[], ['one two,false', 'EROFS'], false]);
  });

  it.each([
    ['panic', `Promise.reject(new Error('lost'))`, 'unhandled rejection: Error: lost'],
    [
      'panic',
      `new (require('stream').PassThrough)().destroy(new Error('broken'))`,
      'exception: Error: broken',
    ],
    ['memory', `const kept = []; for (;;) kept.push(new Array(1e5).fill(1))`, 'memory'],
    ['memory', `for (let i = 0, kept; i < 500; i++) kept = [kept, new Array(1e5).fill(1)]`, 'memory'],
    [
      'memory',
      `const grow = async (kept, n) => n > 0 && grow(await [kept, Buffer.alloc(1e6)], n - 1); grow(0, 500)`,
      'memory',
    ],
  ])('fails the run as controller-%s with: %s', async (kind, code, message) => {
    const { violations } = await run({ 'main.cjs': code }, { controller: { memoryLimit: '32Mi' } });
    expect(violations).toMatchObject([
      { checker: `controller-${kind}`, message: expect.stringContaining(message) },
    ]);
  });

  it("reports a stream's exception after the test runner has restored process.nextTick", async () => {
    installNodeTraps();
    const { rpc } = globalThis['__vitest_worker__'];
    await Promise.all([rpc.getCountOfFailedTests(), rpc.getCountOfFailedTests()]);
    const code = `new (require('stream').PassThrough)().destroy(new Error('broken'))`;
    const { violations } = await run({ 'main.cjs': code });
    expect(violations).toMatchObject([{ checker: 'controller-panic' }]);
  });

  it.each(['for (;;) await null;', 'const spin = () => process.nextTick(spin); spin();'])(
    'fails the run as controller-spin with: %s',
    async (code) => {
      const { violations } = await run({ 'main.mjs': code }, { controller: { spinLimit: '500ms' } });
      expect(violations).toMatchObject([{ checker: 'controller-spin' }]);
    },
  );

  it.each([
    'const spin = () => setTimeout(spin); spin();',
    'setInterval(() => {}, 0);',
    'const spin = () => setImmediate(spin); spin();',
    `import fs from 'node:fs/promises'; for (;;) await fs.stat('/');`,
  ])('fails the run if it waits only for timers of zero: %s', async (code) => {
    const { violations } = await run({ 'main.mjs': code }, { others: { duration: '6s' } });
    expect(violations).toMatchObject([
      { checker: 'controller-spin', message: expect.stringContaining('without a delay') },
    ]);
  });

  it('sees the updates of its mounts, except through a subpath', async () => {
    const volumes = [
      { name: 'secret', secret: { secretName: 'keys' } },
      { name: 'config', configMap: { name: 'settings' } },
      { name: 'projected', projected: { sources: [{ configMap: { name: 'settings' } }] } },
    ];
    const volumeMounts = [
      ...volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
      { name: 'config', mountPath: '/fixed/a', subPath: 'a' },
    ];
    const others = {
      cluster: scriptedDatabase.cluster,
      objects: [
        ...account,
        { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys' } },
        { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' }, data: { a: 'old' } },
        deployment({ volumeMounts }, { volumes }),
      ],
      timeline: [
        { at: '6s', patch: { secret: 'keys', merge: { stringData: { a: 'key' } } } },
        { at: '6s', patch: { configmap: 'settings', merge: { data: { a: 'new' } } } },
      ],
      duration: '12s',
    };
    const main = `
      import fs from 'node:fs';
      const read = (name) => { try { return fs.readFileSync('/' + name + '/a', 'utf8'); } catch ({ code }) { return code; } };
      const seen = new Set();
      const print = () => console.log('<<%s>>', [...['secret', 'config', 'projected', 'fixed'].map(read), ...[...seen].sort()].join());
      print();
      fs.watch('/secret', (_, name) => { seen.add(name); setTimeout(print, 2000); });
      fs.watchFile('/config/a', (now, before) => seen.add(now.mtimeMs > before.mtimeMs));`;
    const { violations, output } = await run({ 'main.mjs': main }, { controller: { image: 'app' }, others });
    expect([violations, output]).toEqual([[], ['ENOENT,old,old,old', 'key,new,new,old,a,true']]);
  });

  it('receives the results that behaviours script for exec and HTTP', async () => {
    const main = `
      import WebSocket from 'ws';
      const exec = (pod, command) => new Promise((done) => {
        const query = command.split(' ').map((word) => '&command=' + word).join('');
        const url = 'wss://kubernetes/api/v1/namespaces/default/pods/' + pod + '/exec?stdout=true&stderr=true' + query;
        const parts = [];
        new WebSocket(url, ['v5.channel.k8s.io'])
          .on('message', (data) => parts.push(data[0] + ':' + data.subarray(1)))
          .on('error', ({ message }) => parts.push(message))
          .on('close', () => done(console.log('<<%s>>', parts.join(' '))));
      });
      const call = (url, method) => fetch(url, { method })
        .then(async (response) => response.status + ' ' + await response.text(), ({ cause }) => cause.code)
        .then((text) => console.log('<<%s>>', text));
      const sleep = (millis) => new Promise((done) => setTimeout(done, millis));
      await sleep(6000);
      for (const command of ['dbctl role -v', 'dbctl stop', 'ls']) await exec('db-0', command);
      await exec('other', 'dbctl role');
      for (const host of ['db', 'db.default.svc', '10.96.0.50', 'db-0.peers.default.svc.cluster.local:8000'])
        await call('http://' + host + '/status?full');
      await call('http://db/promote', 'POST');
      await call('http://db/other');
      await sleep(9000);
      await call('http://db/status');
      await exec('db-0', 'dbctl role');
      ${stayAlive}`;
    const others = { ...scriptedDatabase, timeline: [{ at: '11s', delete: { pod: 'db-0' } }] };
    const { violations, output, controllers } = await run({ 'main.mjs': main }, { others, twice: true });
    expect([violations, output]).toEqual([
      [],
      [
        '1:db-0 leads 3:{"metadata":{},"status":"Success"}',
        expect.stringMatching(/^2:no 3:.*"ExitCode","message":"3"/),
        'ECONNREFUSED: this connection to Pod default/db-0 is not simulated',
        'Unexpected server response: 403',
        ...Array(4).fill('200 {"ready":"db-0"}'),
        '409 busy',
        'ECONNREFUSED',
        'ECONNREFUSED',
        'Unexpected server response: 404',
      ],
    ]);
    expect(controllers[0].refused).toEqual([
      expect.stringMatching(/^"ls" by container db .*`exec`/),
      expect.stringMatching(/^"GET \/other on port 8000" by container db .*`http`/),
    ]);
  });

  it('fails the run if it computes for longer than its timers last', async () => {
    const { violations } = await run(
      { 'main.cjs': `setInterval(() => require('crypto').pbkdf2Sync('', '', 200_000, 32, 'sha256'), 1)` },
      { controller: { spinLimit: '500ms' } },
    );
    expect(violations).toMatchObject([{ checker: 'controller-spin' }]);
  });

  it('is reported with its last message, and not with a frame of a stack', async () => {
    const lines = ['no such flag', 'goroutine 1 [running]:', 'main.run({0x1, 0x2})', '\tmain.go:3 +0x1'];
    const code = `console.error(${JSON.stringify(lines.join('\n'))}); process.exit(2);`;
    const { controllers } = await run({ 'main.cjs': code });
    expect(controllers).toMatchObject([{ exits: [{ code: 2, lastLine: 'no such flag' }] }]);
  });

  it('is rejected with the place of a syntax error or a missing package', async () => {
    await expect(run({ 'main.mjs': '\nconst = 1;' })).rejects.toThrow(/syntax error in \S+main.mjs:2/);
    await expect(run({ 'main.mjs': `import 'not-installed';` })).rejects.toThrow(
      /'not-installed'.*npm install/,
    );
  });
});
