/** Certificates of every kind that a server must distinguish, as files and as options of a TLS client. */

import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';

import { generateAuthority, authorityOf, issueCertificate } from '../../../src/platform/os/crypto/pki.ts';

export async function createCredentials() {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-security-'));
  const path = (name: string): string => join(directory, name);
  const write = (name: string, text: string): string => (writeFileSync(path(name), text), path(name));
  const authorities = {};
  for (const name of ['ca', 'foreign-ca', 'proxy-ca']) {
    const { cert, key } = await generateAuthority(name);
    authorities[name] = await authorityOf(cert, key);
    write(`${name}.crt`, cert);
  }
  const pairs: Record<string, { cert?: string; key?: string }> = { none: {} };
  const issue = async (name: string, authority: string, hosts: string[], more = {}) => {
    const subject = { commonName: name, organizations: ['team'], hosts, ...more };
    const { cert, key } = await issueCertificate(authorities[authority], subject);
    pairs[name] = { cert, key };
    write(`${name}.crt`, cert);
    write(`${name}.key`, key);
  };
  const here = ['127.0.0.1'];
  await issue('root', 'ca', here, { organizations: ['system:masters'] });
  await issue('named', 'ca', ['localhost']);
  await issue('elsewhere', 'ca', ['127.0.0.9']);
  // It has no alternative names, and its common name looks like a host's.
  await issue('localhost', 'ca', []);
  await issue('server-only', 'ca', here, { isServerOnly: true });
  await issue('foreign', 'foreign-ca', here);
  await issue('proxy', 'proxy-ca', []);
  await issue('other-proxy', 'proxy-ca', []);
  vi.useFakeTimers({ toFake: ['Date'], now: new Date('2001-01-01') });
  await issue('expired', 'ca', here).finally(() => vi.useRealTimers());
  write('empty', '');
  /** Returns the flags of `text`, in which `@NAME` stands for a file of the directory. */
  const flagsOf = (text: string): string[] =>
    text
      .trim()
      .split(/\s+/)
      .filter(Boolean)
      .map((flag) => `--${flag.replace('@', `${directory}/`)}`);
  return { directory, path, write, pairs, flagsOf, ca: authorities.ca.certificatePem };
}
