import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import type { FlagName } from './flag-table.ts';
import { durationMillis, listValue } from '../flag-set.ts';
import { integerOption, timeOption } from '../../../host/options.ts';
import type { ApiServerFlags } from './flag-table.ts';

const secondsMax = 2 ** 31 - 1;

/** Reads the flags that override the server's default timeouts, host names and ports. @throws UserError */
export function readTuning(
  flags: ApiServerFlags,
): Pick<
  ApiServerOptions,
  | 'compactionIntervalMillis'
  | 'eventTtlSeconds'
  | 'externalHost'
  | 'headers'
  | 'kubelets'
  | 'requestTimeoutMillis'
  | 'serviceEndpoints'
  | 'serviceNodePort'
  | 'watchSecondsMin'
> {
  const text = (flag: FlagName): string => String(flags[flag]);
  const count = (flag: FlagName, min = 0, max = secondsMax): number =>
    integerOption(`--${flag}`, text(flag), min, max);
  const transportSecurity = listValue(flags['strict-transport-security-directives']);
  const nodePort = count('kubernetes-service-node-port', 0, 65_535);
  return {
    compactionIntervalMillis: durationMillis('etcd-compaction-interval', text('etcd-compaction-interval')),
    eventTtlSeconds: Math.ceil(durationMillis('event-ttl', text('event-ttl')) / 1000),
    externalHost: flags['external-hostname']?.toString(),
    headers: {
      ...(transportSecurity.length > 0 && { 'strict-transport-security': transportSecurity.join('; ') }),
    },
    kubelets: {
      addressTypes: listValue(flags['kubelet-preferred-address-types']),
      ...(flags['kubelet-timeout'] !== undefined && {
        timeoutMillis: durationMillis('kubelet-timeout', text('kubelet-timeout')),
      }),
    },
    requestTimeoutMillis: durationMillis('request-timeout', text('request-timeout')),
    serviceEndpoints: serviceEndpointsOf(text('endpoint-reconciler-type'), () => count('apiserver-count', 1)),
    serviceNodePort: nodePort === 0 ? undefined : nodePort,
    watchSecondsMin: timeOption(
      '--min-request-timeout',
      text('min-request-timeout'),
      'seconds',
      1,
      secondsMax,
    ),
  };
}

function serviceEndpointsOf(
  type: string,
  servers: () => number,
): NonNullable<ApiServerOptions['serviceEndpoints']> {
  if (type === 'master-count') return servers();
  return type === 'none' ? 'none' : 'leased';
}
