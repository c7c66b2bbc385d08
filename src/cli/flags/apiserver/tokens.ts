import { join } from 'node:path';

import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import { parseTokenTable } from '../../../apiserver/authentication/tokens/token-table.ts';
import type { ServiceAccountOptions } from '../../../apiserver/authentication/tokens/service-account-tokens.ts';
import { UserError } from '../../../base/user-error.ts';
import { durationMillis, listValue } from '../flag-set.ts';
import { ensureTokenKey, openTokenKeyRing } from '../../../host/pki/token-key.ts';
import type { ApiServerFlags } from './flag-table.ts';
import { readTextFile } from '../../../host/files/input-file.ts';

const defaultIssuer = 'https://kubernetes.default.svc.cluster.local';

/**
 * Reads the service account token settings from `--service-account-*` and `--api-audiences`.
 *
 * @throws UserError
 */
export async function readServiceAccounts(flags: ApiServerFlags): Promise<ServiceAccountOptions> {
  const signingFile = flags['service-account-signing-key-file'];
  const path = signingFile === undefined ? join(String(flags['cert-dir']), 'sa.key') : String(signingFile);
  const privatePem =
    signingFile === undefined
      ? await ensureTokenKey(path)
      : readTextFile('service-account-signing-key-file', path);
  const publicPems = listValue(flags['service-account-key-file']).map((file) =>
    readTextFile('service-account-key-file', file),
  );
  const issuers = listValue(flags['service-account-issuer']);
  const audiences = listValue(flags['api-audiences']);
  const keysUri = flags['service-account-jwks-uri'];
  const maxExpiration = flags['service-account-max-token-expiration'];
  return {
    keys: await openTokenKeyRing(path, privatePem, publicPems),
    issuers: issuers.length === 0 ? [defaultIssuer] : issuers,
    ...(audiences.length > 0 && { audiences }),
    ...(maxExpiration !== undefined && {
      maxExpirationSeconds:
        durationMillis('service-account-max-token-expiration', String(maxExpiration)) / 1000,
    }),
    ...(keysUri !== undefined && { keysUri: String(keysUri) }),
    extendsExpiration: flags['service-account-extend-token-expiration'] !== false,
  };
}

/** Reads the static tokens of `--token-auth-file`. @throws UserError */
export function readTokenTable(flags: ApiServerFlags): Pick<ApiServerOptions, 'tokenAuthFile'> {
  const path = flags['token-auth-file']?.toString();
  if (path === undefined) return {};
  const text = readTextFile('token-auth-file', path);
  try {
    return { tokenAuthFile: parseTokenTable(text) };
  } catch (error) {
    throw new UserError(`invalid --token-auth-file ${path}: ${(error as Error).message}`, { cause: error });
  }
}
