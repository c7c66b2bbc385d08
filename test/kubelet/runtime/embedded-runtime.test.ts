import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { must } from '../../../src/base/assert.ts';
import { concatBytes, decodeUtf8 } from '../../../src/base/bytes.ts';
import { chooseIsolation } from '../../../src/kubelet/runtime/isolation/choose-isolation.ts';
import type { Isolation } from '../../../src/kubelet/runtime/isolation/isolation.ts';
import type { Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import type { Program } from '../../platform/worlds.ts';
import { requires } from '../../requirements.ts';
import { osWorld, silent, simWorld } from '../worlds.ts';
import type { RuntimeWorld } from '../worlds.ts';
import { endPods, openEmbedded } from './embedded.ts';
import { runtimeCompliance } from './runtime.compliance.ts';
import type { RuntimeSubject } from './runtime.compliance.ts';

const pod = { namespace: 'default', name: 'web', uid: 'u1' };
const plain = { survival: true, images: false, mounts: false, limits: false, security: false };

runtimeCompliance('embedded, process, os', { ...plain, shell: true }, () => subjectIn(osWorld));
runtimeCompliance('embedded, process, sim', { ...plain, shell: false }, () => subjectIn(simWorld));

for (const level of ['oci', 'namespaces'] as const)
  describe(`at the level ${level}`, requires(level), () => {
    let base: string;
    beforeAll(async () => {
      base = await mkdtemp(join(tmpdir(), 'drydock-base-'));
    });
    const toolPath = process.env['PATH'] ?? '';
    let isolation: Promise<Isolation> | undefined;
    const choose = async (): Promise<Isolation> => {
      const platform = createOsPlatform({ hostname: 'local', logger: silent });
      const request = { directory: base, toolPath, level };
      return (await chooseIsolation(platform, request)).isolation;
    };
    const all = { survival: true, shell: true, images: false, mounts: true, limits: true, security: true };
    runtimeCompliance(`embedded, ${level}`, { ...all, oci: level === 'oci' }, async () =>
      subjectIn(osWorld, await (isolation ??= choose())),
    );
    afterAll(() => rm(base, { recursive: true, force: true }));
  });

async function subjectIn(
  createWorld: () => Promise<RuntimeWorld>,
  isolation?: Isolation,
): Promise<RuntimeSubject> {
  const world = await createWorld();
  return {
    ...world,
    pod,
    image: 'host',
    open: () => openEmbedded(world, undefined, isolation),
    // PID 1 of a container exits on SIGTERM only if it traps the signal.
    command: (program) =>
      isolation !== undefined && program.does === 'run'
        ? ['sh', '-c', "trap 'exit 143' TERM; echo started; sleep 60 & wait"]
        : world.command(program),
    run: (work) =>
      world.run(async () => {
        try {
          return await work();
        } finally {
          await endPods(world, isolation);
        }
      }),
  };
}

/** Behavior that is specific to the embedded runtime. */
describe.each([
  ['os', osWorld],
  ['sim', simWorld],
])('embedded runtime: %s', (_name, createWorld) => {
  const inWorld = async (work: (world: RuntimeSubject) => Promise<void>): Promise<void> => {
    const world = await subjectIn(createWorld);
    try {
      await world.run(() => work(world));
    } finally {
      await world.close();
    }
  };

  it('allocates the lowest free address, also after a restart, and passes it as POD_IP', () =>
    inWorld(async (world) => {
      const runtime = await world.open();
      expect(await outputOf(world, runtime, { does: 'print-environment', variable: 'POD_IP' })).toBe(
        '127.20.0.2\n',
      );
      const ids: string[] = [];
      for (const uid of ['u2', 'u3']) ids.push(await runtime.runPodSandbox({ ...pod, uid }));
      await runtime.removePodSandbox(must(ids[0]));
      await runtime.runPodSandbox({ ...pod, uid: 'u4' });
      await runtime.shutdown();
      const next = await world.open();
      await next.runPodSandbox({ ...pod, uid: 'u5' });
      const addresses = (await next.listPodSandbox()).map(({ config, ip }) => `${config.uid} ${ip}`);
      expect(addresses).toEqual(['u1 127.20.0.2', 'u3 127.20.0.4', 'u4 127.20.0.3', 'u5 127.20.0.5']);
      await next.shutdown();
    }));

  it('rotates a log that has grown too large, and reads both files', () =>
    inWorld(async (world) => {
      const runtime = await openEmbedded({ ...world, programPath: '/usr/bin:/bin' }, 600);
      const lines = Array.from({ length: 12 }, (_, index) => `line ${index} ${'x'.repeat(40)}\n`).join('');
      expect(await outputOf(world, runtime, { does: 'exit', code: 0, stdout: lines })).toBe(lines);
      await runtime.shutdown();
      const [container] = await runtime.listContainers();
      const logDirectory = `${world.directory}/pods/${must(container).sandboxId}/main`;
      expect(await world.platform.disk.list(logDirectory)).toEqual(['0.log', '0.log.1']);
      await runtime.removeContainer(must(container).id);
      expect(await world.platform.disk.list(logDirectory)).toEqual([]);
    }));
});

/** Runs a program as the only container of a pod and returns its output. */
async function outputOf(world: RuntimeSubject, runtime: Runtime, program: Program): Promise<string> {
  const sandbox = await runtime.runPodSandbox(pod);
  const command = world.command(program);
  const config = { name: 'main', attempt: 0, image: 'host', command, environment: {} };
  const id = await runtime.createContainer(sandbox, config);
  await runtime.startContainer(id);
  const chunks: Uint8Array[] = [];
  const options = { follow: true, timestamps: false };
  for await (const chunk of runtime.containerLogs(id, options, new AbortController().signal))
    chunks.push(chunk);
  return decodeUtf8(concatBytes(chunks));
}
