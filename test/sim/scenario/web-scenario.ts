/** A small scenario with one Service, for the tests of what a report states. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { service, workload } from '../application/application-manifests.ts';

export const lean = { servers: 1, agents: 2, 'control-plane': 'lean', timing: 'fast' };

const prelude = `
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
const token = readFileSync('/var/run/secrets/kubernetes.io/serviceaccount/token', 'utf8');
const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
const pods = '/api/v1/namespaces/default/pods';
async function call(method, path, body) {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const headers = { authorization: 'Bearer ' + token, 'content-type': type };
  return (await fetch('https://' + host + ':' + port + path, { method, headers, body: JSON.stringify(body) })).json();
}
const webPod = async () => (await call('GET', pods + '?labelSelector=app%3Dweb')).items[0].metadata.name;
`;

const account = [
  { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'janitor' } },
  {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: 'janitor' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ kind: 'ServiceAccount', name: 'janitor', namespace: 'default' }],
  },
  workload('janitor', { pod: { serviceAccountName: 'janitor' }, container: { readinessProbe: undefined } }),
];

/** `program` is the code of the pod `janitor`, which has a service account with all permissions. */
export function runWeb({ program, extension, objects = [workload('web'), service('web')], ...fields }) {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-web-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'janitor.mjs'), prelude + program);
  writeFileSync(join(directory, 'extension.mjs'), extension ?? '');
  const scenario = {
    name: 'web',
    cluster: lean,
    objects: [...objects, ...(program === undefined ? [] : account)],
    ...(program && { controllers: [{ name: 'janitor', program: './janitor.mjs', image: 'janitor' }] }),
    ...(extension && { extensions: ['./extension.mjs'] }),
    workload: { service: [{ name: 'web' }] },
    expect: { bounds: { 'longest-outage': '1s' } },
    duration: '10s',
    ...fields,
  };
  return runTimedSimulation(readScenario(JSON.stringify(scenario), 'web.yaml', directory), { seed: 1 });
}
