import type { Runtime } from '../../../src/kubelet/runtime/runtime.ts';

/** Runs a command in a container, and returns its exit code and both output streams. */
export async function execOutput(
  runtime: Runtime,
  id: string,
  command: readonly [string, ...string[]],
  { terminal = false, input }: { terminal?: boolean; input?: string } = {},
) {
  const output = { stdout: '', stderr: '' };
  const child = await runtime.exec(id, {
    command,
    terminal,
    output: (stream, bytes) => void (output[stream] += Buffer.from(bytes).toString()),
    interactive: { drained() {} },
  });
  if (input !== undefined) {
    child.pipes!.write(Buffer.from(input));
    child.pipes!.end();
  }
  const { exitCode } = await child.exited;
  return { exitCode, ...output };
}
