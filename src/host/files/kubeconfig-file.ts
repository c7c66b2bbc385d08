import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

import { parse } from 'yaml';

import { listOf, mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import { usageError } from '../options.ts';
import { readTextFile } from './input-file.ts';

/** The cluster and user of a kubeconfig's current context. */
export interface KubeconfigContext {
  /** URL of the server, such as `https://HOST:PORT/PATH`. */
  readonly server: string;
  /** CA bundle that verifies the server, in PEM. If empty, the system's root CAs are used. */
  readonly ca: string;
  /** Whether verification of the server's certificate is skipped. */
  readonly isUnchecked: boolean;
  /** Client certificate and key, in PEM. Both are empty if the user has none. */
  readonly client: { readonly cert: string; readonly key: string };
  readonly token: string;
}

/** Reads the current context of a kubeconfig. `flag` is used in error messages. @throws UserError */
export function readKubeconfig(flag: string, path: string): KubeconfigContext {
  let config: JsonMap;
  try {
    config = mapOf(parse(readTextFile(flag, path)));
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'YAMLParseError') throw error;
    throw usageError(`invalid --${flag}: ${path} is not valid YAML: ${error.message.split('\n')[0]}`);
  }
  const context = mapOf(findEntry(config['contexts'], textOf(config['current-context']))['context']);
  const cluster = mapOf(findEntry(config['clusters'], textOf(context['cluster']))['cluster']);
  const user = mapOf(findEntry(config['users'], textOf(context['user']))['user']);
  if (user['exec'] !== undefined || user['auth-provider'] !== undefined) {
    throw usageError(
      `invalid --${flag}: the user in ${path} has a credential plugin, which is not supported; use a token or a client certificate`,
    );
  }
  /** Returns the inline `KEY-data` value, or else reads the file `KEY`, relative to the kubeconfig. */
  const readInlineOrFile = (from: JsonMap, key: string): string => {
    const data = textOf(from[`${key}-data`]);
    if (data !== '') return Buffer.from(data, 'base64').toString();
    const file = textOf(from[key]);
    return file === '' ? '' : readTextFile(flag, resolve(dirname(path), file));
  };
  const tokenFile = textOf(user['tokenFile']);
  return {
    server: textOf(cluster['server']),
    ca: readInlineOrFile(cluster, 'certificate-authority'),
    isUnchecked: cluster['insecure-skip-tls-verify'] === true,
    client: { cert: readInlineOrFile(user, 'client-certificate'), key: readInlineOrFile(user, 'client-key') },
    token:
      tokenFile === '' ? textOf(user['token']) : readTextFile(flag, resolve(dirname(path), tokenFile)).trim(),
  };
}

/** Returns the entry with the given name, or the first entry if `name` is empty. */
function findEntry(entries: unknown, name: string): JsonMap {
  const all = listOf(entries).map(mapOf);
  return (name === '' ? all[0] : all.find((entry) => entry['name'] === name)) ?? {};
}

/**
 * Returns the kubeconfig of the local cluster, or else the one that kubectl would use, or '' if none exists.
 */
export function defaultKubeconfigPath(dataDirectory: string): string {
  const candidates = [
    join(dataDirectory, 'kubeconfig'),
    process.env['KUBECONFIG'] ?? '',
    join(homedir(), '.kube/config'),
  ];
  return candidates.find((path) => path !== '' && existsSync(path)) ?? '';
}
