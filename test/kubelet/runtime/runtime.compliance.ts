import { describe, expect, it } from 'vitest';

import { must } from '../../../src/base/assert.ts';
import { concatBytes, decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { readFileIfExists, writeFileAtomically } from '../../../src/kubelet/runtime/files.ts';
import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import type {
  ContainerConfig,
  LogOptions,
  PodSandboxConfig,
  Runtime,
  RuntimeContainer,
  RuntimeErrorCode,
} from '../../../src/kubelet/runtime/runtime.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { Program, World } from '../../platform/worlds.ts';

/** A runtime under test, isolated so that it contains only the pods of one test case. */
export interface RuntimeSubject extends World {
  readonly platform: Platform;
  /** The absolute path of an empty directory on the host. */
  readonly directory: string;
  /** The sandbox config that most cases use. */
  readonly pod: PodSandboxConfig;
  /**
   * The image that containers run. It has the programs of `command` and, if `shell` is set, `sh` and common
   * tools.
   */
  readonly image: string;
  /** For runtimes with an image store: adds an image that no other case uses, and returns its name. */
  readonly makeImage?: () => Promise<string>;
  command(program: Program): readonly [string, ...string[]];
  /**
   * Opens the runtime as a starting agent does. Earlier instances must no longer be used, whether or not they
   * were shut down.
   */
  open(): Promise<Runtime>;
}

/**
 * Optional runtime features. The suite tests those that a runtime has, and checks that it rejects the others
 * by name.
 */
export interface RuntimeAbilities {
  /** Containers keep running without the agent, and the next agent learns their exit status. */
  readonly survival: boolean;
  /** Programs are real processes, so a shell, stdin and terminals are available. */
  readonly shell: boolean;
  /** The runtime has an image store. */
  readonly images: boolean;
  readonly mounts: boolean;
  /** The runtime enforces ContainerConfig.resources. */
  readonly limits: boolean;
  /** The runtime enforces ContainerConfig.security. */
  readonly security: boolean;
  /** Containers run through runc, which provides shared PID namespaces and the handler `runc`. */
  readonly oci?: boolean;
}

type Case = (subject: RuntimeSubject, runtime: Runtime) => Promise<void>;

const wholeLog: LogOptions = { follow: false, timestamps: false };
const never = new AbortController().signal;
const mebibyte = 1024 * 1024;
/** A script that doubles a string until memory runs out. */
const hog = 'a=0123456789abcdef; while :; do a=$a$a; done';

/** Defines the tests that every Runtime implementation must pass. */
export function runtimeCompliance(
  name: string,
  can: RuntimeAbilities,
  createSubject: () => Promise<RuntimeSubject>,
): void {
  const inWorld = async (work: Case): Promise<void> => {
    const subject = await createSubject();
    try {
      await subject.run(async () => {
        const runtime = await subject.open();
        try {
          await work(subject, runtime);
        } finally {
          await runtime.shutdown();
        }
      });
    } finally {
      await subject.close();
    }
  };
  const itIfSupported = (ability: keyof RuntimeAbilities, title: string, work: Case): void => {
    if (can[ability]) it(title, () => inWorld(work));
  };
  const itIfUnsupported = (ability: keyof RuntimeAbilities, title: string, work: Case): void => {
    if (!can[ability]) it(title, () => inWorld(work));
  };

  describe(`runtime: ${name}`, () => {
    describe('sandboxes', () => {
      it('exist once per UID, and have an address until they are stopped', () =>
        inWorld(async (subject, runtime) => {
          const id = await runtime.runPodSandbox(subject.pod);
          expect(await runtime.runPodSandbox(subject.pod)).toBe(id);
          const other = await runtime.runPodSandbox({ ...subject.pod, uid: 'other' });
          const both = await runtime.listPodSandbox();
          expect(both.map((one) => one.id)).toEqual([id, other].toSorted());
          const first = must(both.find((one) => one.id === id));
          expect(first).toMatchObject({ state: 'Ready', config: subject.pod });
          expect(first.ip).toMatch(/^[\d.]+$/);
          expect(first.createdAtMillis).toBeGreaterThan(0);

          await runtime.stopPodSandbox(id);
          await runtime.stopPodSandbox(id);
          const stopped = (await runtime.listPodSandbox()).find((one) => one.id === id);
          expect(stopped).toMatchObject({ state: 'NotReady', config: subject.pod });
        }));

      it('return their config unchanged', () =>
        inWorld(async (subject, runtime) => {
          const config = {
            ...subject.pod,
            name: 'web-0',
            hostname: 'first',
            cgroupParent: '/drydock-suite/burstable/podu1',
          };
          await runtime.runPodSandbox(config);
          expect((await runtime.listPodSandbox()).map((one) => one.config)).toEqual([config]);
        }));

      it('kill their containers when stopped, and accept no new ones', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'ignore-sigterm' });
          const { sandboxId } = await runtime.containerStatus(id);
          await runtime.stopPodSandbox(sandboxId);
          expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Exited', exitCode: 137 });
          const late = containerOf(subject, subject.command({ does: 'run' }), { attempt: 1 });
          await expectRuntimeError(runtime.createContainer(sandboxId, late), 'NotFound');
        }));

      it('are removed together with their containers', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'run' });
          const { sandboxId } = await runtime.containerStatus(id);
          await runtime.removePodSandbox(sandboxId);
          await runtime.removePodSandbox(sandboxId);
          await runtime.stopPodSandbox(sandboxId);
          expect(await runtime.listContainers()).toEqual([]);
          expect(await runtime.listPodSandbox()).toEqual([]);
          await expectRuntimeError(runtime.containerStatus(id), 'NotFound');
        }));
    });

    describe('containers', () => {
      it('are created, run, and exit with a code and a reason', () =>
        inWorld(async (subject, runtime) => {
          const sandbox = await runtime.runPodSandbox(subject.pod);
          const command = subject.command({ does: 'exit', code: 3, stdout: '' });
          const id = await runtime.createContainer(sandbox, containerOf(subject, command));
          const created = await runtime.containerStatus(id);
          expect(created).toMatchObject({
            id,
            sandboxId: sandbox,
            name: 'main',
            attempt: 0,
            state: 'Created',
          });
          expect(created).toMatchObject({
            image: subject.image,
            imageRef: await runtime.pullImage(subject.image),
          });
          expect(created.startedAtMillis).toBeUndefined();
          expect(created.exitCode).toBeUndefined();

          await runtime.startContainer(id);
          const failed = await untilExited(subject, runtime, id);
          expect(failed).toMatchObject({ exitCode: 3, reason: 'Error' });
          expect(must(failed.startedAtMillis)).toBeGreaterThanOrEqual(failed.createdAtMillis);
          expect(must(failed.finishedAtMillis)).toBeGreaterThanOrEqual(must(failed.startedAtMillis));
          await expectRuntimeError(runtime.startContainer(id), 'InvalidArgument');

          const next = await start(subject, runtime, { does: 'exit', code: 0 }, { attempt: 1 });
          expect(await untilExited(subject, runtime, next)).toMatchObject({
            exitCode: 0,
            reason: 'Completed',
          });
          expect((await runtime.listContainers()).map((one) => one.id)).toEqual([id, next]);
        }));

      it('are listed by sandbox, name and attempt', () =>
        inWorld(async (subject, runtime) => {
          const sandbox = await runtime.runPodSandbox(subject.pod);
          const command = subject.command({ does: 'run' });
          for (const [one, attempt] of [
            ['b', 0],
            ['a', 1],
            ['a', 0],
          ] as const) {
            await runtime.createContainer(sandbox, containerOf(subject, command, { name: one, attempt }));
          }
          const listed = (await runtime.listContainers()).map((one) => `${one.name} ${one.attempt}`);
          expect(listed).toEqual(['a 0', 'a 1', 'b 0']);
          expect(await runtime.listContainers(sandbox)).toEqual(await runtime.listContainers());
          expect(await runtime.listContainers('another')).toEqual([]);
        }));

      it('get their environment', () =>
        inWorld(async (subject, runtime) => {
          const environment = { GREETING: 'good "morning", $USER' };
          const program: Program = { does: 'print-environment', variable: 'GREETING' };
          const id = await start(subject, runtime, program, { environment });
          await untilExited(subject, runtime, id);
          expect(await logOf(runtime, id, wholeLog)).toBe('good "morning", $USER\n');
        }));

      it('whose program cannot be started are reported as exited', () =>
        inWorld(async (subject, runtime) => {
          const sandbox = await runtime.runPodSandbox(subject.pod);
          const id = await runtime.createContainer(sandbox, containerOf(subject, ['no-such-program']));
          await expectRuntimeError(runtime.startContainer(id), 'StartFailed', 'no-such-program');
          const status = await runtime.containerStatus(id);
          expect(status).toMatchObject({ state: 'Exited', exitCode: 128, reason: 'StartError' });
          expect(status.message).toContain('no-such-program');
        }));

      it('receive SIGTERM when they are stopped', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'run' });
          await untilLogged(subject, runtime, id);
          await runtime.stopContainer(id, 10_000);
          const ended = await runtime.containerStatus(id);
          expect(ended).toMatchObject({ state: 'Exited', exitCode: 143, reason: 'Error' });
          await runtime.stopContainer(id, 10_000);
          expect(await runtime.containerStatus(id)).toEqual(ended);
        }));

      itIfSupported('shell', 'receive their custom stop signal', async (subject, runtime) => {
        const traps = `trap 'exit 1' TERM; trap 'exit 4' USR1; trap 'exit 5' 37`;
        const command = ['sh', '-c', `${traps}; echo started; while :; do sleep 0.1; done`];
        const sandbox = await runtime.runPodSandbox(subject.pod);
        const { runtimeName } = await runtime.version();
        for (const [attempt, stopSignal] of ['SIGUSR1', 'SIGRTMIN+3'].entries()) {
          const config = containerOf(subject, command, { stopSignal, attempt });
          if (runtimeName === 'containerd') {
            await expectRuntimeError(runtime.createContainer(sandbox, config), 'Unsupported', stopSignal);
            continue;
          }
          const id = await runtime.createContainer(sandbox, config);
          await runtime.startContainer(id);
          await untilLogged(subject, runtime, id);
          await runtime.stopContainer(id, 10_000);
          expect(await runtime.containerStatus(id)).toMatchObject({ exitCode: 4 + attempt });
        }
      });

      it('that ignore SIGTERM are killed after the shortest requested grace period', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'ignore-sigterm' });
          await untilLogged(subject, runtime, id);
          const { clock } = subject.platform;
          const startedAtMillis = clock.monotonicMillis();
          const longStop = runtime.stopContainer(id, 60_000);
          const shortStop = runtime.stopContainer(id, 100);
          const longerStop = runtime.stopContainer(id, 90_000);
          await Promise.all([longStop, shortStop, longerStop]);
          expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Exited', exitCode: 137 });
          expect(clock.monotonicMillis() - startedAtMillis).toBeLessThan(20_000);
          expect(clock.monotonicMillis() - startedAtMillis).toBeGreaterThanOrEqual(99);
        }));

      it('can be removed only after they have exited', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'run' });
          await expectRuntimeError(runtime.removeContainer(id), 'InvalidArgument');
          await runtime.stopContainer(id, 0);
          await runtime.removeContainer(id);
          await runtime.removeContainer(id);
          await runtime.stopContainer(id, 0);
          expect(await runtime.listContainers()).toEqual([]);
          await expectRuntimeError(runtime.containerStatus(id), 'NotFound');
          await expectRuntimeError(runtime.startContainer(id), 'NotFound');
          await expectRuntimeError(logOf(runtime, id, wholeLog), 'NotFound');
        }));

      it('are measured while they run', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'run' });
          await untilLogged(subject, runtime, id);
          const [stats, ...more] = await runtime.containerStats();
          expect(more).toEqual([]);
          expect(stats).toMatchObject({ containerId: id, cpuUsageNanos: expect.any(Number) });
          await runtime.stopContainer(id, 0);
          expect(await runtime.containerStats()).toEqual([]);
        }));

      it('notify subscribers of state changes', () =>
        inWorld(async (subject, runtime) => {
          const changed: string[] = [];
          const unsubscribed: string[] = [];
          const unsubscribe = runtime.subscribe((uid) => void changed.push(uid));
          runtime.subscribe((uid) => void unsubscribed.push(uid))();
          const id = await start(subject, runtime, { does: 'run' });
          await until(subject, 'start notification', () => Promise.resolve(changed.length > 0));
          changed.length = 0;
          await runtime.stopContainer(id, 0);
          await until(subject, 'exit notification', () => Promise.resolve(changed.length > 0));
          unsubscribe();
          expect(new Set(changed)).toEqual(new Set([subject.pod.uid]));
          expect(unsubscribed).toEqual([]);
        }));
    });

    describe('logs', () => {
      it('return the output in order, or the requested part of it', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'exit', code: 0, stdout: 'a\nb\nc\n' });
          const { createdAtMillis, finishedAtMillis } = await untilExited(subject, runtime, id);
          expect(await logOf(runtime, id, wholeLog)).toBe('a\nb\nc\n');
          expect(await logOf(runtime, id, { ...wholeLog, tailLines: 2 })).toBe('b\nc\n');
          expect(await logOf(runtime, id, { ...wholeLog, tailLines: 0 })).toBe('');
          expect(await logOf(runtime, id, { ...wholeLog, limitBytes: 3 })).toBe('a\nb');
          expect(await logOf(runtime, id, { ...wholeLog, sinceMillis: createdAtMillis })).toBe('a\nb\nc\n');
          const later = must(finishedAtMillis) + 1_000;
          expect(await logOf(runtime, id, { ...wholeLog, sinceMillis: later })).toBe('');
          expect(await logOf(runtime, id, { ...wholeLog, tailLines: 2, timestamps: true })).toMatch(
            /^\d{4}-\S+Z b\n\d{4}-\S+Z c\n$/,
          );
        }));

      it('are followed until the container exits', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'run' });
          const following = logOf(runtime, id, { ...wholeLog, follow: true });
          await untilLogged(subject, runtime, id);
          await runtime.stopContainer(id, 1_000);
          expect(await following).toBe('started\n');
        }));

      it('stop being followed when the reader aborts', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'run' });
          const reader = new AbortController();
          const following = logOf(runtime, id, { ...wholeLog, follow: true }, reader.signal);
          await untilLogged(subject, runtime, id);
          reader.abort();
          expect(await following).toMatch(/^(started\n)?$/);
          expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Running' });
        }));
    });

    describe('exec', () => {
      it('runs a command in the container and returns its exit code', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'run' }, { environment: { COLOR: 'red' } });
          expect(await exec(runtime, id, subject.command({ does: 'exit', code: 7, stdout: 'x\ny' }))).toEqual(
            {
              exitCode: 7,
              stdout: 'x\ny',
              stderr: '',
            },
          );
          const color = subject.command({ does: 'print-environment', variable: 'COLOR' });
          expect(await exec(runtime, id, color)).toMatchObject({ exitCode: 0, stdout: 'red\n' });
          await expectRuntimeError(exec(runtime, id, ['no-such-program']), 'StartFailed', 'no-such-program');
          await runtime.stopContainer(id, 0);
          await expectRuntimeError(exec(runtime, id, color), 'NotFound');
        }));

      itIfSupported('shell', 'forwards stdin, stdout and stderr', async (subject, runtime) => {
        const id = await start(subject, runtime, { does: 'run' });
        const script = 'read first; echo "got $first"; echo problem >&2';
        const done = await exec(runtime, id, ['sh', '-c', script], { input: 'one\n' });
        expect(done).toEqual({ exitCode: 0, stdout: 'got one\n', stderr: 'problem\n' });
      });

      itIfSupported('shell', 'allocates a terminal only on request', async (subject, runtime) => {
        const id = await start(subject, runtime, { does: 'run' });
        const command = [
          'sh',
          '-c',
          'if [ -t 1 ]; then printf terminal; else echo pipe; fi; exit 4',
        ] as const;
        expect(await exec(runtime, id, command)).toMatchObject({ exitCode: 4, stdout: 'pipe\n' });
        const seen = await exec(runtime, id, command, { terminal: true });
        expect(seen).toMatchObject({ exitCode: 4, stdout: 'terminal' });
      });

      itIfSupported('shell', 'ends the lines of a terminal with CR LF', async (subject, runtime) => {
        const id = await start(subject, runtime, { does: 'run' });
        // runc sets the terminal's modes while the command already runs, but before it relays any input.
        const command = ['sh', '-c', 'read word; echo "got $word"'] as const;
        const { stdout } = await exec(runtime, id, command, { terminal: true, input: 'one\n' });
        expect(stdout).toMatch(/got one\r\n$/);
      });
    });

    if (can.shell)
      describe('attach', () => {
        itIfSupported('shell', 'connects to the main process until it exits', async (subject, runtime) => {
          const command = ['sh', '-c', 'cat; echo over; echo problem >&2'];
          const config = containerOf(subject, command, { input: 'once' });
          const id = await runtime.createContainer(await runtime.runPodSandbox(subject.pod), config);
          await runtime.startContainer(id);
          const { program, text } = await attach(runtime, id, false);
          program.pipes?.write(encodeUtf8('one\ntwo'));
          program.pipes?.end();
          expect(await program.exited).toEqual({ exitCode: 0 });
          expect(text).toEqual({ stdout: 'one\ntwoover\n', stderr: 'problem\n' });
          await untilExited(subject, runtime, id);
          await expectRuntimeError(attach(runtime, id, false), 'NotFound');
        });

        itIfSupported('shell', 'ends with its input if stdin stays open', async (subject, runtime) => {
          const config = containerOf(subject, ['sh', '-c', 'cat'], { input: 'always' });
          const id = await runtime.createContainer(await runtime.runPodSandbox(subject.pod), config);
          await runtime.startContainer(id);
          const { program } = await attach(runtime, id, false);
          program.pipes?.write(encodeUtf8('started\n'));
          program.pipes?.end();
          await program.exited;
          await untilLogged(subject, runtime, id);
          expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Running' });
        });

        itIfSupported('shell', 'supports a terminal, detaching and reattaching', async (subject, runtime) => {
          const script = `trap 'exit 9' TERM; while read -r line; do echo "<$line> $(stty size)"; done`;
          const config = { input: 'once', terminal: true } as const;
          const sandbox = await runtime.runPodSandbox(subject.pod);
          const command = ['sh', '-c', script];
          const id = await runtime.createContainer(sandbox, containerOf(subject, command, config));
          await runtime.startContainer(id);
          for (const columns of [101, 102]) {
            const { program, text } = await attach(runtime, id, true);
            program.resize({ rows: 33, columns });
            while (!text.stdout.includes(`<hi> 33 ${columns}\r\n`)) {
              program.pipes?.write(encodeUtf8('hi\n'));
              await subject.platform.clock.sleep(50);
            }
            program.signal('SIGKILL');
          }
          expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Running' });
          await runtime.stopContainer(id, 10_000);
          expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Exited' });
        });
      });

    describe('a restarted agent', () => {
      it('finds sandboxes, exited containers and their logs', () =>
        inWorld(async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'exit', code: 5, stdout: 'done\n' });
          await untilExited(subject, runtime, id);
          const [containers, sandboxes] = [await runtime.listContainers(), await runtime.listPodSandbox()];
          await runtime.shutdown();
          await afterRestart(subject, async (next) => {
            expect(await next.listContainers()).toEqual(containers);
            expect(await next.listPodSandbox()).toEqual(sandboxes);
            expect(await logOf(next, id, wholeLog)).toBe('done\n');
            expect(await next.runPodSandbox(subject.pod)).toBe(must(sandboxes[0]).id);
          });
        }));

      itIfSupported('survival', 'adopts running containers unchanged', async (subject, runtime) => {
        const running = await start(subject, runtime, { does: 'run' });
        await untilLogged(subject, runtime, running);
        const before = await runtime.containerStatus(running);
        await runtime.shutdown();
        await afterRestart(subject, async (next) => {
          expect(await next.containerStatus(running)).toEqual(before);
          const following = logOf(next, running, { ...wholeLog, follow: true });
          await next.stopContainer(running, 10_000);
          expect(await next.containerStatus(running)).toMatchObject({ state: 'Exited', exitCode: 143 });
          expect(await following).toBe('started\n');
        });
      });

      if (can.survival && can.shell)
        it('learns the exit status of containers that exited while it was down', () =>
          inWorld(async (subject, runtime) => {
            const sandbox = await runtime.runPodSandbox(subject.pod);
            const command = ['sh', '-c', 'sleep 0.5; echo late; exit 6'];
            const id = await runtime.createContainer(sandbox, containerOf(subject, command));
            await runtime.startContainer(id);
            await runtime.shutdown();
            await subject.platform.clock.sleep(1_000);
            await afterRestart(subject, async (next) => {
              expect(await untilExited(subject, next, id)).toMatchObject({ exitCode: 6, reason: 'Error' });
              expect(await logOf(next, id, wholeLog)).toBe('late\n');
            });
          }));

      itIfUnsupported(
        'survival',
        'finds containers exited if they cannot outlive the agent',
        async (subject, runtime) => {
          const id = await start(subject, runtime, { does: 'run' });
          await runtime.shutdown();
          expect(await runtime.containerStatus(id)).toMatchObject({ state: 'Exited' });
          await afterRestart(subject, async (next) => {
            expect(await next.containerStatus(id)).toMatchObject({ state: 'Exited', reason: 'Error' });
          });
        },
      );
    });

    describe('images', () => {
      it('that are unavailable are rejected by name', () =>
        inWorld(async (_subject, runtime) => {
          const missing = 'registry.invalid/no/such-image:1';
          await expectRuntimeError(runtime.pullImage(missing), 'ImagePull', missing);
          await expectRuntimeError(runtime.pullImage(missing, { never: true }), 'ImagePull', missing);
        }));

      itIfSupported(
        'images',
        'are listed with their names and size, and removed',
        async (subject, runtime) => {
          const image = await must(subject.makeImage)();
          const id = await runtime.pullImage(image);
          const listed = must((await runtime.listImages()).find((one) => one.id === id));
          expect(listed.tags).toContain(image);
          expect(listed.sizeBytes).toBeGreaterThan(0);
          expect(must(await runtime.imageFsInfo()).path).toMatch(/^\//);
          await runtime.removeImage(id);
          await runtime.removeImage(id);
          expect((await runtime.listImages()).map((one) => one.id)).not.toContain(id);
        },
      );

      itIfUnsupported('images', 'use no disk space', async (_subject, runtime) => {
        expect(await runtime.listImages()).toEqual([]);
        expect(await runtime.imageFsInfo()).toBeUndefined();
      });
    });

    describe('mounts', () => {
      itIfSupported(
        'mounts',
        'expose host files, and are writable only if not read-only',
        async (subject, runtime) => {
          const { directory, platform } = subject;
          await platform.disk.makeDirectory(`${directory}/in`);
          await platform.disk.makeDirectory(`${directory}/out`);
          await writeFileAtomically(platform.disk, `${directory}/in`, 'file', encodeUtf8('hello\n'));
          const script =
            'cat /in/file; echo x 2>/dev/null >/in/file || echo refused; cp /in/file /data/out/copy';
          const mounts = [
            { hostPath: `${directory}/in/file`, containerPath: '/in/file', readOnly: true },
            { hostPath: `${directory}/out`, containerPath: '/data/out', readOnly: false },
          ];
          expect(await outputOf(subject, runtime, script, { mounts })).toBe('hello\nrefused\n');
          const copy = await readFileIfExists(platform.disk, `${directory}/out/copy`);
          expect(decodeUtf8(must(copy))).toBe('hello\n');
        },
      );

      itIfUnsupported('mounts', 'are rejected', async (subject, runtime) => {
        const mounts = [{ hostPath: subject.directory, containerPath: '/data', readOnly: true }];
        const config = containerOf(subject, subject.command({ does: 'run' }), { mounts });
        await expectRuntimeError(
          runtime.createContainer(await runtime.runPodSandbox(subject.pod), config),
          'Unsupported',
          'mounts',
        );
      });
    });

    describe('pod settings', () => {
      itIfSupported(
        'oci',
        'share a PID namespace that outlasts containers and agents',
        async (subject, runtime) => {
          const shared = { ...subject, pod: { ...subject.pod, sharesProcesses: true } };
          const sandbox = await runtime.runPodSandbox(shared.pod);
          const command = ['sh', '-c', 'sleep 777 & echo $!; wait'];
          const first = await runtime.createContainer(
            sandbox,
            containerOf(subject, command, { name: 'first' }),
          );
          await runtime.startContainer(first);
          await untilLogged(subject, runtime, first);
          const pid = Number(await logOf(runtime, first, wholeLog));
          await runtime.shutdown();
          await afterRestart(subject, async (next) => {
            const second = await start(shared, next, { does: 'run' });
            expect((await exec(next, second, ['sh', '-c', `grep -c 777 /proc/${pid}/cmdline`])).stdout).toBe(
              '1\n',
            );
            expect((await exec(next, second, ['grep', 'Seccomp:', '/proc/1/status'])).stdout).toBe(
              'Seccomp:\t2\n',
            );
            await next.stopContainer(first, 0);
            await until(
              subject,
              'the orphan to be killed',
              async () =>
                (await exec(next, second, ['sh', '-c', `grep -q 777 /proc/${pid}/cmdline`])).exitCode !== 0,
            );
            expect(await next.containerStatus(second)).toMatchObject({ state: 'Running' });
          });
        },
      );

      itIfSupported('oci', 'select a runtime handler, which must exist', async (subject, runtime) => {
        const run = (runtimeHandler: string) =>
          outputOf(
            {
              ...subject,
              pod: { ...subject.pod, uid: `${subject.pod.uid}-${runtimeHandler}`, runtimeHandler },
            },
            runtime,
            'echo ran',
            {},
          );
        expect(await run('runc')).toBe('ran\n');
        await expect(run('missing')).rejects.toThrow('"missing"');
      });

      itIfUnsupported('oci', 'that need an OCI runtime are rejected', async (subject, runtime) => {
        const pod = { ...subject.pod, sharesProcesses: true, runtimeHandler: 'runc' };
        for (const field of ['shareProcessNamespace', 'runtimeClassName'])
          await expectRuntimeError(
            start({ ...subject, pod }, runtime, { does: 'run' }),
            'Unsupported',
            field,
          );
      });
    });

    describe('resources', () => {
      itIfSupported('limits', 'kill a container that exceeds its memory limit', async (subject, runtime) => {
        const sandbox = await runtime.runPodSandbox(subject.pod);
        const resources = { memoryLimitBytes: 24 * mebibyte, cpuShares: 512, cpuQuotaMicros: 100_000 };
        const greedy = containerOf(subject, ['sh', '-c', hog], { resources });
        const id = await runtime.createContainer(sandbox, greedy);
        await runtime.startContainer(id);
        expect(await untilExited(subject, runtime, id)).toMatchObject({ exitCode: 137, reason: 'OOMKilled' });
      });

      itIfSupported('limits', 'can change while the container runs', async (subject, runtime) => {
        const id = await start(subject, runtime, { does: 'run' }, { resources: { cpuShares: 2 } });
        await runtime.updateContainerResources(id, { memoryLimitBytes: 24 * mebibyte });
        expect(await exec(runtime, id, ['sh', '-c', hog])).toMatchObject({ exitCode: 137 });
        await runtime.stopContainer(id, 0);
        await expectRuntimeError(
          runtime.updateContainerResources(id, { memoryLimitBytes: 32 * mebibyte }),
          'NotFound',
        );
      });

      itIfUnsupported('limits', 'are rejected, or declared as unenforced', async (subject, runtime) => {
        const resources = { memoryLimitBytes: 24 * mebibyte };
        const config = containerOf(subject, subject.command({ does: 'run' }), { resources });
        await expectRejectedOrUnenforced(subject, runtime, 'resources', config);
        const id = await start(subject, runtime, { does: 'run' }, { attempt: 1 });
        await expectRuntimeError(runtime.updateContainerResources(id, resources), 'Unsupported', 'resources');
      });
    });

    describe('security', () => {
      itIfSupported('security', 'sets the user, groups and privileges', async (subject, runtime) => {
        const security = {
          user: 1234,
          group: 2345,
          supplementalGroups: [3456],
          readOnlyRoot: true,
          noNewPrivileges: true,
          dropCapabilities: ['ALL'],
        };
        const script =
          'id -u; id -g; id -G; touch /tried 2>/dev/null || echo refused; grep -E "^(CapBnd|NoNewPrivs)" /proc/self/status';
        expect(await outputOf(subject, runtime, script, { security })).toBe(
          '1234\n2345\n2345 3456\nrefused\nCapBnd:\t0000000000000000\nNoNewPrivs:\t1\n',
        );
      });

      itIfSupported(
        'security',
        'protects kernel settings and sensitive /proc files from root',
        async (subject, runtime) => {
          const script = 'grep -c " /proc/sys proc ro" /proc/mounts; grep -c . /proc/timer_list; true';
          expect(await outputOf(subject, runtime, script, {})).toBe('1\n0\n');
        },
      );

      itIfUnsupported('security', 'is rejected', async (subject, runtime) => {
        const started = start(subject, runtime, { does: 'run' }, { security: { user: 1234 } });
        await expectRuntimeError(started, 'Unsupported', 'does not support');
      });
    });
  });
}

function containerOf(
  subject: RuntimeSubject,
  command: readonly string[],
  config: Partial<ContainerConfig> = {},
): ContainerConfig {
  return { name: 'main', attempt: 0, image: subject.image, command, environment: {}, ...config };
}

async function start(
  subject: RuntimeSubject,
  runtime: Runtime,
  program: Program,
  config: Partial<ContainerConfig> = {},
): Promise<string> {
  const sandbox = await runtime.runPodSandbox(subject.pod);
  const id = await runtime.createContainer(sandbox, containerOf(subject, subject.command(program), config));
  await runtime.startContainer(id);
  return id;
}

/** Runs a script as a container and returns its output. */
async function outputOf(
  subject: RuntimeSubject,
  runtime: Runtime,
  script: string,
  config: Partial<ContainerConfig>,
): Promise<string> {
  const sandbox = await runtime.runPodSandbox(subject.pod);
  const id = await runtime.createContainer(sandbox, containerOf(subject, ['sh', '-c', script], config));
  await runtime.startContainer(id);
  await untilExited(subject, runtime, id);
  return await logOf(runtime, id, wholeLog);
}

async function exec(
  runtime: Runtime,
  id: string,
  command: readonly [string, ...string[]],
  { terminal = false, input = '' } = {},
): Promise<{ exitCode: number; stdout: string; stderr: string }> {
  const text = { stdout: '', stderr: '' };
  const program = await runtime.exec(id, {
    command,
    terminal,
    output: (stream, bytes) => void (text[stream] += decodeUtf8(bytes)),
    interactive: { drained: () => {} },
  });
  if (input !== '') program.pipes?.write(encodeUtf8(input));
  const { exitCode } = await program.exited;
  return { exitCode, ...text };
}

async function attach(runtime: Runtime, id: string, terminal: boolean) {
  const text = { stdout: '', stderr: '' };
  const program = await runtime.attach(id, {
    terminal,
    input: true,
    output: (stream, bytes) => void (text[stream] += decodeUtf8(bytes)),
    interactive: { drained: () => {} },
  });
  return { program, text };
}

/** Expects a RuntimeError with `code` and a message that contains `named`. */
async function expectRuntimeError(
  attempt: Promise<unknown>,
  code: RuntimeErrorCode,
  named = '',
): Promise<void> {
  const outcome = await attempt.then(
    () => 'the call succeeded',
    (error: unknown) => error,
  );
  if (!(outcome instanceof RuntimeError)) throw new Error('expected a RuntimeError', { cause: outcome });
  expect(outcome).toMatchObject({ code, message: expect.stringContaining(named) });
}

async function expectRejectedOrUnenforced(
  subject: RuntimeSubject,
  runtime: Runtime,
  part: 'resources',
  config: ContainerConfig,
): Promise<void> {
  const { unenforced = [] } = await runtime.version();
  const attempt = runtime.createContainer(await runtime.runPodSandbox(subject.pod), config);
  if (unenforced.includes(part)) await attempt;
  else await expectRuntimeError(attempt, 'Unsupported', part);
}

async function afterRestart(subject: RuntimeSubject, work: (next: Runtime) => Promise<void>): Promise<void> {
  const next = await subject.open();
  try {
    await work(next);
  } finally {
    await next.shutdown();
  }
}

async function until(subject: RuntimeSubject, what: string, holds: () => Promise<boolean>): Promise<void> {
  for (let i = 0; i < 1000; i++) {
    if (await holds()) return;
    await subject.platform.clock.sleep(10);
  }
  throw new Error(`timed out waiting for: ${what}`);
}

async function untilExited(subject: RuntimeSubject, runtime: Runtime, id: string): Promise<RuntimeContainer> {
  await until(subject, 'container exit', async () => (await runtime.containerStatus(id)).state === 'Exited');
  return await runtime.containerStatus(id);
}

function untilLogged(subject: RuntimeSubject, runtime: Runtime, id: string): Promise<void> {
  return until(subject, 'container output', async () => (await logOf(runtime, id, wholeLog)) !== '');
}

export async function logOf(
  runtime: Runtime,
  id: string,
  options: LogOptions,
  signal: AbortSignal = never,
): Promise<string> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of runtime.containerLogs(id, options, signal)) chunks.push(chunk);
  return decodeUtf8(concatBytes(chunks));
}
