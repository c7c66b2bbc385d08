import { dnsConfigMap } from '../services/dns-settings.ts';

interface Unused {
  readonly cause: string;
  readonly remedy: string;
  /** Matches the image of the program that uses the object, which a user can install. */
  readonly reader: RegExp;
}

/** Describes an object that configures a component which k3s includes and drydock does not. */
export function unusedK3sObject(
  group: string,
  kind: string,
  { namespace, name }: { readonly namespace?: string; readonly name?: string },
): Unused | undefined {
  if (group === 'helm.cattle.io')
    return {
      cause: "drydock does not include k3s's Helm controller",
      remedy: 'install the chart and its values with `helm install`, or with a HelmRelease of Flux',
      reader: /\brancher\/helm-controller\b/,
    };
  if (kind === 'ConfigMap' && namespace === 'kube-system' && name === 'coredns-custom')
    return {
      cause: 'the built-in DNS server is not CoreDNS',
      remedy: `move its names and forwarding to the keys hosts and forward of the ConfigMap ${dnsConfigMap.namespace}/${dnsConfigMap.name}`,
      reader: /\bcoredns\b/,
    };
  return undefined;
}
