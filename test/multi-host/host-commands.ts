/** What an operator runs and reads on a test host. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';

import { adminKubeconfig } from '../../sim/test-hosts/hosted-cluster.ts';
import { findTool } from '../tools.ts';

/** Expects a command to exit with 0, and returns its trimmed output. */
export async function succeed(running) {
  const { code, stdout, stderr } = await running;
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

/** Runs kubectl with the kubeconfig that a server generates. */
export const kubectl = (host, ...args) =>
  host.run(findTool('kubectl'), ['--kubeconfig', adminKubeconfig, ...args]);

export const configOf = (host, role) =>
  JSON.parse(readFileSync(host.pathOf(`/var/lib/drydock/${role}/${role}.json`), 'utf8'));
