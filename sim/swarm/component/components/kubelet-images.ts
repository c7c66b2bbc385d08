import type { Pod } from '../../../../src/api/types/pod.ts';
import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import { secrets, serviceAccounts } from '../../../../src/client/resources.ts';
import {
  type CredentialProvider,
  CredentialProviders,
} from '../../../../src/kubelet/credentials/providers.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Component } from '../component.ts';
import { generatePods, kubeletContract, kubeletDefaults } from '../kubelet/contract.ts';
import { password, privateRegistry } from '../kubelet/image-registry.ts';
import { Machine } from '../kubelet/machine.ts';

const rules = defineRules('kubelet-images', {
  'private-images': 'A pod runs a private image only with credentials, even if the node has that image.',
});
const recordPath = '/data/image-pulls.json';
const apiVersion = 'credentialprovider.kubelet.k8s.io/v1';
const auths = { [privateRegistry]: { username: 'user', password } };
const provider: CredentialProvider = {
  name: 'provider',
  apiVersion,
  command: ['provider'],
  environment: {},
  defaultCacheMillis: 20_000,
  matchImages: [privateRegistry],
  tokenAttributes: {
    audience: 'registry',
    isCachedByToken: false,
    requiresAccount: true,
    requiredAnnotations: ['role'],
    optionalAnnotations: [],
  },
};

/** The kubelet with private images, pull secrets, a credential provider, image garbage collection and host logs. */
export const kubeletImagesComponent: Component<void> = {
  ...kubeletDefaults,
  name: 'kubelet-images',
  weight: 0.8,
  calls: ['disk', 'disk:rename', 'runtime:pullImage', 'runtime:listImages', 'secrets', 'serviceaccounts'],
  actions: { ...kubeletDefaults.actions, 'damage-record': { const: true } },
  generate(plan) {
    const { random } = plan;
    const imagePullSecrets = [{ name: 'invalid' }, { name: 'puller' }];
    const images = [1, 1, 1, 'latest'].map((tag) => `${privateRegistry}/app:${tag}`);
    const generateSpec = () => ({
      containers: [{ name: 'main', image: random.pick(images) }],
      ...random.pick([{}, {}, { imagePullSecrets }, { serviceAccountName: 'puller' }]),
    });
    const focus = [
      'spec',
      'spec.containers.image',
      'spec.containers.imagePullPolicy',
      'spec.initContainers.image',
    ];
    generatePods(plan, generateSpec, { focus, values: { 'Container.image': ['app', ...images] } });
    if (random.chance(0.1)) plan.add(plan.time(), 'damage-record', true);
  },
  setUp(run) {
    const { api } = run;
    const machine = new Machine(run);
    const random = run.world.random.stream('provider');
    const data = { '.dockerconfigjson': encodeUtf8(JSON.stringify({ auths })).toBase64() };
    api.put(secrets, { metadata: { name: 'puller' }, data });
    api.put(secrets, { metadata: { name: 'invalid' }, data: { '.dockerconfigjson': 'ew==' } });
    api.put(serviceAccounts, { metadata: { name: 'puller', annotations: { role: 'puller' } } });
    machine.processes.programs.set('provider', async (self) => {
      const fault = run.phase === 'faults' ? random.pick(['', '', 'exit', 'output']) : '';
      if (fault !== '') machine.obstruct('20s');
      const response = {
        apiVersion,
        kind: 'CredentialProviderResponse',
        cacheKeyType: 'Registry',
        auth: auths,
      };
      self.write('stdout', fault === 'output' ? '{' : JSON.stringify(response));
      await self.platform.clock.sleep(300);
      return fault === 'exit' ? 1 : 0;
    });
    const lacksCredentials = ({
      metadata,
      spec: { imagePullSecrets = [], serviceAccountName },
    }: Pod): boolean =>
      metadata.namespace !== 'default' ||
      ![serviceAccountName, ...imagePullSecrets.map(({ name }) => name)].includes('puller');
    machine.processes.onStart.add(({ uid, pod, plan }) => {
      const isDenied = plan.config.image.startsWith(privateRegistry) && lacksCredentials(pod!);
      run.check(rules['private-images'], !isDenied, () => `${uid} runs a private image without credentials`);
    });
    return kubeletContract(machine, {
      options: ({ platform }) => ({
        credentialProviders: new CredentialProviders(platform, [provider]),
        logRoot: '/data/log',
        imageCollection: { highPercent: 0, lowPercent: 0, ageMillisMin: 100_000 },
      }),
      actions: {
        'damage-record': () =>
          machine.damageRecord(recordPath, (original) => machine.writeFile(recordPath, original)),
      },
      mayWait: lacksCredentials,
    });
  },
};
