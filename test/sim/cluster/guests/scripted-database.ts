/** The parts of a scenario in which a controller calls the pod `db-0`. */
import { account } from './scripted-guest.ts';

const labels = { app: 'db' };
const service = (name: string, spec: object) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: labels, ports: [{ port: 80, targetPort: 8000 }], ...spec },
});
const rules = [
  { apiGroups: [''], resources: ['pods/exec'], resourceNames: ['db-0'], verbs: ['get', 'create'] },
];

export const scriptedDatabase = {
  cluster: { servers: 1, agents: 1, 'control-plane': 'lean' },
  objects: [
    ...account.map((object) => (object.kind === 'Role' ? { ...object, rules } : object)),
    service('db', { clusterIP: '10.96.0.50' }),
    service('peers', { clusterIP: 'None' }),
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'db-0', labels },
      spec: { hostname: 'db-0', subdomain: 'peers', containers: [{ name: 'db', image: 'db' }] },
    },
  ],
  behaviours: [
    {
      image: 'db',
      exec: [
        { command: 'dbctl role*', stdout: '$(POD_NAME) leads' },
        { command: 'dbctl *', stderr: 'no', code: 3 },
      ],
      http: [
        { method: 'GET', path: '/status', body: { ready: '$(POD_NAME)' } },
        { method: 'POST', status: 409, body: 'busy' },
      ],
    },
  ],
  duration: '20s',
};
