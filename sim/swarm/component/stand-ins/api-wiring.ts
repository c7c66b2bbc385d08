import { CachedObjects } from '../../../../src/apiserver/admission/cached-objects.ts';
import { Aggregator } from '../../../../src/apiserver/aggregation/aggregator.ts';
import { createAuthenticators } from '../../../../src/apiserver/authentication/authenticators.ts';
import { Authorization } from '../../../../src/apiserver/authorization/authorization.ts';
import { DefinitionController } from '../../../../src/apiserver/custom-resources/definition-controller.ts';
import { FlowControl } from '../../../../src/apiserver/flow-control/flow-control.ts';
import { ResponseBudget } from '../../../../src/apiserver/flow-control/response-budget.ts';
import { HandlerChain } from '../../../../src/apiserver/handler-chain.ts';
import { KubeletClient } from '../../../../src/apiserver/kubelets/kubelet-client.ts';
import { Registries } from '../../../../src/apiserver/registry/registries.ts';
import { servedResources } from '../../../../src/apiserver/registry/served-resources.ts';
import { Router, type RouterOptions } from '../../../../src/apiserver/router.ts';
import { ServerMetrics } from '../../../../src/apiserver/server-metrics.ts';
import { Compactor } from '../../../../src/apiserver/storage/compactor.ts';
import type { QuotaOptions } from '../../../../src/apiserver/storage/object-quota.ts';
import { HistoryBudget } from '../../../../src/apiserver/watch/event-history.ts';
import { runContained } from '../../../../src/platform/containment.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import { differences } from '../../../cluster/differences.ts';

export interface ApiParts {
  readonly chain: HandlerChain;
  readonly registries: Registries;
  readonly responses: ResponseBudget;
}

/** The ranges are small, so that concurrent allocations collide. */
const settings = {
  serviceCidrs: ['10.0.0.0/29'],
  nodePorts: { from: 30_000, to: 30_004 },
  eventTtlSeconds: 3600,
  advertise: { host: 'api', port: 6443 },
  serviceAccounts: { keys: differences.tokenKeys.value, issuers: ['api'] },
};
const served =
  /^(namespaces|configmaps|secrets|services|resourcequotas|customresourcedefinitions|apiservices)$/;
const allResources = servedResources(settings);

/** Starts the parts of an ApiServer for a few resources. Its bootstrap alone would cost more than a whole seed. */
export function startApiParts(
  platform: Platform,
  given: Pick<RouterOptions, 'etcd' | 'extraHandler'>,
  {
    memoryBytes,
    extraResources,
    quota,
  }: {
    readonly memoryBytes: number;
    readonly extraResources: readonly string[];
    readonly quota: QuotaOptions | undefined;
  },
  signal: AbortSignal,
): ApiParts {
  const options = { ...settings, ...given };
  const resources = allResources.filter(
    ({ resource }) => served.test(resource) || extraResources.includes(resource),
  );
  const version = 'v1.36.0';
  const authorization = new Authorization();
  authorization.authorize = async () => ({ decision: 'allow', reason: '' });
  const historyBudget = new HistoryBudget(memoryBytes / 4);
  const registries = new Registries(platform, { ...options, resources, authorization, historyBudget, quota });
  const parts = {
    version,
    registries,
    authorization,
    metrics: new ServerMetrics(platform, {
      version,
      isServed: () => true,
      counts: () => [],
      unreadBytes: () => 0,
      apiServices: () => [],
    }),
    kubelets: new KubeletClient(platform, { tls: 'none' }),
    authenticators: createAuthenticators(platform, new CachedObjects(registries), 'mutual', options),
    aggregator: new Aggregator(platform, registries),
    definitions: new DefinitionController(platform, registries, async () => {}),
    health: { paths: [] } as never,
  };
  const filters = {
    metrics: parts.metrics.requests,
    authentication: parts.authenticators.authentication,
    audit: undefined,
    flowControl: new FlowControl(platform.clock, {
      metrics: undefined,
      seats: 120,
      queueTimeoutMillis: 15_000,
    }),
    responses: new ResponseBudget(platform, memoryBytes),
    authorization,
    router: new Router(platform, parts, options),
  };
  registries.run();
  for (const task of [parts.aggregator, parts.definitions, new Compactor(platform, given.etcd)])
    void runContained(platform, 'background', (each) => task.run(each), signal);
  return { chain: new HandlerChain(platform, filters, {}), registries, responses: filters.responses };
}
