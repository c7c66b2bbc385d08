/**
 * The one rule that selects the cluster of a command: its flags, $KUBECONFIG, the local cluster in the working directory,
 * this host's server, ~/.kube/config, and the local cluster named `default`. Once a source is selected, a problem with it
 * is an error: no other source is tried.
 */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { defaultClusterName, defaultDataDirectory, holds, namedClusterDirectory } from '../data-directory.ts';
import { readLocalClusterOf } from '../files/kubeconfig-file.ts';
import { usageError } from '../options.ts';
import { selectFromEnvironment, serverKubeconfig, type KubeconfigSelection } from './selection.ts';

/** The flags that select a cluster. */
export interface ClusterFlags {
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
  /** The name of a local cluster. `drydock check` also has this flag without a value. */
  readonly cluster?: string | true | undefined;
  /** The data directory of a local cluster. */
  readonly dataDir?: string | undefined;
}

const workingDirectoryCluster = '.drydock';

/** Returns undefined if there is no kubeconfig anywhere. @throws UserError */
export function selectKubeconfig(flags: ClusterFlags): KubeconfigSelection | undefined {
  const { kubeconfig, context } = flags;
  // An unset shell variable must not select another cluster.
  if (context === '') throw usageError('invalid --context "": expected the name of a context');
  if (kubeconfig === '') throw usageError('invalid --kubeconfig "": expected a file');
  if (kubeconfig !== undefined && !existsSync(kubeconfig))
    throw new UserError(`kubeconfig ${kubeconfig} not found: check the value of --kubeconfig`);
  if (kubeconfig !== undefined) return { files: [kubeconfig], context };
  const named = directoryOfFlags(flags);
  if (named !== undefined) return inDirectory(named, context);
  const listed = selectFromEnvironment(context);
  if (listed !== undefined) return withLocalCluster(listed);
  const home = selectHome(context);
  // A context is a name from the user's own kubeconfig, if there is one.
  if (context !== undefined && home !== undefined) return home;
  if (hasCluster(workingDirectoryCluster)) return inDirectory(workingDirectoryCluster, context);
  if (holds('server', defaultDataDirectory('server')) || existsSync(serverKubeconfig()))
    return { files: [serverKubeconfig()], context };
  const last = namedClusterDirectory(defaultClusterName);
  return home ?? (hasCluster(last) ? inDirectory(last, context) : undefined);
}

/**
 * The same rule for a command that needs a directory, which skips the sources that name no local cluster. `ownHost` is
 * the directory that stands for this host, if the command can use one. Returns undefined if no source has a cluster.
 *
 * @throws UserError
 */
export function selectLocalCluster(flags: ClusterFlags, ownHost?: string): string | undefined {
  const ifPresent = (directory: string): string | undefined =>
    hasCluster(directory) ? directory : undefined;
  const directory =
    directoryOfFlags(flags) ??
    ignoringProblems(() => {
      const listed = selectFromEnvironment();
      return listed && readLocalClusterOf(listed);
    }) ??
    ifPresent(workingDirectoryCluster) ??
    ownHost ??
    selectHome(undefined)?.localCluster ??
    ifPresent(namedClusterDirectory(defaultClusterName));
  return directory === undefined ? undefined : resolve(directory);
}

function directoryOfFlags({ cluster, dataDir }: ClusterFlags): string | undefined {
  if (dataDir === '') throw usageError('invalid --data-dir "": expected a directory');
  if (typeof cluster !== 'string') return dataDir;
  if (dataDir !== undefined)
    throw usageError('specify either the name of a cluster or --data-dir, but not both');
  const directory = namedClusterDirectory(cluster);
  if (hasCluster(directory)) return directory;
  throw new UserError(`there is no cluster named ${cluster}: \`drydock local list\` shows the existing ones`);
}

function hasCluster(directory: string): boolean {
  return ['cluster.json', 'kubeconfig'].some((name) => existsSync(resolve(directory, name)));
}

function inDirectory(localCluster: string, context: string | undefined): KubeconfigSelection {
  return { files: [join(localCluster, 'kubeconfig')], context, localCluster };
}

function selectHome(context: string | undefined): KubeconfigSelection | undefined {
  const file = join(homedir(), '.kube', 'config');
  return existsSync(file) ? withLocalCluster({ files: [file], context }) : undefined;
}

function withLocalCluster(selection: KubeconfigSelection): KubeconfigSelection {
  const localCluster = ignoringProblems(() => readLocalClusterOf(selection));
  return localCluster === undefined ? selection : { ...selection, localCluster };
}

/** A kubeconfig that cannot be read names no local cluster. The command that connects with it reports the problem. */
function ignoringProblems(read: () => string | undefined): string | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return undefined;
  }
}
