import {
  configuredRules,
  type EncryptionConfiguration,
} from '../../../apiserver/encryption/configured-rules.ts';
import type { EncryptionSource } from '../../../apiserver/encryption/encrypting-client.ts';
import { parseEncryptionConfiguration } from '../../../apiserver/encryption/parse-configuration.ts';
import { latestOf, reloadNow } from '../../../base/reloadable.ts';
import { readTextFile } from '../../../host/files/input-file.ts';
import { usageError } from '../../../host/options.ts';
import { osCiphers } from '../../../platform/os/crypto/ciphers.ts';
import { loadReloadable } from '../../../platform/os/disk/reloaded-files.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ApiServerFlags } from './flag-table.ts';

const flag = 'encryption-provider-config';

/** Loads the keys of `--encryption-provider-config`. Without it, objects are stored unencrypted. @throws UserError */
export function loadEncryption({ random }: Platform, flags: ApiServerFlags): EncryptionSource {
  const path = String(flags[flag] ?? '');
  const reloads = flags[`${flag}-automatic-reload`] === true;
  if (reloads && path === '') throw usageError(`--${flag}-automatic-reload requires --${flag}`);
  const file = loadReloadable(reloads ? [path] : [], () => {
    const configuration = path === '' ? new Map() : parse(path, readTextFile(flag, path));
    return { rules: configuredRules(configuration, osCiphers, random) };
  });
  return {
    remedy: `add the provider and key that wrote it to --${flag}`,
    get rules() {
      return latestOf(file).rules;
    },
    refresh: async () => void reloadNow(file),
  };
}

function parse(path: string, text: string): EncryptionConfiguration {
  const parsed = parseEncryptionConfiguration(text);
  if (parsed.ok) return parsed.value;
  throw usageError(`invalid --${flag} ${path}:${parsed.error.line}: ${parsed.error.message}`);
}
