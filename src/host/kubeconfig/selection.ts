/**
 * src/host/kubeconfig connects to the cluster of a kubeconfig as client-go does. This file decides which files
 * a command reads. Once a source is selected, a problem with it is an error: no other source is tried.
 */
import { existsSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { defaultDataDirectory } from '../machine-address.ts';
import { usageError } from '../options.ts';

/** The flags that select a cluster. */
export interface ClusterFlags {
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
}

export interface KubeconfigSelection {
  /** The files to merge. The first that sets a value wins. */
  readonly files: readonly string[];
  /** Overrides `current-context`. */
  readonly context?: string | undefined;
  /** The data directory of `drydock up`, if that cluster is selected. */
  readonly localCluster?: string;
  /** Whether to use this host's server, if the kubeconfig lists it, instead of a virtual IP or a load balancer. */
  readonly prefersThisHost?: boolean;
}

const localClusterDefault = '.drydock';

/**
 * Selects the kubeconfig of a command that a user runs. `local` is for the commands that also work with the
 * cluster of `drydock up`. Returns undefined if there is no kubeconfig anywhere.
 *
 * @throws UserError
 */
export function selectKubeconfig(
  { kubeconfig, context }: ClusterFlags,
  local?: { readonly dataDir?: string | undefined },
): KubeconfigSelection | undefined {
  // An unset shell variable must not select another cluster.
  if (context === '') throw usageError('invalid --context "": expected the name of a context');
  if (kubeconfig === '') throw usageError('invalid --kubeconfig "": expected a file');
  if (kubeconfig !== undefined && !existsSync(kubeconfig))
    throw new UserError(`kubeconfig ${kubeconfig} not found: check the value of --kubeconfig`);
  if (kubeconfig !== undefined) return { files: [kubeconfig], context };
  const inDirectory = (localCluster: string): KubeconfigSelection => ({
    files: [join(localCluster, 'kubeconfig')],
    context,
    localCluster,
  });
  if (local?.dataDir !== undefined) return inDirectory(local.dataDir);
  const home = join(homedir(), '.kube', 'config');
  const hasLocalCluster =
    local !== undefined &&
    ['cluster.json', 'kubeconfig'].some((name) => existsSync(join(localClusterDefault, name)));
  if (hasLocalCluster && context === undefined) {
    const selection = inDirectory(localClusterDefault);
    const [listed] = listedInEnvironment();
    if (listed !== undefined && !isSameFile(listed, selection.files[0]!)) {
      process.stderr.write(
        `drydock: using the cluster in ${localClusterDefault}; to use $KUBECONFIG, specify --kubeconfig or --context\n`,
      );
    }
    return selection;
  }
  const listed = selectFromEnvironment(context);
  if (listed !== undefined) return listed;
  // A context is a name from the user's own kubeconfig, if there is one.
  if (context !== undefined && existsSync(home)) return { files: [home], context };
  if (hasLocalCluster) return inDirectory(localClusterDefault);
  if (existsSync(join(defaultDataDirectory('server'), 'server.json')) || existsSync(serverKubeconfig()))
    return { files: [serverKubeconfig()], context };
  return existsSync(home) ? { files: [home], context } : undefined;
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

function serverKubeconfig(): string {
  return join(defaultDataDirectory('server'), 'kubeconfig');
}

function listedInEnvironment(): readonly string[] {
  return [...new Set((process.env['KUBECONFIG'] ?? '').split(delimiter))].filter((path) => path !== '');
}

function isSameFile(one: string, other: string): boolean {
  return existsSync(one) && existsSync(other) && realpathSync(one) === realpathSync(other);
}
