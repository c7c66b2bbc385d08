/** The manifests of a controller with webhooks, in the form that kubebuilder generates. */
import { findWebhooks } from '../../../sim/scenario/controller-run/webhooks.ts';
import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';
import { account, deployment } from '../cluster/guests/scripted-guest.ts';

export const clientConfig = (name: string) => ({ service: { namespace: 'default', name, path: '/check' } });

/** Returns the parts of a test whose controller validates ConfigMaps on `port`. `others` are further objects. */
export function testWithWebhook(
  port: number,
  container: object = {},
  others: object[] = [],
  pod: object = {},
) {
  const service = (name: string) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { selector: { app: name }, ports: [{ port: 443, targetPort: 'webhook' }] },
  });
  const configuration = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'checks' },
    webhooks: ['other', 'app'].map((name) => ({
      name: `${name}.example.com`,
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      clientConfig: clientConfig(name),
      rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }],
    })),
  };
  const workload = deployment({ ports: [{ name: 'webhook', containerPort: port }], ...container }, pod);
  const items = [...account, workload, service('app'), service('other'), configuration, ...others];
  const catalog = new ObjectCatalog(
    { readFile: () => '', directory: '' },
    { hasControllers: true, callsWebhooks: true },
  );
  const added = catalog.add(items.map((item) => ({ item, locate: () => 'm.yaml:1' })));
  if (!added.ok) throw new Error(added.error[0].text);
  const image = 'example/app:v1';
  const { webhooks, notices } = findWebhooks(catalog.versions, image);
  return {
    controller: { name: 'app', args: [], env: {}, serviceAccount: 'default/app', image },
    objects: catalog.versions.map(({ object }) => object),
    changes: [[{ apply: { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' } } }]],
    behaviours: [],
    webhooks,
    notices: [...catalog.notices, ...notices],
  };
}

export const request = {
  plan: { seed: 1, changes: [1], faults: [] },
  nodes: 1,
  settleMillis: 1000,
  waitMillis: 5000,
  ignore: [],
};
