import { afterEach, describe, expect, it } from 'vitest';

import type { RequestedCertificate } from '../../../src/api/certificates/request.ts';
import type { CertificateSigningRequest } from '../../../src/api/types/certificates.ts';
import { certificateApproving } from '../../../src/controllers/certificates/approving.ts';
import { certificateCleaner, deletionTimeOf } from '../../../src/controllers/certificates/cleaner.ts';
import { rejoinAnnotations } from '../../../src/controllers/certificates/rejoin-proof.ts';
import { agentIdAnnotation } from '../../../src/controllers/nodes/node-ownership.ts';
import { proxyClientRule, signerRules } from '../../../src/controllers/certificates/signers.ts';
import { certificateSigning, validityOf } from '../../../src/controllers/certificates/signing.ts';
import type { SigningOptions } from '../../../src/platform/credentials.ts';
import { json } from '../../client/fake-api-server.ts';
import { meta } from '../builders.ts';
import { withContext, ControllerHarness } from '../controller-harness.ts';
import { certificateRequest } from './requests.ts';

const nodeRequest = await certificateRequest('CN=system:node:agent-1, O=system:nodes');

const proxyRequest = await certificateRequest('CN=system:kube-proxy');

const client = 'kubernetes.io/kube-apiserver-client';
const kubeletClient = 'kubernetes.io/kube-apiserver-client-kubelet';
const kubeletServing = 'kubernetes.io/kubelet-serving';

const nodeCertificate: RequestedCertificate = {
  commonName: 'system:node:n1',
  organizations: ['system:nodes'],
  dnsNames: [],
  emailAddresses: [],
  uris: [],
  ipAddresses: [],
};
const serving = { ...nodeCertificate, dnsNames: ['n1'] };
const clientUsages = ['digital signature', 'client auth'];
const servingUsages = ['digital signature', 'key encipherment', 'server auth'];

describe('signers', () => {
  it.each([
    [kubeletClient, nodeCertificate, clientUsages],
    [kubeletClient, nodeCertificate, [...clientUsages, 'key encipherment']],
    [kubeletServing, serving, servingUsages],
    [client, { ...nodeCertificate, commonName: 'kim' }, ['client auth']],
  ])('%s signs %j', (signer, requested, usages) => {
    expect(signerRules.get(signer)!(requested, new Set(usages))).toBeUndefined();
  });

  it.each([
    [
      kubeletClient,
      { ...nodeCertificate, organizations: ['system:nodes', 'system:masters'] },
      clientUsages,
      /^subject organization/,
    ],
    [kubeletClient, { ...nodeCertificate, commonName: 'admin' }, clientUsages, /^subject common name/],
    [kubeletClient, serving, clientUsages, /^DNS subjectAltNames/],
    [kubeletClient, { ...nodeCertificate, ipAddresses: ['10.0.0.1'] }, clientUsages, /^IP subjectAltNames/],
    [kubeletClient, nodeCertificate, [...clientUsages, 'server auth'], /^usages did not match/],
    [kubeletClient, nodeCertificate, ['client auth'], /^usages did not match/],
    [kubeletServing, nodeCertificate, servingUsages, /^DNS or IP subjectAltName is required/],
    [kubeletServing, { ...serving, uris: ['x:y'] }, servingUsages, /^URI subjectAltNames/],
    [kubeletServing, serving, clientUsages, /^usages did not match/],
    [client, nodeCertificate, ['client auth', 'server auth'], /^invalid usage .* server auth$/],
    [client, nodeCertificate, ['digital signature'], /^missing required usage/],
  ])('%s rejects %j with %j', (signer, requested, usages, message) => {
    expect(signerRules.get(signer)!(requested, new Set(usages))).toMatch(message);
  });

  it('accept a kube-proxy certificate with only its fixed name', () => {
    const ofProxy = { ...nodeCertificate, commonName: 'system:kube-proxy', organizations: [] };
    const problem = (more: object, usages = clientUsages): string | undefined =>
      proxyClientRule({ ...ofProxy, ...more }, new Set(usages));
    expect(problem({})).toBeUndefined();
    expect(problem({ commonName: 'system:kube-scheduler' })).toMatch(/^subject common name/);
    expect(problem({ organizations: ['system:nodes'] })).toMatch(/^subject organizations/);
    expect(problem({ dnsNames: ['n1'] })).toMatch(/^subjectAltNames/);
    expect(problem({}, servingUsages)).toMatch(/^usages did not match/);
  });

  it('grant the requested lifetime, clamped to between ten minutes and a year', () => {
    const minutes = (seconds: number | undefined): readonly number[] => {
      const { notBeforeMillis, notAfterMillis } = validityOf(seconds, 0);
      return [notBeforeMillis / 60_000, notAfterMillis / 60_000];
    };
    expect(minutes(undefined)).toEqual([-5, 365 * 24 * 60 - 5]);
    expect(minutes(1e9)).toEqual([-5, 365 * 24 * 60 - 5]);
    expect(minutes(3600)).toEqual([-5, 60]);
    expect(minutes(60)).toEqual([-5, 10]);
  });
});

describe('certificate signing requests', () => {
  let lab: ControllerHarness;
  afterEach(() => lab.stop());

  const collection = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
  const storedRequest = (): CertificateSigningRequest | undefined => lab.server.get(`${collection}/r`);
  const submit = (more: object, status: object = {}, annotations?: object): void => {
    const { namespace: _, ...metadata } = meta('r');
    const spec = { request: nodeRequest, signerName: kubeletClient, usages: clientUsages, ...more };
    lab.server.put(collection, {
      apiVersion: 'certificates.k8s.io/v1',
      kind: 'CertificateSigningRequest',
      metadata: { ...metadata, annotations },
      spec,
      status,
    });
  };
  const approved = {
    conditions: [{ type: 'Approved', status: 'True', lastUpdateTime: '2026-11-23T00:00:00Z' }],
  };

  const ofProxy = { request: proxyRequest, signerName: client, groups: ['system:nodes'] };

  it.each([
    ['system:node:agent-1', 'selfnodeclient', /self kubelet/, {}],
    ['system:bootstrap:abcdef', 'nodeclient', /approving kubelet/, {}],
    ['system:node:agent-1', 'nodeproxyclient', /approving kube-proxy/, ofProxy],
  ])(
    'from %s are approved once the requester may create %s',
    async (username, subresource, message, more) => {
      lab = new ControllerHarness(certificateApproving);
      let isAllowed = false;
      lab.server.intercept = ({ method, path, body }) => {
        if (method !== 'POST' || !path.includes('subjectaccessreviews')) return undefined;
        const review = JSON.parse(new TextDecoder().decode(body)) as {
          spec: { user: string; resourceAttributes: { subresource: string } };
        };
        const { user, resourceAttributes } = review.spec;
        const allowed = isAllowed && user === username && resourceAttributes.subresource === subresource;
        return json(201, { ...review, status: { allowed } });
      };
      submit({ username, ...more });
      await lab.advanceSeconds(2);
      expect(storedRequest()?.status).toEqual({});
      isAllowed = true;
      await lab.advanceSeconds(6);
      expect(storedRequest()?.status?.conditions).toMatchObject([
        { type: 'Approved', reason: 'AutoApproved' },
      ]);
      expect(storedRequest()?.status?.conditions?.[0]?.message).toMatch(message);
    },
  );

  const registered = { status: { nodeInfo: { kubeletVersion: 'v1.36.0' } } };
  const claimed = { metadata: { name: 'agent-1', annotations: { 'drydock.dev/agent-id': 'a' } } };
  const joiner = 'system:bootstrap:abcdef';

  it.each([
    ['Denied', 'a registered node', joiner, registered, true],
    ['Denied', 'a node that is still joining', joiner, claimed, true],
    ['Approved', 'a Node created in advance', joiner, {}, true],
    ['Approved', 'the node itself', 'system:node:agent-1', registered, true],
    ['Approved', 'a registered node, by default', joiner, registered, undefined],
  ])('are %s for the name of %s', async (type, _what, username, node, protectsNodeNames) => {
    lab = new ControllerHarness(withContext(certificateApproving, { protectsNodeNames }));
    lab.server.intercept = ({ path }) =>
      path.includes('subjectaccessreviews') ? json(201, { status: { allowed: true } }) : undefined;
    lab.server.put('/api/v1/nodes', {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name: 'agent-1' },
      ...node,
    });
    submit({ username });
    await lab.advanceSeconds(2);
    expect(storedRequest()?.status?.conditions).toMatchObject([{ type }]);
  });

  it.each([
    ['Approved', 'its previous certificate', 'system:node:agent-1', 'id-1'],
    ['Denied', "another node's certificate", 'system:node:agent-2', 'id-1'],
    ['Denied', 'an invalid proof', undefined, 'id-1'],
    ['Denied', 'a name that another agent has claimed since', 'system:node:agent-1', 'id-2'],
  ])('are %s for a node that rejoins with %s', async (type, _what, proven, owner) => {
    const settings = { protectsNodeNames: true, verifyRejoinProof: () => proven };
    lab = new ControllerHarness(withContext(certificateApproving, settings));
    lab.server.intercept = ({ path }) =>
      path.includes('subjectaccessreviews') ? json(201, { status: { allowed: true } }) : undefined;
    const metadata = { name: 'agent-1', annotations: { [agentIdAnnotation]: owner } };
    lab.server.put('/api/v1/nodes', { apiVersion: 'v1', kind: 'Node', metadata });
    const proof = rejoinAnnotations({ certificate: 'pem', signature: 'c2ln' });
    submit({ username: joiner }, {}, { ...proof, [agentIdAnnotation]: 'id-1' });
    await lab.advanceSeconds(2);
    expect(storedRequest()?.status?.conditions).toMatchObject([{ type }]);
  });

  it.each([
    ['for kube-proxy, from a user that is not a node', { ...ofProxy, groups: ['system:authenticated'] }],
    ['for another identity, from a node', { ...ofProxy, request: nodeRequest }],
  ])('%s, wait for manual approval', async (_what, more) => {
    lab = new ControllerHarness(certificateApproving);
    lab.server.intercept = ({ method, path }) =>
      method === 'POST' && path.includes('subjectaccessreviews')
        ? json(201, { status: { allowed: true } })
        : undefined;
    submit({ username: 'system:node:agent-1', ...more });
    await lab.advanceSeconds(6);
    expect(storedRequest()?.status).toEqual({});
  });

  it('are signed once after approval, or permanently failed if they violate a rule', async () => {
    const signed: SigningOptions[] = [];
    const signCertificate = async (_request: Uint8Array, options: SigningOptions): Promise<string> => {
      signed.push(options);
      return 'certificate';
    };
    lab = new ControllerHarness(withContext(certificateSigning, { signCertificate }));
    submit({});
    await lab.advanceSeconds(2);
    expect(storedRequest()?.status).toEqual({});
    submit({}, approved);
    await lab.advanceSeconds(2);
    expect(storedRequest()?.status).toEqual({ ...approved, certificate: btoa('certificate') });
    expect(signed).toMatchObject([{ usages: clientUsages, signerName: kubeletClient }]);
    submit({ usages: ['server auth'] }, approved);
    await lab.advanceSeconds(2);
    expect(storedRequest()?.status?.conditions).toMatchObject([
      { type: 'Approved' },
      { type: 'Failed', reason: 'SignerValidationFailure', message: expect.stringMatching(/^usages/) },
    ]);
    expect(signed).toHaveLength(1);
  });

  it('are deleted an hour after completion, or after a day if still pending', async () => {
    lab = new ControllerHarness(certificateCleaner);
    const createdMillis = Date.parse('2026-11-23T00:00:00Z');
    const hours = (status: object): number => {
      submit({}, status);
      return (deletionTimeOf(storedRequest()!) - createdMillis) / 3_600_000;
    };
    expect(hours({})).toBe(24);
    expect(hours(approved)).toBe(Infinity);
    expect(hours({ ...approved, certificate: btoa('x') })).toBe(1);
    expect(hours({ conditions: [{ ...approved.conditions[0], type: 'Denied' }] })).toBe(1);
    const at = new Date(lab.platform.clock.wallMillis() - 3_595_000).toISOString();
    submit({}, { conditions: [{ type: 'Denied', status: 'True', lastUpdateTime: at }] });
    await lab.advanceSeconds(3);
    expect(storedRequest()).toBeDefined();
    await lab.advanceSeconds(5);
    expect(storedRequest()).toBeUndefined();
  });
});
