import { addonNames } from '../../../host/server/addons.ts';
import { UserError } from '../../../base/user-error.ts';
import { group, list } from '../setting.ts';
import { choice } from '../value-types.ts';

export const addons = group(
  'Add-ons',
  {
    enable: list(
      choice('name', addonNames),
      'apply the manifest of an add-on: traefik is an Ingress controller on ports 80 and 443',
    ),
    // These are k3s's names. `traefik` is off by default here, and drydock has no `runtimes` or `ccm` to turn off.
    disable: list(
      choice('name', [
        'servicelb',
        'coredns',
        'local-storage',
        'metrics-server',
        'runtimes',
        'ccm',
        ...addonNames,
      ]),
      "turn off a component: servicelb gives Services of type LoadBalancer the nodes' addresses, local-storage is the StorageClass local-path, and metrics-server is the metrics.k8s.io API (set these on every server); coredns is the nodes' DNS server (the first server sets it)",
    ),
  },
  ({ enable, disable }) => {
    const both = enable.find((name) => disable.includes(name));
    if (both !== undefined)
      throw new UserError(`--enable ${both} conflicts with --disable ${both}: remove one of them`);
    return {
      addons: enable,
      disablesServiceLb: disable.includes('servicelb'),
      disablesLocalStorage: disable.includes('local-storage'),
      disablesMetricsApi: disable.includes('metrics-server'),
      ...(disable.includes('coredns') && { disableCoredns: true }),
    };
  },
);
