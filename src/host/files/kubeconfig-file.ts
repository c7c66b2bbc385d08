import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

import { parse } from 'yaml';

import { listOf, mapOf, textOf, type JsonMap } from '../../api/formats/json.ts';
import { readTextFile } from '../pki/tls-files.ts';
import { usageError } from '../options.ts';

/** Where a kubeconfig leads, and who goes there: its current context. */
export interface KubeconfigContext {
  /** `https://HOST:PORT/PATH`. */
  readonly server: string;
  /** Who signs the server's certificate, as PEM; empty: those whom the system trusts. */
  readonly ca: string;
  /** Whether any certificate of the server will do. */
  readonly isUnchecked: boolean;
  /** What the user shows, as PEM; empty: nothing. */
  readonly client: { readonly cert: string; readonly key: string };
  readonly token: string;
}

/** Reads the file that `--flag` names. @throws UserError */
export function readKubeconfig(flag: string, path: string): KubeconfigContext {
  let config: JsonMap;
  try {
    config = mapOf(parse(readTextFile(flag, path)));
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'YAMLParseError') throw error;
    throw usageError(`--${flag}: ${path} is no YAML: ${error.message.split('\n')[0]}`);
  }
  const context = mapOf(named(config['contexts'], textOf(config['current-context']))['context']);
  const cluster = mapOf(named(config['clusters'], textOf(context['cluster']))['cluster']);
  const user = mapOf(named(config['users'], textOf(context['user']))['user']);
  if (user['exec'] !== undefined || user['auth-provider'] !== undefined) {
    throw usageError(
      `--${flag}: the user in ${path} asks a program who it is: give it a token or a certificate`,
    );
  }
  /** A text that is in the kubeconfig, or in a file beside it. */
  const partOf = (from: JsonMap, key: string): string => {
    const data = textOf(from[`${key}-data`]);
    if (data !== '') return Buffer.from(data, 'base64').toString();
    const file = textOf(from[key]);
    return file === '' ? '' : readTextFile(flag, resolve(dirname(path), file));
  };
  const tokenFile = textOf(user['tokenFile']);
  return {
    server: textOf(cluster['server']),
    ca: partOf(cluster, 'certificate-authority'),
    isUnchecked: cluster['insecure-skip-tls-verify'] === true,
    client: { cert: partOf(user, 'client-certificate'), key: partOf(user, 'client-key') },
    token:
      tokenFile === '' ? textOf(user['token']) : readTextFile(flag, resolve(dirname(path), tokenFile)).trim(),
  };
}

/** The entry of that name; the first where no name was given. */
function named(entries: unknown, name: string): JsonMap {
  const all = listOf(entries).map(mapOf);
  return (name === '' ? all[0] : all.find((entry) => entry['name'] === name)) ?? {};
}

/** Where kubectl looks, after the cluster that is here. */
export function usualKubeconfig(dataDirectory: string): string {
  const places = [
    join(dataDirectory, 'kubeconfig'),
    process.env['KUBECONFIG'] ?? '',
    join(homedir(), '.kube/config'),
  ];
  return places.find((path) => path !== '' && existsSync(path)) ?? '';
}
