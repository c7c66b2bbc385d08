import { concatBytes, decodeUtf8, encodeUtf8 } from '../../../base/bytes.ts';
import type { Disk } from '../../../platform/disk.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Processes } from '../../../platform/processes.ts';
import { openEmpty } from '../files.ts';
import { RuntimeError } from '../runtime.ts';

const kernelReadBytes = 16 * 1024;
const kernelFileBytesMax = 16 * 1024 * 1024;

/**
 * Reads a file of /proc or /sys, which does not report its size. Returns undefined if it cannot be read,
 * because such a file disappears with its process (ESRCH) or cgroup (ENODEV), even while it is open.
 */
export async function readKernelFile(disk: Disk, path: string): Promise<string | undefined> {
  try {
    await using file = await disk.open(path, 'read');
    const chunks: Uint8Array[] = [];
    for (let offset = 0; offset < kernelFileBytesMax;) {
      const chunk = await file.read(offset, kernelReadBytes);
      chunks.push(chunk);
      if (chunk.length < kernelReadBytes) break;
      offset += chunk.length;
    }
    return decodeUtf8(concatBytes(chunks));
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}

/** Runs a shell script on the host. Values go in `args`, so that the shell never parses them. */
export async function runScript(
  processes: Processes,
  toolPath: string,
  script: string,
  ...args: readonly string[]
): Promise<{ readonly exitCode: number; readonly stdout: string; readonly stderr: string }> {
  const output: Record<'stdout' | 'stderr', Uint8Array[]> = { stdout: [], stderr: [] };
  const shell = await processes.spawn({
    command: ['sh', '-c', script, 'drydock-isolation', ...args],
    environment: { PATH: toolPath },
    workingDirectory: '/',
    output: (stream, bytes) => void output[stream].push(bytes),
  });
  const { exitCode } = await shell.exited;
  return {
    exitCode,
    stdout: decodeUtf8(concatBytes(output.stdout)),
    stderr: decodeUtf8(concatBytes(output.stderr)).trim(),
  };
}

/**
 * Writes a generated file. Rejects NUL, because a shell drops it and would then run text other than what was
 * validated.
 */
export async function writeText(disk: Disk, path: string, text: string): Promise<void> {
  rejectNul(text);
  const file = await openEmpty(disk, path);
  try {
    await file.write(0, encodeUtf8(text));
  } finally {
    await file.close();
  }
}

export function rejectNul(text: string): void {
  if (text.includes('\0')) {
    throw new RuntimeError(
      'StartFailed',
      'a command, environment variable or path of the container contains a NUL character',
    );
  }
}
