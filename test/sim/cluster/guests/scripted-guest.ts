/** Scenarios whose controller is a function of the test, which costs far less than a real program. */
import { stringify } from 'yaml';

import { decodeUtf8, emptyBytes, encodeUtf8, readAllBytes } from '../../../../src/base/bytes.ts';
import type { ApiRequest } from '../../../../sim/cluster/api-request.ts';
import type { GuestEnvironment } from '../../../../sim/cluster/guests/guest.ts';
import { nodeEngine } from '../../../../sim/runner/node-engine.ts';
import { parseScenario } from '../../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../../sim/scenario/simulation.ts';

export type Script = (environment: GuestEnvironment) => Promise<number | void>;

export const configMapsPath = '/api/v1/namespaces/default/configmaps';

/** The service account default/app, which may use ConfigMaps and Leases. */
export const account = [
  { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'app' } },
  {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'Role',
    metadata: { name: 'app' },
    rules: [{ apiGroups: ['', 'coordination.k8s.io'], resources: ['configmaps', 'leases'], verbs: ['*'] }],
  },
  {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'RoleBinding',
    metadata: { name: 'app' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'app' },
    subjects: [{ kind: 'ServiceAccount', name: 'app', namespace: 'default' }],
  },
];

/** Returns a Deployment whose pods have the image example/app and the service account default/app. */
export function deployment(container: object = {}, spec: object = {}): object {
  const labels = { app: 'app' };
  const containers = [{ name: 'main', image: 'example/app:v1', ...container }];
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'app' },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { serviceAccountName: 'app', containers, ...spec } },
    },
  };
}

/** Returns the text of a scenario with the controller `app`. */
export function scenarioWith(controller: object, others: object = {}): string {
  const isInPods = 'image' in controller;
  return stringify(
    {
      name: 'guest',
      cluster: { servers: 1, agents: isInPods ? 1 : 0, timing: 'fast' },
      objects: isInPods ? [...account, deployment()] : account,
      controllers: [
        { name: 'app', program: './app', ...(!isInPods && { serviceAccount: 'app' }), ...controller },
      ],
      expect: {},
      duration: '6s',
      ...others,
    },
    { aliasDuplicateObjects: false },
  );
}

export function parseScripted(text: string, script: Script = async () => {}, memoryBytes = () => 0) {
  const start = (environment: GuestEnvironment) => ({
    exited: script(environment).then((code) => code ?? new Promise(() => {})),
    memoryBytes,
  });
  return parseScenario(
    text,
    'guest.yaml',
    () => '',
    undefined,
    () => async () => ({ start }),
  );
}

/** Runs a scenario, and returns its report with the log and the guest's writes. A script that returns nothing keeps running. */
export async function runScripted(text: string, script: Script, memoryBytes?: () => number) {
  const parsed = parseScripted(text, script, memoryBytes);
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  const log: string[] = [];
  const writes: ApiRequest[] = [];
  const observe = ({ request }) => void (request?.guest !== undefined && writes.push(request));
  const recorders = [{ name: 'writes', factTypes: ['object-changed'], observe, finish: () => undefined }];
  const report = await simulate(parsed.value, {
    seed: 1,
    recorders,
    engine: nodeEngine,
    onLog: (line) => log.push(line),
  });
  return { ...report, log, writes };
}

export function send(
  environment: GuestEnvironment,
  method: string,
  path: string,
  body?: object,
  headers = {},
) {
  return environment.request({
    url: `https://${environment.env['KUBERNETES_SERVICE_HOST']}:443${path}`,
    method,
    headers: { 'content-type': 'application/json', ...headers },
    body: body === undefined ? emptyBytes : encodeUtf8(JSON.stringify(body)),
  });
}

/** Returns the sorted names of the ConfigMaps that a test has created. */
export async function listConfigMaps(environment: GuestEnvironment, query = ''): Promise<string[]> {
  const { body } = await send(environment, 'GET', configMapsPath + query);
  const { items } = JSON.parse(decodeUtf8(await readAllBytes(body, Infinity)));
  return items.map(({ metadata }) => metadata.name).filter((name) => name !== 'kube-root-ca.crt');
}
