import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { parseOptions, suiteCommand } from '../../bench/conformance/options.ts';
import { runUntilStalled } from '../../bench/conformance/suite-process.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { shellLayer } from '../kubelet/runtime/image-runtimes.ts';
import {
  registryConfig,
  registryProgram,
  startOnFreePort,
  storeImage,
} from '../kubelet/runtime/real-registry.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';

describe('npm run conformance', { ...requires('kubectl'), timeout: 300_000 }, () => {
  let directory, suite;

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'drydock-conformance-'));
    suite = join(directory, 'e2e.test');
    symlinkSync(join(import.meta.dirname, 'stand-in-suite'), suite);
    symlinkSync(findTool('kubectl'), join(directory, 'kubectl'));
  });

  afterAll(() => rmSync(directory, { recursive: true }));

  it.each([
    ['--suite', 'missing'],
    ['--suite', 'test'],
    ['--procs', '0'],
    ['--timeout', '5'],
    ['--stall-timeout', '0s'],
    ['--set', 'all'],
    ['--seed', 'x'],
    ['--registry', 'localhost'],
  ])('rejects %s %s', (flag, value) => {
    expect(() => parseOptions(['--suite', suite, flag, value])).toThrow(
      `invalid ${flag} "${value}": expected`,
    );
  });

  it('combines a named set with further flags', () => {
    const flags =
      '--set network-policy --skip UDP --label-filter !Serial --seed 7 --ginkgo-arg v --suite-arg=--a=b';
    expect(suiteCommand(parseOptions(['--suite', suite, ...flags.split(' ')]), 'config')).toEqual(
      expect.arrayContaining([
        '--ginkgo.focus=\\[Feature:NetworkPolicy\\]',
        '--ginkgo.skip=SCTP',
        '--ginkgo.skip=UDP',
        '--ginkgo.label-filter=!Serial',
        '--ginkgo.seed=7',
        '--ginkgo.v',
        '--num-nodes=3',
        '--a=b',
      ]),
    );
  });

  it('interrupts the child processes of a silent suite', requires('test-hosts'), async () => {
    const hosts = await TestHosts.create(1);
    onTestFinished(() => hosts.close());
    const command = ['sh', '-c', 'trap "exit 7" INT; echo started; sleep infinity'];
    expect(await runUntilStalled(hosts.all[0], command, 3000, () => {})).toBe(7);
  });

  it('runs parallel specs through ginkgo', () => {
    const ginkgo = join(directory, 'ginkgo');
    symlinkSync(suite, ginkgo);
    const command = suiteCommand(
      parseOptions(['--suite', suite, '--procs', '4', '--skip', 'Slow']),
      'config',
    );
    expect(command.join(' ')).toContain(
      `${ginkgo} --procs=4 --focus=\\[Conformance\\] --skip=Slow --timeout=6h --no-color ${suite} -- --kubeconfig=config`,
    );
  });

  it(
    'runs a suite against three nodes that pull from the registry',
    requires('test-hosts', 'registry'),
    async () => {
      storeImage(directory, 'e2e/shell', shellLayer());
      const argsFor = (port) => ['serve', registryConfig(directory, `127.0.0.1:${port}`)];
      const registry = await startOnFreePort(registryProgram, argsFor, 'listening on');
      onTestFinished(registry.stop);
      const output = join(directory, 'output');
      const script = ['run', '--ignore-scripts', 'conformance', '--', '--suite', suite];
      const flags = ['--focus', 'a b|c', '--registry', `http://${registry.host}`, '--output', output];
      const { stdout } = await promisify(execFile)('npm', [...script, ...flags]);
      expect(stdout).toMatch(/\n1 of 1 specs passed, 0 failed, 0 did not run\n$/);
      expect(readFileSync(join(output, 'suite.log'), 'utf8')).toContain('focus: a b|c\n');
      expect(readFileSync(join(output, 'h3.log'), 'utf8')).toContain('kubelet started');
    },
  );
});
