import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import { isAuthorizationMode } from '../../../apiserver/authorization/modes.ts';
import type { AuthorizationMode } from '../../../apiserver/authorization/modes.ts';
import type { AuthorizationWebhook } from '../../../apiserver/authorization/webhook-authorizer.ts';
import { durationMillis, listValue } from '../flag-set.ts';
import { readWebhook } from '../webhook-config.ts';
import { usageError } from '../../../host/options.ts';
import type { ApiServerFlags } from './flag-table.ts';

const configFlag = 'authorization-webhook-config-file';

/** Reads the authorizers from the `--authorization-*` flags. @throws UserError */
export function readAuthorization(flags: ApiServerFlags): Pick<ApiServerOptions, 'authorizationWebhook'> & {
  readonly authorizationMode: readonly AuthorizationMode[];
} {
  const modes = listValue(flags['authorization-mode']);
  const unknown = modes.find((mode) => !isAuthorizationMode(mode));
  if (unknown !== undefined) throw usageError(`invalid --authorization-mode: unknown mode "${unknown}"`);
  const duplicate = modes.find((mode, i) => modes.indexOf(mode) < i);
  if (duplicate !== undefined)
    throw usageError(`invalid --authorization-mode: mode "${duplicate}" is specified more than once`);
  const authorizationMode =
    modes.length === 0 ? (['AlwaysAllow'] as const) : modes.filter(isAuthorizationMode);
  const config = flags[configFlag]?.toString();
  if ((config !== undefined) !== modes.includes('Webhook')) {
    throw usageError(`--authorization-mode Webhook and --${configFlag} must be specified together`);
  }
  return {
    authorizationMode,
    ...(config !== undefined && { authorizationWebhook: readAuthorizationWebhook(flags, config) }),
  };
}

function readAuthorizationWebhook(flags: ApiServerFlags, path: string): AuthorizationWebhook {
  const ttlOf = (flag: 'authorized' | 'unauthorized'): number => {
    const name = `authorization-webhook-cache-${flag}-ttl` as const;
    return durationMillis(name, String(flags[name]));
  };
  return {
    ...readWebhook(configFlag, path),
    version: flags['authorization-webhook-version'] === 'v1' ? 'v1' : 'v1beta1',
    authorizedTtlMillis: ttlOf('authorized'),
    unauthorizedTtlMillis: ttlOf('unauthorized'),
  };
}
