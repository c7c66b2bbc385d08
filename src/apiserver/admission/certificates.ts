import { readRequest, requestBytes } from '../../api/certificates/request.ts';
import { equalJson, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import { emptyBytes } from '../../base/bytes.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import type { AdmissionRequest } from './attributes.ts';
import { isAbout, forbiddenRequest, specOf } from './requests.ts';

const group = 'certificates.k8s.io';
const requests = 'certificatesigningrequests';
const clientSigner = 'kubernetes.io/kube-apiserver-client';
const mastersGroup = 'system:masters';

/** Requires the `approve` permission on the signer to approve a CertificateSigningRequest. */
export function certificateApproval(context: AdmissionContext): AdmissionPlugin {
  return {
    handles: (request) => isUpdateOf(request, 'approval'),
    async validate(request) {
      const signer = signerOf(request.old);
      if (await isAuthorizedForSigner(context, request, 'approve', signer)) return;
      throw forbiddenRequest(
        request,
        `user not permitted to approve requests with signerName ${JSON.stringify(signer)}`,
      );
    },
  };
}

/** Requires the `sign` permission on the signer to write a certificate or a condition. */
export function certificateSigning(context: AdmissionContext): AdmissionPlugin {
  return {
    handles: (request) => isUpdateOf(request, 'status'),
    async validate(request) {
      const writtenIn = (object: unknown): unknown => {
        const { certificate, conditions } = mapOf(mapOf(object)['status']);
        return [textOf(certificate), listOf(conditions)];
      };
      if (equalJson(writtenIn(request.object), writtenIn(request.old))) return;
      const signer = signerOf(request.old);
      if (await isAuthorizedForSigner(context, request, 'sign', signer)) return;
      throw forbiddenRequest(
        request,
        `user not permitted to sign requests with signerName ${JSON.stringify(signer)}`,
      );
    },
  };
}

/** Rejects requests for `system:masters` client certificates, which a controller might sign. */
export function certificateSubjectRestriction(): AdmissionPlugin {
  return {
    handles: (request) => request.operation === 'CREATE' && isAbout(request, group, requests),
    validate(request) {
      const spec = specOf(request.object);
      if (spec['signerName'] !== clientSigner) return;
      const requested = readRequest(requestBytes(textOf(spec['request'])) ?? emptyBytes);
      // Reject it, because another signer might be able to parse it.
      if (requested === undefined) throw forbiddenRequest(request, 'failed to parse CSR: invalid subject');
      if (!requested.organizations.includes(mastersGroup)) return;
      throw forbiddenRequest(
        request,
        `use of ${clientSigner} signer with ${mastersGroup} group is not allowed`,
      );
    },
  };
}

function isUpdateOf({ operation, resource, subresource }: AdmissionRequest, part: string): boolean {
  return (
    operation === 'UPDATE' &&
    subresource === part &&
    resource.resource === requests &&
    resource.group === group
  );
}

function signerOf(object: unknown): string {
  return textOf(specOf(object)['signerName']);
}

/** Reports whether the user has `verb` on the signer, by its name or by its domain's wildcard. */
async function isAuthorizedForSigner(
  { authorization }: AdmissionContext,
  { user }: AdmissionRequest,
  verb: string,
  signer: string,
): Promise<boolean> {
  for (const name of [signer, `${signer.split('/', 1)[0]!}/*`]) {
    const { decision } = await authorization.authorize({
      type: 'resource',
      user,
      verb,
      group,
      version: '*',
      resource: 'signers',
      subresource: '',
      namespace: '',
      name,
    });
    if (decision === 'allow') return true;
  }
  return false;
}
