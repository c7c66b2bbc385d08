import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { derValues } from '../../base/der.ts';
import type { DerValue } from '../../base/der.ts';
import { ipText } from '../formats/ip.ts';
import { pemBlocks } from '../formats/pem.ts';

/**
 * The subject and alternative names of a certificate request (PKCS #10, RFC 2986), which signers validate.
 */
export interface RequestedCertificate {
  /** The last common name, if there are several. */
  readonly commonName: string;
  readonly organizations: readonly string[];
  readonly dnsNames: readonly string[];
  readonly emailAddresses: readonly string[];
  readonly uris: readonly string[];
  readonly ipAddresses: readonly string[];
}

/** DER-encoded object identifiers, in hex. */
const commonNameType = '550403';
const organizationType = '55040a';
const extensionRequest = '2a864886f70d01090e';
const subjectAlternativeName = '551d11';

const attributesTag = 0xa0;
const octetStringTag = 0x04;
/** The tags of the GeneralName choices (RFC 5280 §4.2.1.6). */
const [emailTag, dnsTag, uriTag, ipTag] = [0x81, 0x82, 0x86, 0x87];
/** UTF8String, PrintableString, TeletexString and IA5String: the string types in current use for names. */
const textTags: ReadonlySet<number> = new Set([0x0c, 0x13, 0x14, 0x16]);

/**
 * Decodes `spec.request` of a CertificateSigningRequest (base64-encoded PEM) to DER. Returns undefined if it
 * is invalid.
 */
export function requestBytes(request: string): Uint8Array | undefined {
  const [block] = pemBlocks(decodeUtf8(decodeBase64(request) ?? emptyBytes));
  return block?.type === 'CERTIFICATE REQUEST' ? block.bytes : undefined;
}

/**
 * Parses a DER request. Returns undefined if it is malformed or its subject uses an unsupported string type.
 */
export function readRequest(bytes: Uint8Array): RequestedCertificate | undefined {
  const [info] = derValues(derValues(bytes)[0]?.content);
  const [version, subject, key, ...more] = derValues(info?.content);
  if (version === undefined || subject === undefined || key === undefined) return undefined;
  const names = derValues(subject.content)
    .flatMap(({ content }) => derValues(content))
    .map(({ content }) => derValues(content));
  if (names.some(([type, value]) => type === undefined || !textTags.has(value?.tag ?? 0))) return undefined;
  const named = (wanted: string): readonly string[] =>
    names.flatMap(([type, value]) => (type!.content.toHex() === wanted ? [decodeUtf8(value!.content)] : []));
  const alternatives = alternativeNames(more.find(({ tag }) => tag === attributesTag));
  const tagged = (wanted: number): readonly string[] =>
    alternatives.filter(({ tag }) => tag === wanted).map(({ content }) => decodeUtf8(content));
  return {
    commonName: named(commonNameType).at(-1) ?? '',
    organizations: named(organizationType),
    dnsNames: tagged(dnsTag),
    emailAddresses: tagged(emailTag),
    uris: tagged(uriTag),
    ipAddresses: alternatives.filter(({ tag }) => tag === ipTag).map(({ content }) => addressText(content)),
  };
}

/** Formats an address of 4 or 16 bytes. */
function addressText(bytes: Uint8Array): string {
  return ipText({ family: bytes.length === 4 ? 'IPv4' : 'IPv6', value: BigInt(`0x0${bytes.toHex()}`) });
}

function alternativeNames(attributes: DerValue | undefined): readonly DerValue[] {
  return derValues(attributes?.content)
    .map(({ content }) => derValues(content))
    .filter(([type]) => (type?.content ?? emptyBytes).toHex() === extensionRequest)
    .flatMap(([, values]) => derValues(values?.content))
    .flatMap(({ content }) => derValues(content))
    .map(({ content }) => derValues(content))
    .filter(([type]) => (type?.content ?? emptyBytes).toHex() === subjectAlternativeName)
    .flatMap((extension) => derValues(extension.find(({ tag }) => tag === octetStringTag)?.content))
    .flatMap(({ content }) => derValues(content));
}
