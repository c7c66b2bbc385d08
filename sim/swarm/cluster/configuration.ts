/** The ConfigMap, Secrets and ServiceAccount that pods depend on, and the ways in which they use them. */

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import {
  inTurn,
  manifest,
  mergePatch,
  operation,
  type Application,
  type ApplicationContext,
  type Fields,
} from './application.ts';

/** The names and keys are those that the generator's references use. */
const name = 'a';
const pullSecret = { name: 'b' };
const volumeSources: readonly Fields[] = [
  { configMap: { name } },
  { secret: { secretName: name } },
  { projected: { sources: [{ configMap: { name } }, { serviceAccountToken: { path: 'token' } }] } },
];

export function configuration({ random }: ApplicationContext): Application {
  let version = 0;
  const nextValue = (): string => encodeUtf8(`version ${++version}`).toBase64();
  const sources = (['v1 ConfigMap', 'v1 Secret'] as const).map((type) =>
    manifest(type, { name }, { data: { a: nextValue(), b: nextValue() } }),
  );
  const auths = { 'docker.io': { username: 'user', password: 'password' } };
  const objects = [
    ...sources,
    manifest('v1 ServiceAccount', { name }, { imagePullSecrets: [pullSecret] }),
    manifest('v1 Secret', pullSecret, {
      type: 'kubernetes.io/dockerconfigjson',
      stringData: { '.dockerconfigjson': JSON.stringify({ auths }) },
    }),
  ];
  const change = (): Fields =>
    mergePatch(random.pick(sources), {
      data: { a: nextValue(), b: random.pick([null, nextValue()]) },
    });
  return {
    objects,
    writers: [
      ['kubelet', 'pods'],
      ['kubelet', 'serviceaccounts/token'],
      ['serviceaccount', 'serviceaccounts'],
    ],
    settleMillis: 1500,
    operations: {
      'change the configuration': operation(10, () => inTurn(random, change(), change())),
    },
  };
}

/** Returns the fields with which some pods and their main containers use the configuration. */
export function generateConfigurationUse({
  random,
  namespace,
}: ApplicationContext): { readonly spec: Fields; readonly container: Fields } | undefined {
  if (namespace !== undefined || random.chance(0.6)) return undefined;
  return {
    spec: { volumes: [{ name, ...random.pick(volumeSources) }], serviceAccountName: name },
    container: { volumeMounts: [{ name, mountPath: '/config' }] },
  };
}
