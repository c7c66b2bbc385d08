/** Builds small manifests for the tests of Service availability. */

export interface WorkloadOptions {
  readonly kind?: string;
  readonly replicas?: number;
  readonly spec?: object;
  readonly pod?: object;
  readonly container?: object;
}

const readinessProbe = { httpGet: { port: 80 }, periodSeconds: 1 };

/** Returns a workload whose pods have the label `app: NAME`, a readiness probe and port 80. */
export function workload(name: string, options: WorkloadOptions = {}) {
  const { kind = 'Deployment', replicas = 1, spec, pod, container } = options;
  const labels = { app: name };
  const containers = [{ name, image: name, ports: [{ containerPort: 80 }], readinessProbe, ...container }];
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers, ...pod } },
      ...spec,
    },
  };
}

export function service(name: string, spec: object = {}) {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { selector: { app: name }, ports: [{ port: 80 }], ...spec },
  };
}
