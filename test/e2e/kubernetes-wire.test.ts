import { spawn } from 'node:child_process';
import { openSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { referenceData } from '../tools.ts';
import { ApiServerProcess } from './apiserver-process.ts';

/**
 * The recorded responses of a real kube-apiserver to 577 requests, and the scripts that replay and compare
 * them.
 */
const cases = resolve(referenceData, 'kubernetes/wire');

/**
 * Answers that are the real server's. The other two of 577 cannot be had: one is Kubernetes' own description of a field, word for word; the other
 * shows a role that somebody had made on the server that was asked.
 */
const equalAnswersMin = 575;

describe('the recorded responses of a real kube-apiserver', requires('reference-data'), () => {
  let server: ApiServerProcess;

  beforeAll(async () => {
    server = await ApiServerProcess.start({
      flags: ['--enable-admission-plugins=NodeRestriction', '--disable-admission-plugins=ServiceAccount'],
    });
  }, 60_000);

  afterAll(() => server?.close());

  /**
   * Runs a script and returns its exit code. Output goes to a file, because the script exits before a pipe is
   * drained.
   */
  const runScript = (name: string, args: readonly string[], output: string): Promise<number | null> =>
    new Promise((done) => {
      const file = openSync(server.path(output), 'w');
      const child = spawn(process.execPath, [resolve(cases, name), ...args], {
        stdio: ['ignore', file, file],
      });
      child.once('exit', done);
    });

  it(`are ours in at least ${equalAnswersMin} cases`, async () => {
    const answers = server.path('answers.jsonl');
    expect(await runScript('run.mjs', [server.url, server.directory, answers], 'run.txt')).toBe(0);
    await runScript('compare.mjs', [answers], 'compare.txt');
    const report = readFileSync(server.path('compare.txt'), 'utf8');
    const equal = Number(/^(\d+) of \d+ wire cases/m.exec(report)?.[1]);
    expect(equal, report).toBeGreaterThanOrEqual(equalAnswersMin);
  }, 300_000);
});
