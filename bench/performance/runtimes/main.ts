import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Command } from 'commander';

import type { RuntimeName } from '../../../src/host/runtime/runtime-name.ts';
import { openNodeRuntime } from '../../../src/host/runtime/node-runtime.ts';

import { CriRuntime } from '../../../src/kubelet/runtime/cri/cri-runtime.ts';
import type { Runtime } from '../../../src/kubelet/runtime/runtime.ts';
import { ConsoleLogger } from '../../../src/platform/os/console-logger.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { median } from '../../scheduling/statistics/summary.ts';

/**
 * Measures how long a container runtime takes to create a sandbox, create a container and start it, first
 * sequentially and then concurrently. Without `--socket`, it measures the agent's embedded runtime.
 */

interface Options {
  readonly socket?: string;
  readonly isolation: RuntimeName;
  readonly image: string;
  readonly pods: string;
  readonly atOnce: string;
}

type Step = 'sandbox' | 'create' | 'start' | 'pod' | 'stop';

await new Command('npm run bench -- runtimes')
  .option('--socket <path>', 'socket of a CRI runtime, such as /run/containerd/containerd.sock')
  .option(
    '--isolation <level>',
    'isolation level of the embedded runtime: oci, namespaces, user-namespaces or process',
    'embedded',
  )
  .option('--image <name>', 'image with a shell, either present on the node or pullable', 'host')
  .option('--pods <count>', 'number of pods to start sequentially', '20')
  .option('--at-once <count>', 'number of pods to start concurrently afterwards', '10')
  .action(async (options: Options) => {
    const directory = await mkdtemp(join(tmpdir(), 'drydock-bench-'));
    const runtime = await open(directory, options);
    const samples = new Map<Step, number[]>();
    try {
      await runtime.pullImage(options.image);
      // Warm up with one unmeasured pod.
      await runPod(runtime, options.image, 'warm', new Map());
      for (let i = 0; i < Number(options.pods); i++)
        await runPod(runtime, options.image, `one-${i}`, samples);
      const { runtimeName, runtimeVersion } = await runtime.version();
      console.log(`${runtimeName} ${runtimeVersion}, ms: median (fastest–slowest) of ${options.pods}`);
      for (const [step, millis] of samples) {
        const [low, middle, high] = [Math.min(...millis), median(millis), Math.max(...millis)].map(
          Math.round,
        );
        console.log(`  ${step.padEnd(8)} ${middle} (${low}–${high})`);
      }
      const startedAtMillis = performance.now();
      const many = Array.from({ length: Number(options.atOnce) }, (_, i) =>
        startPod(runtime, options.image, `many-${i}`),
      );
      await Promise.all(many);
      console.log(
        `  ${options.atOnce} concurrent pods started in ${Math.round(performance.now() - startedAtMillis)}`,
      );
    } finally {
      for (const { id } of await runtime.listPodSandbox()) await runtime.removePodSandbox(id);
      await runtime.shutdown();
      await rm(directory, { recursive: true });
    }
  })
  .parseAsync();

async function open(directory: string, { socket, isolation }: Options): Promise<Runtime> {
  const platform = createOsPlatform({ hostname: 'bench', logger: new ConsoleLogger({ level: 'warn' }) });
  if (socket !== undefined) {
    return await CriRuntime.open(platform, {
      socket,
      nodeName: 'bench',
      logDirectory: directory,
      hostIP: '127.0.0.1',
    });
  }
  const options = { directory, podCidr: '127.140.0.0/16', choice: isolation };
  return (await openNodeRuntime(platform, options)).runtime;
}

async function runPod(
  runtime: Runtime,
  image: string,
  uid: string,
  samples: Map<Step, number[]>,
): Promise<void> {
  const record = (step: Step, millis: number): void => {
    const existing = samples.get(step);
    if (existing === undefined) samples.set(step, [millis]);
    else existing.push(millis);
  };
  const { sandboxId, times } = await startPod(runtime, image, uid);
  for (const [step, millis] of Object.entries(times)) record(step as Step, millis);
  const beforeMillis = performance.now();
  await runtime.removePodSandbox(sandboxId);
  record('stop', performance.now() - beforeMillis);
}

/**
 * Starts a pod and times each step. It uses the host network, so that pod network setup is not attributed to
 * the runtime.
 */
async function startPod(runtime: Runtime, image: string, uid: string) {
  const beginMillis = performance.now();
  const sandboxId = await runtime.runPodSandbox({
    namespace: 'bench',
    name: uid,
    uid,
    host: { network: true },
  });
  const sandboxMillis = performance.now();
  const command = ['sh', '-c', 'sleep 1000'];
  const config = { name: 'main', attempt: 0, image, command, environment: {} };
  const containerId = await runtime.createContainer(sandboxId, config);
  const createdMillis = performance.now();
  await runtime.startContainer(containerId);
  const startedMillis = performance.now();
  const times = {
    sandbox: sandboxMillis - beginMillis,
    create: createdMillis - sandboxMillis,
    start: startedMillis - createdMillis,
    pod: startedMillis - beginMillis,
  };
  return { sandboxId, times };
}
