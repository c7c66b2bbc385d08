import { expiryMillis } from '../../../src/api/certificates/certificate.ts';
import { mapOf } from '../../../src/api/formats/json.ts';
import { formatTime, parseTime } from '../../../src/api/formats/time.ts';
import { readBootstrapToken } from '../../../src/api/tokens/bootstrap-token.ts';
import { signatureOf } from '../../../src/api/tokens/cluster-info-signature.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import {
  certificateSigningRequests as requests,
  configMaps,
  jobs,
  secrets,
} from '../../../src/client/resources.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import { discrepancy, mismatch, type Snapshot } from '../checkers/cluster/convergence/snapshot.ts';
import { conditionOf } from '../checkers/workloads/job-pods.ts';
import { isTerminating } from '../checkers/workloads/objects.ts';
import { defineGoal } from './goal.ts';

const hourMillis = 3_600_000;

export const expiryRules = [
  defineGoal({
    name: 'objects-expire',
    requires: 'A finished Job, a bootstrap token and a certificate request are deleted when they expire.',
    of: ['ttl-after-finished-controller', 'certificatesigningrequest-cleaner-controller'],
    appliesTo: (one) => expiryOf(one) < Infinity,
    isPublic: true,
    *find(snapshot) {
      for (const one of [jobs, secrets, requests].flatMap((ref) => snapshot.state.list<ApiObject>(ref)))
        if (hasExpired(one, snapshot) && !isTerminating(one))
          yield discrepancy(
            one,
            `has outlived ${one.kind === 'Job' ? 'ttlSecondsAfterFinished' : 'its expiry'}`,
          );
    },
  }),
  defineGoal({
    name: 'cluster-info-signed',
    requires: 'The ConfigMap cluster-info has a signature for each valid signing token, and no other.',
    of: ['bootstrap-signer-controller'],
    appliesTo: ({ metadata }) => metadata.name === 'cluster-info',
    *find(snapshot) {
      const { state } = snapshot;
      const info = state.get(configMaps, 'kube-public', 'cluster-info');
      const { kubeconfig, ...data } = info?.data ?? {};
      // Clusters do not record encrypted Secrets.
      if (kubeconfig === undefined || !state.history.isComplete) return;
      const isImmutable = mapOf(info)['immutable'] === true;
      if (state.exemptions.grant('exempt-immutable-info', info!.metadata.uid, isImmutable)) return;
      const tokens = state.list(secrets).flatMap((one) => (!hasExpired(one, snapshot) && tokenOf(one)) || []);
      const expected = tokens.filter(({ signs }) => signs).map((token) => signatureOf(kubeconfig, token));
      const actual = Object.keys(data).flatMap((key) => (key.startsWith('jws-kubeconfig-') ? data[key] : []));
      yield* mismatch(info!, 'its signatures', actual, expected);
    },
  }),
];

function tokenOf(secret: ApiObject) {
  return secret.metadata.namespace === 'kube-system' ? readBootstrapToken(secret) : undefined;
}

function hasExpired(object: ApiObject, snapshot: Snapshot): boolean {
  return expiryOf(object) < snapshot.millisSince(formatTime(0))!;
}

/** Returns the wall time at which an object must be deleted, or Infinity. */
export function expiryOf(object: ApiObject): number {
  const after = (time: string | undefined, millis: number) => (parseTime(time ?? '') ?? Infinity) + millis;
  if (isKind(object, jobs)) {
    const { ttlSecondsAfterFinished: seconds = Infinity } = object.spec;
    return after(conditionOf(object, 'Complete', 'Failed')?.lastTransitionTime, 1000 * seconds);
  }
  if (!isKind(object, requests)) return tokenOf(object)?.expiryMillis ?? Infinity;
  const { conditions = [], certificate } = object.status ?? {};
  if (conditions.length === 0) return after(object.metadata.creationTimestamp, 24 * hourMillis);
  const ends = conditions.filter(({ type }) =>
    ['Denied', 'Failed', certificate && 'Approved'].includes(type),
  );
  const invalidAtMillis = expiryMillis(certificate ?? '') ?? Infinity;
  return Math.min(invalidAtMillis, ...ends.map((one) => after(one.lastUpdateTime, hourMillis)));
}
