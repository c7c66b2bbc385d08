import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { humanDuration } from '../formats/duration.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, dnsSubdomainProblems, pathSegmentProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { isDerSequence, pemBlocks } from '../formats/pem.ts';
import { isRepeatedAt } from '../validation/duplicates.ts';
import type { Resource, WriteContext } from '../meta/resource.ts';
import { formatTime } from '../formats/time.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';

const expirationMinSeconds = 600;
const domainMaxLength = 253;
const usages = [
  'any',
  'cert sign',
  'client auth',
  'code signing',
  'content commitment',
  'crl sign',
  'data encipherment',
  'decipher only',
  'digital signature',
  'email protection',
  'encipher only',
  'ipsec end system',
  'ipsec tunnel',
  'ipsec user',
  'key agreement',
  'key encipherment',
  'microsoft sgc',
  'netscape sgc',
  'ocsp signing',
  's/mime',
  'server auth',
  'signing',
  'timestamping',
];

/** The conditions that can be set only once, and only through the `approval` subresource. */
const decisions = ['Approved', 'Denied'];

/**
 * A CertificateSigningRequest holds a request for a certificate, its approval, and the issued certificate.
 */
export const certificateSigningRequests: Resource = define(
  'certificates.k8s.io/v1',
  'certificatesigningrequests',
  {
    subresources: ['approval', 'status'],
    cells(object, nowMillis) {
      const { signerName, username, expirationSeconds } = mapOf(object['spec']);
      return [
        nameOf(object),
        ageOf(object, nowMillis),
        textOf(signerName) || none,
        textOf(username),
        expirationSeconds === undefined ? none : humanDuration(Number(expirationSeconds) * 1000),
        stateText(mapOf(object['status'])),
      ];
    },
    nameProblems: pathSegmentProblems,
    newStatus: () => ({}),
    prepareForCreate: withRequestor,
    prepareForUpdate: (object, old) => withParts(object, { spec: old['spec'] }),
    prepareForStatusUpdate: (object, old, context) => {
      const conditions = conditionsOf(object).map((condition) => {
        const kept = conditionsOf(old).find(({ type }) => type === condition['type']);
        return kept !== undefined && decisions.includes(textOf(kept['type'])) ? kept : condition;
      });
      return withConditions(object, old, conditions, context);
    },
    validate: (object) => requestProblems(object).list,
    validateUpdate: (object, old) => updateProblems(object, old).list,
    validateStatusUpdate(object, old) {
      const errors = requestProblems(object);
      errors.addAll(updateProblems(object, old).list);
      for (const type of decisions) {
        if (countOf(object, type) > countOf(old, type))
          errors.forbidden('status.conditions', `updates may not add a condition of type "${type}"`);
      }
      const certificate = certificateOf(object);
      if (certificate === certificateOf(old)) return errors.list;
      if (certificateOf(old) !== '') {
        errors.forbidden('status.certificate', 'updates may not modify existing certificate content');
      }
      const problem = certificateProblem(certificate);
      if (problem !== undefined) errors.invalid('status.certificate', problem, '<certificate data>');
      return errors.list;
    },
    parts: {
      approval: {
        take: (object, old, context) =>
          withConditions(
            withParts(old, { metadata: object['metadata'] }),
            old,
            conditionsOf(object),
            context,
          ),
        problems: (object, old) => updateProblems(object, old).list,
      },
    },
  },
);

/** Sets the requesting user from the authenticated request, ignoring what the client sent. */
function withRequestor(object: JsonMap, { user }: WriteContext): JsonMap {
  const { username: _name, uid: _uid, groups: _groups, extra: _extra, ...spec } = mapOf(object['spec']);
  if (user === undefined) return withParts(object, { spec });
  const { name: username, uid, groups, extra } = user;
  const hasExtra = Object.keys(extra).length > 0;
  return withParts(object, { spec: { ...spec, username, uid, groups, ...(hasExtra ? { extra } : {}) } });
}

function conditionsOf(object: JsonMap): readonly JsonMap[] {
  return listOf(mapOf(object['status'])['conditions']).map(mapOf);
}

function countOf(object: JsonMap, type: string): number {
  return conditionsOf(object).filter((condition) => condition['type'] === type).length;
}

function certificateOf(object: JsonMap): string {
  return textOf(mapOf(object['status'])['certificate']);
}

/** Sets the conditions, and fills in their missing timestamps. */
function withConditions(
  object: JsonMap,
  old: JsonMap,
  conditions: readonly JsonMap[],
  { nowMillis }: WriteContext,
): JsonMap {
  const now = formatTime(nowMillis);
  const stamped = conditions.map((condition) => {
    const same = conditionsOf(old).find(
      ({ type, status }) => type === condition['type'] && status === condition['status'],
    );
    return {
      ...condition,
      lastUpdateTime: condition['lastUpdateTime'] ?? now,
      lastTransitionTime: condition['lastTransitionTime'] ?? same?.['lastTransitionTime'] ?? now,
    };
  });
  return withParts(object, { status: { ...mapOf(object['status']), conditions: stamped } });
}

function stateText({ conditions, certificate }: JsonMap): string {
  const types = new Set(listOf(conditions).map((condition) => mapOf(condition)['type']));
  const decision = types.has('Denied') ? 'Denied' : types.has('Approved') ? 'Approved' : 'Pending';
  const failure = types.has('Failed') ? ',Failed' : '';
  return decision + failure + (textOf(certificate) === '' ? '' : ',Issued');
}

function requestProblems(object: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  const { request, usages: given, signerName, expirationSeconds } = mapOf(object['spec']);
  const [block] = pemBlocks(textOfBase64(textOf(request)));
  const isRequest = block?.type === 'CERTIFICATE REQUEST';
  if (!isRequest) errors.invalid('spec.request', 'PEM block type must be CERTIFICATE REQUEST', request);
  else if (!isDerSequence(block.bytes)) {
    errors.invalid('spec.request', 'x509: malformed certificate request', request);
  }
  const list = listOf(given).map(textOf);
  if (list.length === 0) errors.required('spec.usages');
  for (const [index, usage] of list.entries()) {
    if (!usages.includes(usage)) errors.notSupported(`spec.usages[${index}]`, usage, usages);
  }
  for (const [index, usage] of list.entries()) {
    if (isRepeatedAt(list, index)) errors.duplicate(`spec.usages[${index}]`, usage);
  }
  if (signerName === 'kubernetes.io/legacy-unknown') {
    errors.invalid(
      'spec.signerName',
      'the legacy signerName is not allowed via this API version',
      signerName,
    );
  } else checkSignerName(textOf(signerName), 'spec.signerName', errors);
  if (Number(expirationSeconds) < expirationMinSeconds) {
    const detail = `may not specify a duration less than ${expirationMinSeconds} seconds (10 minutes)`;
    errors.invalid('spec.expirationSeconds', detail, expirationSeconds);
  }
  checkConditions(object, errors);
  return errors;
}

function textOfBase64(text: string): string {
  return decodeUtf8(decodeBase64(text) ?? emptyBytes);
}

function certificateProblem(certificate: string): string | undefined {
  if (certificate === '') return undefined;
  const blocks = pemBlocks(textOfBase64(certificate));
  if (blocks.length === 0) return 'must contain at least one CERTIFICATE PEM block';
  for (const { type, hasHeaders, bytes } of blocks) {
    if (type !== 'CERTIFICATE')
      return `only CERTIFICATE PEM blocks are allowed, found ${JSON.stringify(type)}`;
    if (hasHeaders) return 'no PEM block headers are permitted';
    if (!isDerSequence(bytes)) return 'x509: malformed certificate';
  }
  return undefined;
}

/** Validates a signer name such as `example.com/signer-name`. */
function checkSignerName(name: string, field: string, errors: FieldErrors): void {
  if (name === '') return errors.required(field);
  const [domain = '', path, ...others] = name.split('/');
  if (path === undefined || others.length > 0) {
    const detail = "must be a fully qualified domain and path of the form 'example.com/signer-name'";
    return errors.invalid(field, detail, name);
  }
  if (domain.length > domainMaxLength) errors.tooLong(field, domainMaxLength);
  const labels = domain.split('.');
  const labelProblems = (label: string, problems: readonly string[]): readonly string[] =>
    problems.map((problem) => `validating label ${JSON.stringify(label)}: ${problem}`);
  for (const label of labels) errors.problems(field, domain, labelProblems(label, dnsLabelProblems(label)));
  if (labels.length < 2) {
    errors.invalid(field, 'should be a domain with at least two segments separated by dots', domain);
  }
  for (const label of path.split('.'))
    errors.problems(field, path, labelProblems(label, dnsSubdomainProblems(label)));
}

function checkConditions(object: JsonMap, errors: FieldErrors): void {
  const seen = new Set<string>();
  const path = 'status.conditions';
  eachAt(mapOf(object['status'])['conditions'], path, (condition, at) => {
    const type = textOf(condition['type']);
    const status = textOf(condition['status']);
    const mustBeTrue = decisions.includes(type) || type === 'Failed';
    if (type === '') errors.required(`${at}.type`);
    errors.oneOf(`${at}.status`, status, mustBeTrue ? ['True'] : ['False', 'True', 'Unknown']);
    const opposite = decisions.find((decision) => decisions.includes(type) && decision !== type);
    if (opposite !== undefined && seen.has(opposite)) {
      errors.invalid(path, 'Approved and Denied conditions are mutually exclusive', type);
    }
    if (seen.has(type)) errors.duplicate(`${at}.type`, type);
    seen.add(type);
  });
}

/** Validates an update, which may not remove an Approved, Denied or Failed condition. */
function updateProblems(object: JsonMap, old: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  if (equalJson(object['status'], old['status'])) return errors;
  for (const type of [...decisions, 'Failed']) {
    if (countOf(object, type) < countOf(old, type)) {
      errors.forbidden('status.conditions', `updates may not remove a condition of type "${type}"`);
    }
  }
  return errors;
}
