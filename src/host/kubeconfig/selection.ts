/**
 * src/host/kubeconfig connects to the cluster of a kubeconfig as client-go does. This file describes which
 * files a client reads.
 */
import { existsSync, realpathSync } from 'node:fs';
import { delimiter, join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { defaultDataDirectory } from '../machine-address.ts';

export interface KubeconfigSelection {
  /** The files to merge. The first that sets a value wins. */
  readonly files: readonly string[];
  /** Overrides `current-context`. */
  readonly context?: string | undefined;
  /** The data directory of the selected cluster, if it is a local one. */
  readonly localCluster?: string;
  /** Whether to use this host's server, if the kubeconfig lists it, instead of a virtual IP or a load balancer. */
  readonly prefersThisHost?: boolean;
}

/** Selects the files in $KUBECONFIG that exist, or returns undefined if it is not set. @throws UserError */
export function selectFromEnvironment(context?: string): KubeconfigSelection | undefined {
  const listed = listedInEnvironment();
  if (listed.length === 0) return undefined;
  const files = listed.filter((path) => existsSync(path));
  if (files.length > 0) return { files, context };
  throw new UserError(
    `kubeconfig ${listed.join(', ')} not found: correct or unset $KUBECONFIG, or specify --kubeconfig`,
  );
}

/** Reports whether `path` is the kubeconfig that this host's server wrote. */
export function isServerKubeconfig(path: string): boolean {
  return isSameFile(path, serverKubeconfig());
}

export function serverKubeconfig(): string {
  return join(defaultDataDirectory('server'), 'kubeconfig');
}

function listedInEnvironment(): readonly string[] {
  return [...new Set((process.env['KUBECONFIG'] ?? '').split(delimiter))].filter((path) => path !== '');
}

function isSameFile(one: string, other: string): boolean {
  return existsSync(one) && existsSync(other) && realpathSync(one) === realpathSync(other);
}
