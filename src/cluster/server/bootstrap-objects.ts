import { formatYaml } from '../../api/yaml/format.ts';
import { extraPodsDefault, failoverConfigMap } from '../../api/nodes/failover-settings.ts';
import { dnsConfigMap } from '../../api/services/dns-settings.ts';
import { localPathProvisioner } from '../../api/storage/binding.ts';
import type { BootstrapObject } from '../../apiserver/bootstrap/bootstrap-objects.ts';
import { joinPath } from '../join/join-service.ts';
import { httpsUrl } from '../address.ts';
import { serverJoinersGroup } from '../join/join-token.ts';
import type { ServerSettings } from '../settings.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { nodeTrustPath } from '../ca-rotation/rotation-api.ts';
import { pendingAnnotation } from './privileged-namespaces.ts';

const rbac = { group: 'rbac.authorization.k8s.io', version: 'v1', resource: 'clusterrolebindings' };

type BootstrapSettings = Pick<
  ServerSettings,
  'apiListen' | 'serviceCidr' | 'clusterCidr' | 'failover' | 'network' | 'volumesDirectory'
>;

/**
 * Returns the ClusterRoleBinding `drydock:NAME` of `role` to `group`. A deleted binding is recreated at the
 * next start. To disable it, remove its subjects instead.
 */
function binding(name: string, group: string, role: string): BootstrapObject {
  const apiGroup = rbac.group;
  return {
    place: rbac,
    metadata: { name: `drydock:${name}` },
    fields: {
      roleRef: { apiGroup, kind: 'ClusterRole', name: role },
      subjects: [{ apiGroup, kind: 'Group', name: group }],
    },
  };
}

/** Allows holders of a server token to request the cluster's keys. */
const serverJoining: readonly BootstrapObject[] = [
  {
    place: { ...rbac, resource: 'clusterroles' },
    metadata: { name: 'drydock:server-joiner' },
    fields: { rules: [{ nonResourceURLs: [joinPath], verbs: ['post'] }] },
  },
  binding('server-joiner', serverJoinersGroup, 'drydock:server-joiner'),
];

/**
 * Allows a controller to approve kubelet serving certificates. Kubernetes has no such role, because
 * kube-controller-manager does not approve them.
 */
const servingApproval: readonly BootstrapObject[] = [
  {
    place: { ...rbac, resource: 'clusterroles' },
    metadata: { name: 'drydock:kubelet-serving-approver' },
    fields: {
      rules: [
        { apiGroups: [''], resources: ['nodes'], verbs: ['list', 'watch'] },
        {
          apiGroups: ['certificates.k8s.io'],
          resources: ['certificatesigningrequests'],
          verbs: ['get', 'list', 'watch'],
        },
        {
          apiGroups: ['certificates.k8s.io'],
          resources: ['certificatesigningrequests/approval'],
          verbs: ['update'],
        },
        {
          apiGroups: ['certificates.k8s.io'],
          resources: ['signers'],
          resourceNames: ['kubernetes.io/kubelet-serving'],
          verbs: ['approve'],
        },
      ],
    },
  },
  {
    place: rbac,
    metadata: { name: 'drydock:kubelet-serving-approver' },
    fields: {
      roleRef: { apiGroup: rbac.group, kind: 'ClusterRole', name: 'drydock:kubelet-serving-approver' },
      subjects: [{ kind: 'ServiceAccount', name: 'kubelet-serving-approver', namespace: 'kube-system' }],
    },
  },
];

/**
 * Allows a node to obtain a kube-proxy certificate. The approving controller gains no privilege, because it
 * already signs certificates for the same signer.
 */
const proxyCertificates: readonly BootstrapObject[] = [
  {
    place: { ...rbac, resource: 'clusterroles' },
    metadata: { name: 'drydock:node-proxy-client' },
    fields: {
      rules: [
        {
          apiGroups: ['certificates.k8s.io'],
          resources: ['certificatesigningrequests/nodeproxyclient'],
          verbs: ['create'],
        },
      ],
    },
  },
  binding('node-proxy-client', 'system:nodes', 'drydock:node-proxy-client'),
  {
    place: rbac,
    metadata: { name: 'drydock:node-proxy-client-approver' },
    fields: {
      roleRef: {
        apiGroup: rbac.group,
        kind: 'ClusterRole',
        name: 'system:certificates.k8s.io:kube-apiserver-client-approver',
      },
      subjects: [{ kind: 'ServiceAccount', name: 'certificate-controller', namespace: 'kube-system' }],
    },
  },
];

const requests = 'system:certificates.k8s.io:certificatesigningrequests';
const joiners = 'system:bootstrappers';

/**
 * The bindings that kubeadm creates. A token holder may request a node certificate, which is approved
 * automatically, and a node may renew its own.
 */
const nodeJoining: readonly BootstrapObject[] = [
  binding('node-bootstrapper', joiners, 'system:node-bootstrapper'),
  binding('node-approval', joiners, `${requests}:nodeclient`),
  binding('node-renewal', 'system:nodes', `${requests}:selfnodeclient`),
];

/**
 * Returns the public cluster-info ConfigMap and its RBAC objects. It gives joining hosts the API address and
 * the CA before they trust the cluster. The controllers sign it.
 */
function clusterInfo(
  { apiListen, serviceCidr, clusterCidr, failover, network }: BootstrapSettings,
  ca: string,
  annotations: Readonly<Record<string, string>>,
): readonly BootstrapObject[] {
  const metadata = { name: 'cluster-info', namespace: 'kube-public' };
  const of = (resource: string): BootstrapObject['place'] => ({ ...rbac, resource });
  const cluster = {
    server: httpsUrl(apiListen),
    'certificate-authority-data': encodeUtf8(ca).toBase64(),
  };
  const kubeconfig = formatYaml({ apiVersion: 'v1', kind: 'Config', clusters: [{ name: '', cluster }] });
  return [
    {
      place: { group: '', version: 'v1', resource: 'configmaps' },
      metadata: {
        ...metadata,
        ...(Object.keys(annotations).length > 0 && { annotations }),
      },
      // drydock's agents read the `drydock` key.
      fields: {
        data: { kubeconfig, drydock: JSON.stringify({ serviceCidr, clusterCidr, failover, network }) },
      },
    },
    {
      place: of('roles'),
      metadata,
      fields: {
        rules: [
          { apiGroups: [''], resources: ['configmaps'], resourceNames: [metadata.name], verbs: ['get'] },
        ],
      },
    },
    {
      place: of('rolebindings'),
      metadata,
      fields: {
        roleRef: { apiGroup: rbac.group, kind: 'Role', name: metadata.name },
        subjects: [{ apiGroup: rbac.group, kind: 'User', name: 'system:anonymous' }],
      },
    },
  ];
}

/** Holds the certificate of the kubelet serving CA under the key `ca.crt`. */
export const kubeletCaConfigMap = { name: 'kubelet-serving-ca.crt', namespace: 'kube-public' } as const;

/** `ca` is the kubelet serving CA, as PEM. */
export function publishedKubeletCa(ca: string): BootstrapObject {
  return {
    place: { group: '', version: 'v1', resource: 'configmaps' },
    metadata: kubeletCaConfigMap,
    fields: { data: { 'ca.crt': ca } },
  };
}

/** Any client that connects to kubelets may read their CA. */
const kubeletCaReaders: readonly BootstrapObject[] = [
  {
    place: { ...rbac, resource: 'roles' },
    metadata: { name: 'drydock:kubelet-serving-ca-reader', namespace: kubeletCaConfigMap.namespace },
    fields: {
      rules: [
        {
          apiGroups: [''],
          resources: ['configmaps'],
          resourceNames: [kubeletCaConfigMap.name],
          verbs: ['get'],
        },
      ],
    },
  },
  {
    place: { ...rbac, resource: 'rolebindings' },
    metadata: { name: 'drydock:kubelet-serving-ca-reader', namespace: kubeletCaConfigMap.namespace },
    fields: {
      roleRef: { apiGroup: rbac.group, kind: 'Role', name: 'drydock:kubelet-serving-ca-reader' },
      subjects: [{ apiGroup: rbac.group, kind: 'Group', name: 'system:authenticated' }],
    },
  },
];

/** The certificate approver reads Nodes, so that it can deny a second host the name of an existing node. */
const nodeNameCheck: readonly BootstrapObject[] = [
  {
    place: { ...rbac, resource: 'clusterroles' },
    metadata: { name: 'drydock:node-name-checker' },
    fields: { rules: [{ apiGroups: [''], resources: ['nodes'], verbs: ['get'] }] },
  },
  {
    place: rbac,
    metadata: { name: 'drydock:node-name-checker' },
    fields: {
      roleRef: { apiGroup: rbac.group, kind: 'ClusterRole', name: 'drydock:node-name-checker' },
      subjects: [{ kind: 'ServiceAccount', name: 'certificate-controller', namespace: 'kube-system' }],
    },
  },
];

/** Lets agents follow a CA rotation. */
export const nodeTrustReaders: readonly BootstrapObject[] = [
  {
    place: { ...rbac, resource: 'clusterroles' },
    metadata: { name: 'drydock:cluster-ca-reader' },
    fields: { rules: [{ nonResourceURLs: [nodeTrustPath], verbs: ['get'] }] },
  },
  binding('cluster-ca-reader', 'system:nodes', 'drydock:cluster-ca-reader'),
];

/** Lets agents watch a ConfigMap with settings. */
function settingsReaders(
  name: string,
  configMap: { name: string; namespace: string },
): readonly BootstrapObject[] {
  return [
    {
      place: { ...rbac, resource: 'roles' },
      metadata: { name, namespace: configMap.namespace },
      fields: {
        rules: [
          {
            apiGroups: [''],
            resources: ['configmaps'],
            resourceNames: [configMap.name],
            verbs: ['list', 'watch'],
          },
        ],
      },
    },
    {
      place: { ...rbac, resource: 'rolebindings' },
      metadata: { name, namespace: configMap.namespace },
      fields: {
        roleRef: { apiGroup: rbac.group, kind: 'Role', name },
        subjects: [{ apiGroup: rbac.group, kind: 'User', name: 'system:kube-proxy' }],
      },
    },
  ];
}

/** Lets the scheduler resize elastic Jobs and read usage. Only a server that has a scheduling policy creates them. */
export const policyPermissions: readonly BootstrapObject[] = Object.entries({
  'drydock:job-resizer': { apiGroups: ['batch'], resources: ['jobs'], verbs: ['get', 'patch'] },
  'drydock:usage-reader': { apiGroups: ['metrics.k8s.io'], resources: ['nodes'], verbs: ['list'] },
}).flatMap(([name, rule]) => [
  { place: { ...rbac, resource: 'clusterroles' }, metadata: { name }, fields: { rules: [rule] } },
  {
    place: rbac,
    metadata: { name },
    fields: {
      roleRef: { apiGroup: rbac.group, kind: 'ClusterRole', name },
      subjects: [{ apiGroup: rbac.group, kind: 'User', name: 'system:kube-scheduler' }],
    },
  },
]);

/** Returns the default StorageClass, which provisions a directory on the node of the claim's pod. */
export function localPathClass(path: string | undefined): BootstrapObject {
  return {
    place: { group: 'storage.k8s.io', version: 'v1', resource: 'storageclasses' },
    metadata: {
      name: 'local-path',
      annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' },
    },
    fields: {
      provisioner: localPathProvisioner,
      volumeBindingMode: 'WaitForFirstConsumer',
      reclaimPolicy: 'Delete',
      ...(path !== undefined && { parameters: { path } }),
    },
  };
}

/**
 * Returns the objects that a `drydock server` creates at startup, in addition to those of every API server.
 * `ca` is the cluster CA, as PEM.
 */
export function clusterBootstrapObjects(
  server: BootstrapSettings,
  ca: string,
  {
    disablesLocalStorage = false,
    suspectsHosts = false,
    defaultsToExtraPods = false,
    enforcesBaseline = false,
  } = {},
): readonly BootstrapObject[] {
  return [
    ...nodeJoining,
    ...proxyCertificates,
    ...serverJoining,
    ...servingApproval,
    ...kubeletCaReaders,
    ...nodeNameCheck,
    ...(suspectsHosts ? settingsReaders('drydock:failover-reader', failoverConfigMap) : []),
    ...settingsReaders('drydock:dns-reader', dnsConfigMap),
    ...clusterInfo(server, ca, {
      ...(defaultsToExtraPods && { [extraPodsDefault.annotation]: 'on' }),
      ...(enforcesBaseline && { [pendingAnnotation]: '' }),
    }),
    ...(disablesLocalStorage ? [] : [localPathClass(server.volumesDirectory)]),
  ];
}
