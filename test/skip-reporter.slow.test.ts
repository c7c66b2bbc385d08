import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { requirements } from './requirements.ts';
import { strictModeExemptions } from './strict-mode.ts';

const pathOf = (file: string) => JSON.stringify(join(import.meta.dirname, file));

/** Runs vitest with the reporter on one passing test followed by `tests`. */
function runVitest(tests: string, { isStrict, promised = '' }: { isStrict: boolean; promised?: string }) {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-skips-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(
    join(directory, 'vitest.config.mjs'),
    `import { SkipReporter } from ${pathOf('skip-reporter.ts')};
    export default { test: { reporters: [new SkipReporter()] } };`,
  );
  writeFileSync(
    join(directory, 'sample.test.js'),
    `const pass = () => {};
    // What requires() returns on a machine without the tool.
    const without = (name) => ({ skip: true, meta: { ['unmet:' + name]: true } });
    it('passes', pass);
    ${tests}`,
  );
  const vitest = join(import.meta.dirname, '../node_modules/vitest/vitest.mjs');
  const env = {
    PATH: process.env['PATH'],
    NO_COLOR: '1',
    DRYDOCK_REQUIRE: promised,
    ...(isStrict && { DRYDOCK_STRICT_TESTS: '1' }),
  };
  return spawnSync(process.execPath, [vitest, 'run', '--globals'], { cwd: directory, env, encoding: 'utf8' });
}

const rootSuite = `describe('privileged', without('root'), () => { it('a', pass); it('b', pass); });`;
const forbiddenSkips = `
  describe('privileged', without('root'), () => it('needs etcd too', without('etcd'), pass));
  it.skip('static', pass);
  it('dynamic', ({ skip }) => skip());
  it.todo('todo');
  describe.skip('empty', pass);`;

describe('the skip reporter', () => {
  it('lists skipped tests with their remedies, and does not fail the run by default', () => {
    const { status, stdout } = runVitest(forbiddenSkips, { isStrict: false });
    expect(stdout).toContain('Skipped 5 tests.');
    expect(stdout).toContain(
      'Requires etcd (1 test). To enable: run .ci/fetch-etcd, or set $ETCD.\n  sample.test.js\n',
    );
    expect(stdout).toContain('No declared requirement (4 tests).');
    expect(status).toBe(0);
  });

  it('allows exempt requirements in strict mode, and prints the reason', () => {
    const { status, stdout } = runVitest(rootSuite, { isStrict: true });
    expect(stdout).toContain(
      'Requires root (2 tests). To enable: run the tests as root.\n' +
        'Allowed in strict mode: CI does not choose its user.\n',
    );
    expect(status).toBe(0);
  });

  it.each([
    ['systemd', 0, 'Allowed in strict mode'],
    ['systemd root', 1, 'FAIL: strict mode does not allow skipping 2 tests'],
    ['rooot', 1, 'unknown requirement rooot'],
  ])('exempts no requirement that a workflow names: %s', (promised, exitCode, text) => {
    const { status, stdout, stderr } = runVitest(rootSuite, { isStrict: true, promised });
    expect([status, stdout + stderr]).toEqual([exitCode, expect.stringContaining(text)]);
  });

  it('fails the run in strict mode for a missing tool and for every undeclared skip', () => {
    const { status, stdout } = runVitest(rootSuite + forbiddenSkips, { isStrict: true });
    expect(stdout.slice(stdout.indexOf('FAIL')).trimEnd().split('\n')).toEqual([
      'FAIL: strict mode does not allow skipping 5 tests:',
      ...['privileged > needs etcd too', 'static', 'dynamic', 'todo', 'empty'].map(
        (name) => `  sample.test.js > ${name}`,
      ),
    ]);
    expect(status).toBe(1);
  });
});

it('strict mode exempts system packages only if CI cannot install them', () => {
  expect(strictModeExemptions(false, false)).toHaveProperty('chromium');
  expect(strictModeExemptions(true, false)).not.toHaveProperty('chromium');
});

it('strict mode exempts no public reference data in thorough mode', () => {
  const parts = Object.keys(requirements).filter((name) =>
    requirements[name].remedy.includes('Reference data'),
  );
  const exempt = (isThorough) => parts.filter((name) => name in strictModeExemptions(true, isThorough));
  expect(parts).toHaveLength(8);
  expect(exempt(false)).toEqual(parts);
  expect(exempt(true)).toEqual(['request-recordings']);
});
