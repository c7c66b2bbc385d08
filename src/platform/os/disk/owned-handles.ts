import type { FileHandle } from 'node:fs/promises';

const handles = new FinalizationRegistry<FileHandle>((handle) => void handle.close().catch(() => {}));

/**
 * Closes `handle` once `owner` is garbage, unless it is closed by then. Node.js stops the process if it collects an
 * open handle, and a contained exception can leave one behind.
 */
export function closeWithOwner(owner: object, handle: FileHandle): FileHandle {
  handles.register(owner, handle);
  return handle;
}
