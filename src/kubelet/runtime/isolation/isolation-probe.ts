import { decodeUtf8 } from '../../../base/bytes.ts';
import { fnv1a64 } from '../../../base/hash.ts';
import { ProcessError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { DetachedProcess } from '../../../platform/processes.ts';
import { launchContainer } from '../container-launch.ts';
import { RuntimeError } from '../runtime.ts';
import { writeText } from './host-access.ts';
import type { ContainerHandle, ContainerPlan, Isolation } from './isolation.ts';

/** The maximum number of layers in an image that Docker builds. */
export const probeLayerCount = 127;
/** The probe container exits by itself after this time, in case the agent dies before it stops it. */
const lifetimeSeconds = 120;
const marker = 'found';
const resources = { cpuShares: 1024, cpuQuotaMicros: 100_000, memoryLimitBytes: 256 * 1024 * 1024 };

/** The error messages of a probe. Both are absent if it succeeded. */
export interface ProbeResult {
  readonly start?: string;
  readonly exec?: string;
}

/**
 * Starts a container with limits and a volume of `layerCount` layers, and reads a file of the lowest layer
 * with `exec`. It uses and then removes `directory`.
 */
export async function probeIsolation(
  platform: Platform,
  isolation: Isolation,
  options: { readonly directory: string; readonly toolPath: string; readonly layerCount: number },
): Promise<ProbeResult> {
  const { disk } = platform;
  const { directory, toolPath, layerCount } = options;
  await disk.removeTree(directory);
  const layers = Array.from({ length: layerCount }, (_unused, i) => `${directory}/image/${i}`);
  for (const each of [...layers, `${directory}/work`]) await disk.makeDirectory(each);
  await writeText(disk, `${layers.at(-1) ?? `${directory}/work`}/marker`, marker);
  const command = ['sleep', String(lifetimeSeconds)] as const;
  const uid = `probe-${fnv1a64(directory).toString(16)}`;
  const plan: ContainerPlan = {
    id: 'probe',
    // The cgroup is outside `kubepods`, whose memory the running pods may have used up.
    pod: { namespace: '', name: 'probe', uid, cgroupParent: `/drydock-${uid}` },
    ip: '127.0.0.1',
    networkPath: undefined,
    layers: undefined,
    imageMounts: layerCount === 0 ? [] : [{ containerPath: '/tmp/image', layers, subPath: '' }],
    command,
    environment: { PATH: toolPath },
    workingDirectory: layerCount === 0 ? `${directory}/work` : '/tmp/image',
    runDirectory: directory,
    workDirectory: `${directory}/work`,
    stopSignal: 'SIGTERM',
    user: '',
    config: { name: 'probe', attempt: 0, image: 'host', command, environment: {}, resources },
  };
  let handle: ContainerHandle | undefined;
  try {
    const prepared = await isolation.prepare(plan);
    handle = prepared.handle;
    const program = await launchContainer(platform, { directory, ...prepared.launch });
    try {
      const output = await readMarker(isolation, handle, program).catch(messageOf);
      return output === marker ? {} : { exec: output };
    } finally {
      await isolation.signal(handle, program, 'kill');
      await program.exited;
      program.release();
    }
  } catch (error) {
    return { start: messageOf(error) };
  } finally {
    if (handle !== undefined) await isolation.finish(handle);
    await isolation.removePod(plan.pod);
    await disk.removeTree(directory);
  }
}

async function readMarker(
  isolation: Isolation,
  handle: ContainerHandle,
  program: DetachedProcess,
): Promise<string> {
  let output = '';
  const child = await isolation.exec(handle, program, {
    command: ['cat', 'marker'],
    terminal: false,
    output: (_stream, bytes) => void (output += decodeUtf8(bytes)),
    interactive: { drained() {} },
  });
  const { exitCode } = await child.exited;
  return output.trim() || `exit code ${exitCode} without output`;
}

function messageOf(error: unknown): string {
  if (error instanceof ProcessError || error instanceof RuntimeError) return error.message;
  throw error;
}
