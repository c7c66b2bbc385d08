import type { ContainerHandle } from './isolation/isolation.ts';
import type { OutputReader } from './output-tap.ts';
import type { RunningContainer } from './running-container.ts';
import type { AttachOptions, ContainerProcess, TerminalSize } from './runtime.ts';

/**
 * Attaches a client to a container's main process. The container's `input` setting determines whether stdin
 * is closed when the client's input ends. If it stays open, the client is detached instead, as under containerd.
 */
export async function attachTo(
  { program, log, exited: ended }: RunningContainer,
  handle: ContainerHandle,
  options: AttachOptions,
  resize: (size: TerminalSize) => void,
): Promise<ContainerProcess> {
  const reader: OutputReader = { output: options.output, isBusy: false };
  log.tap.add(reader);
  const isWriter = options.input && handle.input !== undefined;
  const input = isWriter ? await program.openInput(() => options.interactive.drained()) : undefined;
  const detached = Promise.withResolvers<void>();
  // With a TTY, stdin stays open so that a client can reattach, as kubectl expects and containerd does.
  const closesInput = handle.input === 'once' && handle.terminal !== true;
  const endInput = (): void => {
    if (input === undefined) return;
    if (closesInput) return input.end();
    input.leave();
    log.tap.remove(reader);
    detached.resolve();
  };
  return {
    exited: Promise.race([ended, detached.promise]).then(() => ({ exitCode: 0 })),
    pipes: {
      write: (bytes) => input?.write(bytes) ?? true,
      end: endInput,
      pause: () => void (reader.isBusy = true),
      resume: () => log.tap.resume(reader),
    },
    signal: () => {
      log.tap.remove(reader);
      endInput();
    },
    resize,
  };
}
