import { unencrypted, type EncryptionStatus } from '../../cluster/encryption/encryption-status.ts';
import { textTable } from './tables.ts';

const stageTexts: Readonly<Record<EncryptionStatus['stage'], string>> = {
  disabled: 'disabled; enable it with `drydock secrets-encrypt enable`',
  rewriting: 'enabled; Secrets are being rewritten with the active key',
  purging: 'enabled; a server still has earlier values in its files, and removes them when it is running',
  complete: 'enabled',
};

/** Formats the output of `drydock secrets-encrypt`. */
export function encryptionText({ enabled, stage, keys, secrets, servers }: EncryptionStatus): string {
  const keyRows = keys.map(({ name, created }, i) => [
    name,
    i === 0 ? 'active' : 'retiring',
    created.replace(/\.\d+Z$/, 'Z'),
    String(secrets[name] ?? 0),
  ]);
  const otherRows = Object.entries(secrets)
    .filter(([name]) => !keys.some((key) => key.name === name))
    .map(([name, count]) => [name, name === unencrypted ? 'not encrypted' : 'missing', '-', String(count)]);
  const serverRows = servers.map(({ name, purged, problem }) => [
    name,
    problem === undefined ? (purged ? 'none' : 'not purged yet') : `error: ${problem}`,
  ]);
  const sections = [
    `Encryption of Secrets: ${stageTexts[stage]}`,
    textTable(['KEY', 'STATE', 'CREATED', 'SECRETS'], [...keyRows, ...otherRows]),
    ...(enabled ? [textTable(['SERVER', 'OLD DATA ON DISK'], serverRows)] : []),
  ];
  return `${sections.join('\n\n')}\n`;
}
