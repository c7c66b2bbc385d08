/**
 * test/kubernetes runs the upstream Kubernetes components in place of drydock's, and compares the two.
 *
 * The programs come from `.ci/fetch-kubernetes` and never from the PATH, because the expectations hold for
 * that release.
 *
 * - No upstream program is patched or wrapped. Each gets only flags and files, as on any host.
 * - Programs that modify a machine (kubelet, kube-proxy) run on a test host.
 * - Any difference from drydock fails a test, unless it is listed with its reason.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

import { commandOf, type ApiServerProcess, type Flavour } from '../e2e/apiserver-process.ts';

/**
 * Starts the upstream `kube-NAME` or `drydock NAME` against `server`, as an administrator and without leader
 * election.
 */
export function startComponent(
  flavour: Flavour,
  name: 'scheduler' | 'controller-manager',
  server: ApiServerProcess,
  flags: readonly string[],
  onLine: (line: string) => void,
): ChildProcess {
  writeFileSync(server.path('kubeconfig'), server.kubeconfig());
  const [command, ...args] = commandOf(flavour, name);
  const usual = [
    `--kubeconfig=${server.path('kubeconfig')}`,
    '--leader-elect=false',
    '--secure-port=0',
    '--kube-api-qps=1000',
  ];
  const child = spawn(command, [...args, ...usual, ...flags], { stdio: ['ignore', 'ignore', 'pipe'] });
  createInterface(child.stderr).on('line', onLine);
  return child;
}
