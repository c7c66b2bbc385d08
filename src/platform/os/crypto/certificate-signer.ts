// oxlint-disable-next-line import/no-unassigned-import -- imported for what it adds to Reflect
import './reflect-metadata.ts';

import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  type Name,
  Pkcs10CertificateRequest,
  SubjectAlternativeNameExtension,
  X509CertificateGenerator,
} from '@peculiar/x509';

import type { SignCertificate } from '../../credentials.ts';
import { certificatePemOf, randomSerialNumber, signingAlgorithm, subjectOf, type Authority } from './pki.ts';

/** Maps certificates.k8s.io usages to KeyUsage bits (RFC 5280 §4.2.1.3). */
const keyUsages: Readonly<Record<string, KeyUsageFlags>> = {
  signing: KeyUsageFlags.digitalSignature,
  'digital signature': KeyUsageFlags.digitalSignature,
  'content commitment': KeyUsageFlags.nonRepudiation,
  'key encipherment': KeyUsageFlags.keyEncipherment,
  'key agreement': KeyUsageFlags.keyAgreement,
  'data encipherment': KeyUsageFlags.dataEncipherment,
  'cert sign': KeyUsageFlags.keyCertSign,
  'crl sign': KeyUsageFlags.cRLSign,
  'encipher only': KeyUsageFlags.encipherOnly,
  'decipher only': KeyUsageFlags.decipherOnly,
};

/** Maps certificates.k8s.io usages to ExtendedKeyUsage OIDs (RFC 5280 §4.2.1.12). */
const extendedKeyUsages: Readonly<Record<string, string>> = {
  any: '2.5.29.37.0',
  'server auth': '1.3.6.1.5.5.7.3.1',
  'client auth': '1.3.6.1.5.5.7.3.2',
  'code signing': '1.3.6.1.5.5.7.3.3',
  'email protection': '1.3.6.1.5.5.7.3.4',
  's/mime': '1.3.6.1.5.5.7.3.4',
  'ipsec end system': '1.3.6.1.5.5.7.3.5',
  'ipsec tunnel': '1.3.6.1.5.5.7.3.6',
  'ipsec user': '1.3.6.1.5.5.7.3.7',
  timestamping: '1.3.6.1.5.5.7.3.8',
  'ocsp signing': '1.3.6.1.5.5.7.3.9',
  'microsoft sgc': '1.3.6.1.4.1.311.10.3.3',
  'netscape sgc': '2.16.840.1.113730.4.1',
};

const alternativeNames = '2.5.29.17';
/**
 * The supported types of subject alternative name. Others are dropped because no approval rule checks them.
 */
const supportedNameTypes: ReadonlySet<string> = new Set(['dns', 'email', 'ip', 'url']);

/** Keeps only the user and the groups of a subject, so that the requester cannot add a second OU. */
function withHolder(subject: Name, holder: string): Name {
  return subjectOf({ O: subject.getField('O'), CN: subject.getField('CN'), OU: holder });
}

/** Returns a signer that uses the CA's key. */
export function certificateSignerOf(authority: Authority): SignCertificate {
  return async (bytes, { usages, notBeforeMillis, notAfterMillis, holder }) => {
    const request = new Pkcs10CertificateRequest(new Uint8Array(bytes));
    const requested = request.getExtension(alternativeNames);
    const { names: all } = new SubjectAlternativeNameExtension(requested?.rawData ?? []);
    const names = all.toJSON().filter(({ type }) => supportedNameTypes.has(type));
    let flags = 0;
    for (const usage of usages) flags |= keyUsages[usage] ?? 0;
    const extendedUsages = [...new Set(usages.flatMap((usage) => extendedKeyUsages[usage] ?? []))];
    const certificate = await X509CertificateGenerator.create({
      serialNumber: randomSerialNumber(),
      subject: holder === undefined ? request.subjectName : withHolder(request.subjectName, holder),
      issuer: authority.certificate.subjectName,
      notBefore: new Date(notBeforeMillis),
      notAfter: new Date(Math.min(notAfterMillis, authority.certificate.notAfter.getTime())),
      publicKey: request.publicKey,
      signingKey: authority.key,
      signingAlgorithm,
      extensions: [
        new BasicConstraintsExtension(false, undefined, true),
        ...(flags === 0 ? [] : [new KeyUsagesExtension(flags, true)]),
        ...(extendedUsages.length === 0 ? [] : [new ExtendedKeyUsageExtension(extendedUsages)]),
        await AuthorityKeyIdentifierExtension.create(authority.certificate.publicKey),
        ...(names.length === 0 ? [] : [new SubjectAlternativeNameExtension(names)]),
      ],
    });
    return certificatePemOf(certificate);
  };
}
