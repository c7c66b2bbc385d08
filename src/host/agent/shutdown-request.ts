/** A command that ends a node's pods requests a shutdown before it stops the agent, which would otherwise leave them running. */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import type { ShutdownGrace } from '../../kubelet/kubelet-options.ts';
import { DiskError } from '../../platform/errors.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';

const shutdownRequestFile = 'shutdown-request';

/** It is short, because the user waits for the command, and the servers may be gone. */
const grace: ShutdownGrace = { totalMillis: 4000, criticalMillis: 2000, withdrawalMillis: 2000 };
/** Covers all steps of such a shutdown. */
export const requestedShutdownMillisMax = 30_000;

/** Runs `stop`, during which the agent in `directory` shuts its node down if it gets SIGTERM. */
export async function withShutdownRequest(directory: string, stop: () => Promise<void>): Promise<void> {
  try {
    if (existsSync(directory)) writeFileAtomically(join(directory, shutdownRequestFile), '');
  } catch (error) {
    // A full disk must not prevent the stop. The node then becomes NotReady after its grace period.
    if (!(error instanceof DiskError)) throw error;
  }
  await stop().finally(() => clearShutdownRequest(directory));
}

/** Returns undefined unless a shutdown is requested. */
export function readShutdownRequest(directory: string): ShutdownGrace | undefined {
  return existsSync(join(directory, shutdownRequestFile)) ? grace : undefined;
}

/** An agent calls this at its start, because an interrupted command leaves its request. */
export function clearShutdownRequest(directory: string): void {
  rmSync(join(directory, shutdownRequestFile), { force: true });
}
