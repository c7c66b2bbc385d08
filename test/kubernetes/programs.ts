/**
 * test/kubernetes: Kubernetes' own programs, in the place of drydock's and beside them.
 *
 * They are those of `.ci/fetch-kubernetes` and never those of the PATH: what is expected of them holds for that release.
 *
 * Invariants
 *   K1  Nothing of Kubernetes is patched or wrapped: each program gets flags and files, as on any host.
 *   K2  What changes a machine (kubelet, kube-proxy) runs on a test host.
 *   K3  A difference from drydock fails a test, unless it is written down with its reason.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

import { commandOf, type ApiServerProcess, type Flavour } from '../e2e/apiserver-process.ts';

/** Kubernetes' `kube-NAME` or `drydock NAME` as the only one of its kind before `server`, with all rights. */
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
