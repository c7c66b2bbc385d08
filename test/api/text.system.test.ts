import { describe, expect, it } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { base64Length, base64Problem } from '../../src/api/formats/base64.ts';
import * as errors from '../../src/api/meta/errors.ts';
import { fieldErrorText } from '../../src/api/validation/field-error.ts';
import { parseManifests } from '../../src/api/manifests/manifest.ts';
import {
  dns1035LabelProblems,
  dnsLabelProblems,
  dnsSubdomainProblems,
  generateName,
  portNameProblems,
  qualifiedNameProblems,
  suffixAlphabet,
} from '../../src/api/validation/names.ts';
import { formatMicroTime, formatTime, parseTime } from '../../src/api/formats/time.ts';
import { describeRecorded, recordedJson, recordedText } from './recorded.ts';

const pods = { group: '', resource: 'pods' };

describeRecorded('error responses', () => {
  const current = Number(/current: (\d+)/.exec(recordedText('recorded/golden/err-rv-too-large.json'))[1]);
  it.each([
    ['err-404', errors.unknownResource()],
    ['err-notfound', errors.notFound(pods, 'nope')],
    ['err-fieldselector', errors.badRequest('field label not supported: spec.bogus')],
    ['err-rv-too-large', errors.timeoutTooLargeResourceVersion(99_999_999, current)],
  ])('%s', (file, error) => {
    expect(error.status).toEqual(recordedJson(`recorded/golden/${file}.json`));
  });
});

describe('errors', () => {
  it('use the Kubernetes messages', () => {
    const web = { group: 'apps', resource: 'deployments' };
    expect(errors.notFound(web, 'web').message).toBe('deployments.apps "web" not found');
    expect(errors.conflict(web, 'web').message).toBe(
      'Operation cannot be fulfilled on deployments.apps "web": the object has been modified; please apply your changes to the latest version and try again',
    );
    expect(errors.alreadyExists({ group: '', resource: 'nodes' }, 'a').message).toBe(
      'nodes "a" already exists',
    );
    expect(errors.expired('too old', 'token').status).toMatchObject({
      code: 410,
      metadata: { continue: 'token' },
    });
    expect(errors.success({ name: 'x' }, 201)).toMatchObject({ status: 'Success', code: 201 });
    const terminating = errors.namespaceTerminating({ group: '', resource: 'configmaps' }, 'x', 'n1');
    expect(terminating.message).toBe(
      'configmaps "x" is forbidden: unable to create new content in namespace n1 because it is being terminated',
    );
  });

  it('name the field and the rule', () => {
    expect(fieldErrorText({ type: 'Duplicate', field: 'a[0]', value: 'x', detail: '' })).toBe(
      'a[0]: Duplicate value: "x"',
    );
    expect(fieldErrorText({ type: 'Required', field: 'a', detail: 'why' })).toBe('a: Required value: why');
  });
});

describe('names', () => {
  it.each(['a', 'web-1', 'x'.repeat(63)])('%s is a label', (name) =>
    expect(dnsLabelProblems(name)).toEqual([]),
  );
  it.each(['', 'A', '-a', 'a-', 'a_b', 'x'.repeat(64)])('%s is not a valid label', (name) => {
    expect(dnsLabelProblems(name)).not.toEqual([]);
  });
  it('with dots are subdomains, and not labels', () => {
    expect(dnsSubdomainProblems('a.b-c.d')).toEqual([]);
    expect(dnsSubdomainProblems('a..b')).toHaveLength(1);
    expect(dnsLabelProblems('a.b')).toEqual(['must not contain dots']);
    expect(dns1035LabelProblems('1a')).toHaveLength(1);
  });
  it('may be qualified', () => {
    expect(qualifiedNameProblems('example.com/My_Name.1')).toEqual([]);
    expect(qualifiedNameProblems('/x')).toEqual(['prefix part must be non-empty']);
    expect(qualifiedNameProblems('a/b/c')).toHaveLength(1);
    expect(qualifiedNameProblems('')).toHaveLength(2);
  });
  it('of ports are short and have a letter', () => {
    expect(portNameProblems('http')).toEqual([]);
    expect(portNameProblems('80')).toEqual(['must contain at least one letter (a-z)']);
    expect(portNameProblems('a--b')).toEqual(['must not contain consecutive hyphens']);
  });
  it('are generated within 63 characters', () => {
    let calls = 0;
    const name = generateName('x'.repeat(80), (below) => calls++ % below);
    expect(name).toBe('x'.repeat(58) + suffixAlphabet.slice(0, 5));
  });
});

describe('times', () => {
  it('are whole seconds or microseconds', () => {
    const millis = parseTime('2026-11-23T15:04:05.678Z')!;
    expect(formatTime(millis)).toBe('2026-11-23T15:04:05Z');
    expect(formatMicroTime(millis)).toBe('2026-11-23T15:04:05.678000Z');
    expect(parseTime('2026-11-23T16:04:05+01:00')).toBe(parseTime('2026-11-23T15:04:05Z'));
    expect(parseTime('2026-11-23T15:04:05.123456Z')).toBe(parseTime('2026-11-23T15:04:05.123Z'));
    for (const text of ['', '2026-11-23', '2026-13-01T00:00:00Z', '2026-11-23T15:04:05', 'x']) {
      expect(parseTime(text)).toBeUndefined();
    }
  });
});

describe('base64', () => {
  it.each([
    ['', ''],
    ['a', 'YQ=='],
    ['ab', 'YWI='],
    ['abc', 'YWJj'],
  ])('%s is %s', (text, encoded) => {
    expect(encodeUtf8(text).toBase64()).toBe(encoded);
    expect(base64Problem(encoded)).toBe(-1);
    expect(base64Length(encoded)).toBe(text.length);
  });
  it.each([
    ['***', 0],
    ['YW*=', 2],
    ['YWJ', 0],
  ])('%s is invalid at offset %d', (text, at) => expect(base64Problem(text)).toBe(at));
});

describe('manifests', () => {
  const parse = (text: string): unknown => {
    const result = parseManifests(text, 'web.yaml');
    return result.ok ? result.value.map((one) => `${one.kind}/${one.metadata.name ?? ''}`) : result.error;
  };

  it('may contain several objects, including lists', () => {
    const text = `---
apiVersion: v1
kind: Namespace
metadata: {name: a}
---
# nothing here
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Pod, metadata: {name: p}}
- {apiVersion: v1, kind: Pod, metadata: {generateName: q-}}
`;
    expect(parse(text)).toEqual(['Namespace/a', 'Pod/p', 'Pod/']);
    expect(parse('{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"}}')).toEqual(['Pod/p']);
    expect(parse('')).toEqual([]);
  });

  it.each([
    [
      'kind: Pod\nmetadata: {name: p}',
      'web.yaml:1: the object has no apiVersion; add one, such as `apiVersion: v1`',
    ],
    [
      '---\na: 1\n---\napiVersion: v1',
      'web.yaml:2: the object has no apiVersion; add one, such as `apiVersion: v1`',
    ],
    [
      'apiVersion: v1\nkind: Pod',
      'web.yaml:1: the Pod has no metadata.name; add one, such as `metadata: { name: web }`',
    ],
    [
      '- 1',
      'web.yaml:1: expected an object with apiVersion, kind and metadata; remove this document or complete it',
    ],
  ])('%j is rejected', (text, message) => {
    expect(parse(text)).toBe(message);
  });

  it('report the line of a syntax error', () => {
    expect(parse('apiVersion: v1\nkind: [')).toMatch(
      /^web\.yaml:\d+: not valid YAML \(unclosed \[\); fix the syntax there: close each bracket/,
    );
  });
});
