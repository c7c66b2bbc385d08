import type { JSONSchemaType } from 'ajv';

import type { Reserved } from '../../kubelet/node/allocatable.ts';
import type { EvictionPolicy, EvictionThresholds } from '../../kubelet/eviction/eviction.ts';
import type { Address } from '../../platform/network.ts';
import type { AgentConfig, NamespaceSettings, SavedPlan, ServerConfig } from '../supervisor/cluster-plan.ts';
import {
  deploymentModes,
  podNetworkModes,
  registrationModes,
  type OriginalCluster,
  type ServerMember,
} from '../../cluster/settings.ts';
import { flannelBackends, type ClusterNetwork } from '../../cluster/cluster-network.ts';
import { proxyModes } from '../../cluster/agent/proxy-mode.ts';
import { confinementFeatures, recordedRuntimes } from '../agent/isolation-record.ts';
import { runtimeChoices } from '../runtime/runtime-name.ts';
import { admissionSchema } from './admission-schema.ts';
import { definitionSchema, plannedNodesSchema } from './definition-schemas.ts';

/**
 * JSON schemas of the configuration files, so that a corrupt file is rejected before a process acts on it.
 */

const text = { type: 'string', minLength: 1 } as const;
const failover = { type: 'string', enum: ['default', 'fast'] } as const;
const mode = { type: 'string', enum: deploymentModes } as const;

const address: JSONSchemaType<Address> = {
  type: 'object',
  properties: { host: text, port: { type: 'integer', minimum: 1, maximum: 65_535 } },
  required: ['host', 'port'],
};

const addresses = { type: 'array', items: address, minItems: 1 } as const;

const member: JSONSchemaType<ServerMember> = {
  type: 'object',
  properties: { name: text, peerAddress: address, user: text },
  required: ['name', 'peerAddress', 'user'],
};

const toggle = { type: 'boolean', nullable: true } as const;

const network: JSONSchemaType<ClusterNetwork> = {
  type: 'object',
  properties: {
    clusterDomain: { ...text, nullable: true },
    clusterDns: { ...text, nullable: true },
    flannelBackend: { type: 'string', enum: flannelBackends, nullable: true },
    disableKubeProxy: toggle,
    disableNetworkPolicy: toggle,
    disableCoredns: toggle,
  },
  required: [],
};

const originalCluster: JSONSchemaType<OriginalCluster> = {
  type: 'object',
  properties: {
    id: { ...text, nullable: true },
    servers: {
      type: 'array',
      items: {
        type: 'object',
        properties: { name: text, peerAddress: address },
        required: ['name', 'peerAddress'],
      },
    },
  },
  required: ['servers'],
};

const idRanges = {
  type: 'array',
  minItems: 1,
  items: {
    type: 'object',
    properties: { inside: { type: 'integer' }, outside: { type: 'integer' }, count: { type: 'integer' } },
    required: ['inside', 'outside', 'count'],
  },
} as const;

const namespaces: JSONSchemaType<NamespaceSettings> = {
  type: 'object',
  properties: {
    ids: { type: 'object', properties: { uids: idRanges, gids: idRanges }, required: ['uids', 'gids'] },
    publish: { type: 'array', items: text },
  },
  required: ['ids', 'publish'],
};

export const savedPlanSchema: JSONSchemaType<SavedPlan> = {
  type: 'object',
  properties: {
    version: { type: 'integer' },
    token: text,
    servers: { type: 'integer', enum: [1, 3, 5] },
    agents: { type: 'integer', minimum: 1, maximum: 16 },
    // Ajv's types cannot express these three.
    nodes: plannedNodesSchema as never,
    removedNodes: plannedNodesSchema as never,
    definition: definitionSchema as never,
    basePort: { type: 'integer', minimum: 1024, maximum: 65_000 },
    loopbackBlock: { type: 'integer', minimum: 1, maximum: 223, nullable: true },
    namespaces: { ...namespaces, nullable: true },
    appliesManifestSubdirectories: toggle,
    policy: { ...text, nullable: true },
  },
  required: ['version', 'token', 'servers', 'agents', 'basePort'],
  oneOf: [{ required: ['loopbackBlock'] }, { required: ['namespaces'] }],
};

export const serverConfigSchema: JSONSchemaType<Omit<ServerConfig, 'peerHints'>> = {
  type: 'object',
  properties: {
    name: text,
    mode,
    clusterToken: text,
    members: { type: 'array', items: member, minItems: 1 },
    apiListen: address,
    apiServers: addresses,
    serviceCidr: text,
    clusterCidr: { ...text, nullable: true },
    bindHost: { ...text, nullable: true },
    hasJoined: toggle,
    appliesManifestSubdirectories: toggle,
    network: { ...network, nullable: true },
    admission: { ...admissionSchema, nullable: true },
    copyOf: { ...originalCluster, nullable: true },
    failover,
    pkiDirectory: text,
    volumesDirectory: { ...text, nullable: true },
    policy: { ...text, nullable: true },
  },
  required: [
    'name',
    'mode',
    'clusterToken',
    'members',
    'apiListen',
    'apiServers',
    'serviceCidr',
    'failover',
    'pkiDirectory',
  ],
};

const threshold = {
  type: 'string',
  pattern: '^[0-9]+([.][0-9]+)?(%|[kMGT]|[KMGT]i)?$',
  nullable: true,
} as const;

const thresholds: JSONSchemaType<EvictionThresholds> = {
  type: 'object',
  properties: {
    'memory.available': threshold,
    'nodefs.available': threshold,
    'nodefs.inodesFree': threshold,
    'pid.available': threshold,
  },
  required: [],
  additionalProperties: false,
};

const duration = { type: 'integer', minimum: 0, nullable: true } as const;

const eviction: JSONSchemaType<Partial<EvictionPolicy>> = {
  type: 'object',
  properties: {
    hard: { ...thresholds, nullable: true },
    soft: { ...thresholds, nullable: true },
    softGracePeriodSeconds: duration,
    softGraceMillis: {
      type: 'object',
      properties: {
        'memory.available': duration,
        'nodefs.available': duration,
        'nodefs.inodesFree': duration,
        'pid.available': duration,
      },
      required: [],
      nullable: true,
    },
    maxPodGracePeriodSeconds: duration,
  },
  required: [],
  additionalProperties: false,
};

const amount = { type: 'string', pattern: '^[0-9]+([.][0-9]+)?([mkMGT]|[KMGT]i)?$', nullable: true } as const;

const reserved: JSONSchemaType<Reserved> = {
  type: 'object',
  properties: { cpu: amount, memory: amount, 'ephemeral-storage': amount },
  required: [],
  additionalProperties: false,
};

export const agentConfigSchema: JSONSchemaType<AgentConfig> = {
  type: 'object',
  properties: {
    nodeName: text,
    mode,
    registration: { type: 'string', enum: registrationModes },
    podNetwork: { type: 'string', enum: podNetworkModes },
    apiServers: addresses,
    absentServers: { ...addresses, nullable: true },
    fallbackServer: { ...address, nullable: true },
    kubeletListen: address,
    podCidr: text,
    serviceCidr: text,
    clusterCidr: { ...text, nullable: true },
    network: { ...network, nullable: true },
    serviceBlock: text,
    failover,
    pkiDirectory: text,
    runtime: { type: 'string', enum: runtimeChoices, nullable: true },
    isolation: {
      type: 'object',
      properties: {
        runtime: { type: 'string', enum: recordedRuntimes },
        lacks: { type: 'array', items: { type: 'string', enum: confinementFeatures } },
        proxy: { type: 'string', enum: proxyModes },
      },
      required: ['runtime', 'lacks', 'proxy'],
      nullable: true,
    },
    capacity: { type: 'object', additionalProperties: text, required: [], nullable: true },
    eviction: { ...eviction, nullable: true },
    reserved: { ...reserved, nullable: true },
  },
  required: [
    'nodeName',
    'mode',
    'registration',
    'podNetwork',
    'apiServers',
    'kubeletListen',
    'podCidr',
    'serviceCidr',
    'serviceBlock',
    'failover',
    'pkiDirectory',
  ],
};
