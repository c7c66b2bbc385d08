import { unclassified } from '../../api/meta/errors.ts';
import { componentStatuses as served } from '../../api/kinds/componentstatuses.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Http } from '../../platform/http.ts';
import { readResponseText } from '../outbound-http.ts';
import { leaderProblem } from '../health-handler.ts';
import type { ReadOnlyResource } from './virtual-resource.ts';

/** The only condition of a ComponentStatus, without its type. */
interface Health {
  readonly status: 'True' | 'False';
  readonly message?: string;
  readonly error?: string;
}

/** kube-apiserver probes the same default ports on localhost. */
const [controllerManagerPort, schedulerPort] = [10_257, 10_259];
const timeoutMillis = 20_000;

/** Serves ComponentStatus. Every read probes the control plane components. */
export function componentStatuses(http: Http, etcd: EtcdClient): ReadOnlyResource {
  const checks: ReadonlyMap<string, () => Promise<Health>> = new Map([
    ['controller-manager', () => healthOf(http, controllerManagerPort)],
    ['etcd-0', () => storeHealth(etcd)],
    ['scheduler', () => healthOf(http, schedulerPort)],
  ]);
  return {
    served,
    subjects: async () => Array.from(checks.keys(), (name) => ({ metadata: { name } })),
    read: (subjects) =>
      Promise.all(
        subjects.map(async ({ metadata: { name } }) => ({
          metadata: { name },
          conditions: [{ type: 'Healthy', ...(await checks.get(name)!()) }],
        })),
      ),
    missing: (name) => unclassified(`Component not found: ${name}`),
  };
}

async function storeHealth(etcd: EtcdClient): Promise<Health> {
  const error = await leaderProblem(etcd);
  return error === undefined ? { status: 'True', message: 'ok' } : { status: 'False', error };
}

async function healthOf(http: Http, port: number): Promise<Health> {
  const [host, path] = ['127.0.0.1', '/healthz'];
  // Their certificates are self-signed, so they cannot be verified.
  const tls = { ca: '', serverName: 'localhost', isUnchecked: true };
  try {
    const request = { method: 'GET', path, headers: {}, body: new Uint8Array(0) };
    const { status, body } = await http.request({ host, port }, request, { tls, timeoutMillis });
    const text = await readResponseText(body);
    const isHealthy = status >= 200 && status < 400;
    return isHealthy
      ? { status: 'True', message: text }
      : { status: 'False', message: `HTTP probe failed with statuscode: ${status}` };
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return { status: 'False', message: `Get "https://${host}:${port}${path}": ${error.message}` };
  }
}
