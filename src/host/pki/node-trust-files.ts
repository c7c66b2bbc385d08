/** Stores the CAs that a node trusts in its PKI directory. */

import { join } from 'node:path';

import { certificateBlocks } from '../../base/pem.ts';
import type { NodeTrustStore } from '../../cluster/ca-rotation/node-rotation.ts';
import type { NodeCertificate } from '../../cluster/certificates/node-certificates.ts';
import { proxyComponent } from '../../cluster/settings.ts';
import { tlsFiles } from '../../platform/os/net/tls.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { pinOf } from './ca-pin.ts';
import { isSignedByAny, reloadCertificates } from './certificates.ts';
import { readNodeCertificate } from './node-certificate-files.ts';

/** The pins of the CAs that the node has stopped trusting, one on each line. */
const retiredPinsFile = 'retired-ca-pins';

export function nodeTrustFiles(pkiDirectory: string): NodeTrustStore {
  const isIssuedBy = (kind: NodeCertificate, issuers: string): boolean => {
    const certificate = readNodeCertificate(pkiDirectory, kind);
    return certificate !== undefined && isSignedByAny(certificate, issuers);
  };
  return {
    isIssuedBy,
    async trust(bundle) {
      const wanted = certificateBlocks(bundle);
      const stored = certificateBlocks(readTextIfExists(join(pkiDirectory, tlsFiles.ca)) ?? '');
      const obsolete = stored.filter((ca) => !wanted.includes(ca));
      if (obsolete.length > 0) {
        const pins = new Set([...readRetiredPins(pkiDirectory), ...obsolete.map(pinOf)]);
        writeFileAtomically(join(pkiDirectory, retiredPinsFile), `${[...pins].join('\n')}\n`);
      }
      const needed = obsolete.filter((ca) => isIssuedBy('client', ca) || isIssuedBy('proxy', ca));
      const text = `${[...wanted, ...needed].join('\n')}\n`;
      for (const path of [proxyComponent, ''].map((name) => join(pkiDirectory, name, tlsFiles.ca)))
        if (readTextIfExists(path) !== text) writeFileAtomically(path, text);
      await reloadCertificates(pkiDirectory);
    },
  };
}

export function readRetiredPins(pkiDirectory: string): readonly string[] {
  return readTextIfExists(join(pkiDirectory, retiredPinsFile))?.match(/\w+/g) ?? [];
}
