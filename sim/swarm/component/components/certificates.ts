import type { CertificateSigningRequest } from '../../../../src/api/types/certificates.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { certificateSigningRequests as requests, nodes } from '../../../../src/client/resources.ts';
import { certificateApproving } from '../../../../src/controllers/certificates/approving.ts';
import { certificateCleaner } from '../../../../src/controllers/certificates/cleaner.ts';
import { servingApproving } from '../../../../src/controllers/certificates/serving-approving.ts';
import {
  clientSigner,
  kubeletClientSigner,
  kubeletServingSigner,
} from '../../../../src/controllers/certificates/signers.ts';
import { certificateSigning } from '../../../../src/controllers/certificates/signing.ts';
import { agentIdAnnotation } from '../../../../src/controllers/nodes/node-ownership.ts';
import type { SignCertificate } from '../../../../src/platform/credentials.ts';
import { discrepancy } from '../../../checks/checkers/cluster/convergence/snapshot.ts';
import type { Write } from '../../../checks/checkers/workloads/workload-checker.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { objectLabel } from '../../../cluster/cluster-state.ts';
import {
  createSimulatedRequest,
  signSimulatedCertificate,
} from '../../../cluster/credentials/simulated-pki.ts';
import type { ApiModel } from '../api/api-model.ts';
import { populate, type Operation } from '../objects/population.ts';
import { defineReconciler, variantOf } from '../reconcilers/reconciler.ts';

const hourMillis = 3_600_000;
const nodeUser = 'system:node:a';
const joining = {
  signerName: kubeletClientSigner,
  username: 'join',
  commonName: nodeUser,
  organizations: ['system:nodes'],
  hosts: [] as string[],
  usage: 'client auth',
};
const serving = { signerName: kubeletServingSigner, username: nodeUser, hosts: ['a'], usage: 'server auth' };
/** A request is named after its kind. The signer rejects the `bad` ones. */
const approvable = {
  join: {},
  renew: { username: nodeUser },
  serving,
  proxy: { signerName: clientSigner, commonName: 'system:kube-proxy', organizations: [] },
  'bad-key': { username: 'bad-key' },
};
const kinds: Readonly<Record<string, Partial<typeof joining>>> = {
  ...approvable,
  client: { signerName: clientSigner },
  'serving-foreign': { ...serving, hosts: ['b'] },
  'serving-impostor': { ...serving, username: 'join' },
  'bad-usage': { usage: 'server auth' },
  'bad-group': { organizations: ['system:nodes', 'admins'] },
  'bad-name': { commonName: 'a' },
  'bad-host': { hosts: ['a'] },
};
const rules = defineRules('certificates', {
  'decides-by-the-rules':
    'A certificate request is approved only if authorized for a free name, and signed only if approved and valid.',
  'requests-answered':
    "A node's authorized certificate request is decided, and an approved one is signed or fails.",
});

/** The controllers that approve, sign and delete CertificateSigningRequests. */
export const certificatesComponent = defineReconciler({
  name: 'certificates',
  weight: 0.6,
  twoInstancesShare: 0,
  durationsMillis: [10_000, 60_000],
  writes: [requests],
  reads: [nodes],
  calls: ['subjectaccessreviews', 'signer'],
  actions: { request: { enum: Object.keys(kinds) } },
  users(random, plan) {
    const request: Operation = (at) =>
      plan.add(at, 'request', random.pick(Object.keys(random.pick([kinds, approvable]))));
    const decision = () => ({
      status: { conditions: [{ type: random.pick(['Approved', 'Denied']), status: 'True' }] },
    });
    plan.mix(10, [
      request,
      request,
      (at) => plan.patch(at, requests, random.integer(6), decision(), 'approval'),
    ]);
    const values = { annotations: [{ [agentIdAnnotation]: 'a' }] };
    return [
      request,
      ...populate(plan, { ref: requests }),
      ...populate(plan, {
        ref: nodes,
        names: ['a'],
        values,
        focus: ['status.nodeInfo.kubeletVersion', 'metadata'],
      }),
    ];
  },
  setUp(run) {
    const { api } = run;
    const isAuthorized = (): boolean => variantOf(run) % 2 === 0 || run.phase !== 'faults';
    api.handlers.set('subjectaccessreviews', () => ({ status: { allowed: isAuthorized() } }));
    const signCertificate: SignCertificate = (request, terms) =>
      run.calls.send(run.instances.at(-1)!, { target: 'signer', verb: 'sign', key: '', isWrite: false }, () =>
        terms.requester?.user === 'bad-key'
          ? Promise.reject(new Error('unsupported key'))
          : signSimulatedCertificate(request, terms),
      );
    run.rules.onWrite(rules['decides-by-the-rules'], requests, (write) =>
      isRight(write, isAuthorized()) ? undefined : `wrongly answered ${objectLabel(write.object)}`,
    );
    run.rules.addGoal({
      ...rules['requests-answered'],
      appliesTo: (one) => one.kind === requests.kind && keyOf(one) in kinds,
      *find() {
        for (const one of api.list(requests).filter((request) => keyOf(request) in kinds)) {
          const isDue = has(one, 'Approved') || (keyOf(one) in approvable && isAuthorized());
          if (isDue && !one.status?.certificate && !has(one, 'Denied') && !has(one, 'Failed'))
            yield discrepancy(one, 'is not answered');
        }
      },
    });
    return {
      controllers: [certificateApproving, servingApproving, certificateSigning, certificateCleaner],
      options: { signCertificate, protectsNodeNames: true },
      actions: { request: (kind: string) => submitRequest(api, kind) },
      waitMillis: () => (variantOf(run) < 3 ? 2 * hourMillis : 0),
    };
  },
});

function has({ status }: CertificateSigningRequest, condition: string): boolean {
  return status?.conditions?.some(({ type }) => type === condition) === true;
}

function isRight(
  { object, previous, request, view }: Write<CertificateSigningRequest>,
  isAuthorized: boolean,
) {
  const [kind, isApproved] = [keyOf(object), has(object, 'Approved')];
  if (request.verb === 'delete' || !(kind in kinds)) return true;
  if (request.subresource === 'status')
    return isApproved && !has(previous!, 'Failed') && has(object, 'Failed') === kind.startsWith('bad');
  if (!(kind in approvable) || (!isAuthorized && kind !== 'serving')) return false;
  if (kind !== 'join' && kind !== 'bad-key') return isApproved;
  const isFree = (node?: Node) =>
    !node?.status?.nodeInfo?.['kubeletVersion'] && !node?.metadata.annotations?.[agentIdAnnotation];
  return view.read(nodes, undefined, 'a').some((node) => isFree(node) === isApproved);
}

async function submitRequest(api: ApiModel, kind: string): Promise<void> {
  const { signerName, username, usage, ...subject } = { ...joining, ...kinds[kind] };
  const request = encodeUtf8((await createSimulatedRequest(subject)).request).toBase64();
  const spec = {
    request,
    signerName,
    username,
    groups: ['system:nodes'],
    usages: ['digital signature', usage],
  };
  api.remove(requests, kind);
  api.put(requests, { metadata: { name: kind }, spec, status: {} });
}
