import { describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { decodeUtf8 } from '../../src/base/bytes.ts';
import { ProcessError } from '../../src/platform/errors.ts';
import type { ChildProcess, LaunchSpec, ProcessSpec } from '../../src/platform/processes.ts';
import type { ProcessesWorld, Program } from './worlds.ts';

interface Started {
  readonly child: ChildProcess;
  readonly text: { stdout: string; stderr: string };
}

async function start(world: ProcessesWorld, program: Program): Promise<Started> {
  const text = { stdout: '', stderr: '' };
  const child = await world.processes.spawn({
    ...specOf(world, program),
    output: (stream, bytes) => {
      text[stream] += decodeUtf8(bytes);
    },
  });
  return { child, text };
}

function specOf(world: ProcessesWorld, program: Program): ProcessSpec {
  return {
    command: world.command(program),
    environment: world.environment,
    workingDirectory: world.directory,
    output: () => {},
  };
}

/** Waits until the program has printed `started`, so that a signal does not arrive during startup. */
async function untilStarted(world: ProcessesWorld, { text }: Started): Promise<void> {
  for (let i = 0; i < 1000 && text.stdout !== 'started\n'; i++) await world.clock.sleep(5);
  expect(text.stdout).toBe('started\n');
}

/** The contract of every Processes implementation. */
export function processesCompliance(name: string, make: () => Promise<ProcessesWorld>): void {
  describe(`processes: ${name}`, () => {
    const inWorld = async (work: (world: ProcessesWorld) => Promise<void>): Promise<void> => {
      const world = await make();
      try {
        await world.run(() => work(world));
      } finally {
        await world.close();
      }
    };

    it('reports the exit code, after all output', () =>
      inWorld(async (world) => {
        const { child, text } = await start(world, {
          does: 'exit',
          code: 3,
          stdout: 'out\n',
          stderr: 'err\n',
        });
        expect(child.pid).toBeGreaterThan(0);
        expect(await child.exited).toEqual({ exitCode: 3 });
        expect(text).toEqual({ stdout: 'out\n', stderr: 'err\n' });
        const other = await start(world, { does: 'exit', code: 0 });
        expect(await other.child.exited).toEqual({ exitCode: 0 });
        expect(other.text).toEqual({ stdout: '', stderr: '' });
      }));

    it('gives the program exactly the environment of the spec', () =>
      inWorld(async (world) => {
        const child = { text: '' };
        const process = await world.processes.spawn({
          ...specOf(world, { does: 'print-environment', variable: 'GREETING' }),
          environment: { ...world.environment, GREETING: 'ahoy' },
          output: (_stream, bytes) => {
            child.text += decodeUtf8(bytes);
          },
        });
        await process.exited;
        expect(child.text).toBe('ahoy\n');
      }));

    it('signals the program, and reports the signal as a shell does', () =>
      inWorld(async (world) => {
        const started = await start(world, { does: 'run' });
        await untilStarted(world, started);
        expect(await world.processes.isAlive(started.child.pid, started.child.startId)).toBe(true);
        started.child.signal('SIGTERM');
        expect(await started.child.exited).toEqual({ exitCode: 143, signal: 'SIGTERM' });
        started.child.signal('SIGKILL');
        expect(await world.processes.isAlive(started.child.pid, started.child.startId)).toBe(false);
      }));

    it('kills a program that ignores SIGTERM', () =>
      inWorld(async (world) => {
        const started = await start(world, { does: 'ignore-sigterm' });
        await untilStarted(world, started);
        started.child.signal('SIGTERM');
        await world.clock.sleep(50);
        expect(await world.processes.isAlive(started.child.pid, started.child.startId)).toBe(true);
        started.child.signal('SIGKILL');
        expect(await started.child.exited).toEqual({ exitCode: 137, signal: 'SIGKILL' });
      }));

    it('finds and signals a process by pid and start id alone', () =>
      inWorld(async (world) => {
        const started = await start(world, { does: 'run' });
        await untilStarted(world, started);
        const { pid, startId } = started.child;
        expect(await world.processes.isAlive(pid, `${startId}0`)).toBe(false);
        await world.processes.signal(pid, `${startId}0`, 'SIGKILL');
        expect(await world.processes.isAlive(pid, startId)).toBe(true);
        await world.processes.signal(pid, startId, 'SIGKILL');
        expect(await started.child.exited).toEqual({ exitCode: 137, signal: 'SIGKILL' });
        await world.processes.signal(pid, startId, 'SIGKILL');
      }));

    it("reports a process group's resource usage while it exists", () =>
      inWorld(async (world) => {
        const started = await start(world, { does: 'run' });
        await untilStarted(world, started);
        const { pid, exited } = started.child;
        const used = (await world.processes.usage([pid])).get(pid);
        expect(used?.cpuNanos).toBeGreaterThanOrEqual(0);
        expect(used?.residentBytes).toBeGreaterThanOrEqual(0);
        started.child.signal('SIGKILL');
        await exited;
        expect((await world.processes.usage([pid])).size).toBe(0);
      }));

    it('rejects a program that does not exist', () =>
      inWorld(async (world) => {
        const spec = { ...specOf(world, { does: 'run' }), command: ['no-such-program'] as const };
        const failure = await world.processes.spawn(spec).catch((error: unknown) => error);
        expect(failure).toBeInstanceOf(ProcessError);
        expect(failure).toMatchObject({ code: 'ENOENT' });
        expect((failure as ProcessError).message).toContain('no-such-program');
      }));

    it("stores a launched program's output and exit code for a later reader", () =>
      inWorld(async (world) => {
        const { processes } = world;
        const spec = specOf(world, { does: 'exit', code: 3, stdout: 'out\n', stderr: 'err' });
        const first = await processes.launch({ ...spec, directory: world.directory });
        first.release();
        const found = must(await processes.find(world.directory));
        expect(found).toMatchObject({ pid: first.pid, startId: first.startId });
        expect(await found.exited).toEqual({ exitCode: 3, atMillis: expect.any(Number) });
        const beginning = { segment: 0, offset: 0 };
        const { bytes, next } = await found.read('stdout', beginning);
        expect(decodeUtf8(bytes)).toBe('out\n');
        expect((await found.read('stdout', next)).bytes).toHaveLength(0);
        expect(decodeUtf8((await found.read('stderr', beginning)).bytes)).toBe('err');
        found.release();
      }));

    it("reports a launched program's output and its termination by a signal", () =>
      inWorld(async (world) => {
        const { processes } = world;
        const launched = await processes.launch({
          ...specOf(world, { does: 'run' }),
          directory: world.directory,
        });
        await new Promise<void>((resolve) => {
          const check = async (): Promise<void> => {
            const { bytes } = await launched.read('stdout', { segment: 0, offset: 0 });
            if (decodeUtf8(bytes) === 'started\n') resolve();
          };
          launched.onOutput(() => void check());
          void check();
        });
        await processes.signal(launched.pid, launched.startId, 'SIGTERM');
        expect(await launched.exited).toMatchObject({ exitCode: 143 });
        launched.release();
      }));

    it('finds nothing if nothing was launched, and does not launch a missing program', () =>
      inWorld(async (world) => {
        const { processes, directory } = world;
        const spec: LaunchSpec = { ...specOf(world, { does: 'run' }), directory };
        const failure = processes.launch({ ...spec, command: ['no-such-program'] });
        await expect(failure).rejects.toMatchObject({ code: 'ENOENT' });
        expect(await processes.find(directory)).toBeUndefined();
      }));
  });
}
