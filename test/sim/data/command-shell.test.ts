import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { CommandShell, outputBytesMax } from '../../../sim/live/data/command-shell.ts';
import { findProgram } from '../../../src/host/namespaces/commands.ts';
import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import { signalIfRunning } from '../../../src/host/managed-process.ts';

/** Runs the process on this machine. Like a runtime, it signals the whole process group. */
async function exec({ command: [program, ...args], output }, env) {
  const child = spawn(program, args, { detached: true, env });
  for (const stream of ['stdout', 'stderr']) child[stream].on('data', (bytes) => output(stream, bytes));
  return {
    exited: new Promise((resolve) => child.on('close', (exitCode) => resolve({ exitCode }))),
    pipes: { write: (bytes) => child.stdin.write(bytes) },
    signal: (signal) => signalIfRunning(-child.pid, signal),
  };
}

function shellOf(script, env?) {
  const shell = new CommandShell((request) => exec(request, env), {}, undefined, script);
  onTestFinished(() => shell.close());
  return async (value, timeoutMillis = 60_000) => (await shell.open()) ?? shell.run(value, timeoutMillis);
}

/** Returns the environment of an image whose `sh` rejects `pipefail`, like the dash of Debian 12. */
function withoutPipefail({ hasBash }) {
  const [bin, bash] = [mkdtempSync(join(tmpdir(), 'shell-')), findProgram('bash')];
  onTestFinished(() => rmSync(bin, { recursive: true }));
  const sh = `#!${bash}\n[ "$1" = -c ] || exit 2\nset() { false; }\nscript=$2; shift 3; eval "$script"\n`;
  writeFileSync(join(bin, 'sh'), sh, { mode: 0o755 });
  if (hasBash) symlinkSync(bash, join(bin, 'bash'));
  return { PATH: bin };
}

it('fails a pipe whose first command fails, also if only bash has pipefail', async () => {
  for (const env of [undefined, withoutPipefail({ hasBash: true })])
    expect(await shellOf('exit 3 | :', env)('')).toEqual({ ok: false, error: 'exited with 3' });
});

it('runs only commands without a pipe if no shell has pipefail', async () => {
  const env = withoutPipefail({ hasBash: false });
  expect(await shellOf('exit 3 | :', env)('')).toMatch(/^did not start: it has a pipe, .* add bash/);
  expect(await shellOf('false || echo a', env)('')).toEqual({ ok: true, value: 'a' });
});

it('passes each value as a variable, and gives the command no input', async () => {
  const run = shellOf('cat; echo warning >&2; printf %s "$VALUE"');
  for (const value of ['1', '$(exit 3); \'" \\n', '']) expect(await run(value)).toEqual({ ok: true, value });
});

it('returns the exit code with both streams of that run only', async () => {
  const run = shellOf('echo out; echo "error $VALUE" >&2; exit "$VALUE"');
  expect(await run('3')).toEqual({ ok: false, error: 'exited with 3: out | error 3' });
  expect(await run('4')).toEqual({ ok: false, error: 'exited with 4: out | error 4' });
});

it('does not take the result of a command that timed out for that of the next', async () => {
  const run = shellOf('sleep "$VALUE"; echo "$VALUE"');
  expect(await run('30', 20)).toEqual({ ok: false, error: 'timed out after 0.02 s' });
  expect(await run('0')).toEqual({ ok: true, value: '0' });
});

it('returns a long output whole, and fails one that exceeds the limit', async () => {
  const run = shellOf('head -c "$VALUE" /dev/zero | tr "\\0" x');
  expect((await run('300000')).value).toBe('x'.repeat(300_000));
  expect((await run(String(outputBytesMax + 1))).error).toMatch(/^printed more than/);
});

it('fails a command whose shell dies', async () => {
  expect((await shellOf('echo 1; kill -9 0')('')).error).toMatch(/^lost the shell/);
});

it('reports why the shell did not start', async () => {
  const failing = () => Promise.reject(new RuntimeError('Unavailable', 'container not found'));
  expect(await new CommandShell(failing, {}, undefined, 'true').open()).toMatch(
    /^did not start.*container not found/,
  );
});
