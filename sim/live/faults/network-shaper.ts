/** Brings the network namespaces of hosts and pods to the stages that they should have. */

import type { Pod } from '../../../src/api/types/pod.ts';
import { quote } from '../../../src/base/shell.ts';
import { bridge } from '../../../src/host/firewall/traffic.ts';
import { DelayRelay } from './delay-relay.ts';
import { isSameBoot, runOn, type FaultHost } from './fault-host.ts';
import { FaultSupport } from './fault-support.ts';
import type { PlacedStage } from './network-stages.ts';
import { lineKindOf, shapingScript, type Disciplines, type Line, type Stage } from './shaping-script.ts';

/** A network namespace that has had stages. */
interface Site {
  readonly host: FaultHost;
  readonly initPid: number;
  readonly pod: Pod | undefined;
  /** By their kind and the key of their stage. So a site has at most two for each host and each slot. */
  readonly lines: Map<string, Line>;
  appliedScript?: string;
}

export class NetworkShaper {
  readonly #hosts: ReadonlyMap<string, FaultHost>;
  readonly #onRelayExit: () => void;
  readonly #sites = new Map<string, Site>();
  #relay: Promise<DelayRelay> | undefined;
  #disciplines: Promise<Disciplines> | undefined;
  #lineCount = 0;

  constructor(hosts: ReadonlyMap<string, FaultHost>, onRelayExit: () => void) {
    this.#hosts = hosts;
    this.#onRelayExit = onRelayExit;
  }

  /** Calls must not overlap. */
  async apply(stages: readonly PlacedStage[]): Promise<void> {
    for (const [key, { host, initPid }] of this.#sites)
      if (!isSameBoot(host, initPid)) this.#sites.delete(key);
    const wanted = Map.groupBy(
      stages,
      ({ host, pod }) => `${host} ${pod?.metadata.uid} ${pod?.status?.podIP}`,
    );
    for (const [key, [stage]] of wanted) {
      const host = this.#hosts.get(stage!.host);
      if (host?.isUp === true && !this.#sites.has(key))
        this.#sites.set(key, { host, initPid: host.initPid, pod: stage!.pod, lines: new Map() });
    }
    // A pod that has got another address has two sites in one namespace, so the wanted one comes last.
    for (const isWanted of [false, true])
      await Promise.all(
        [...this.#sites]
          .filter(([key]) => wanted.has(key) === isWanted)
          .map(([key, site]) => this.#applyTo(site, wanted.get(key) ?? [])),
      );
  }

  async close(): Promise<void> {
    await this.#relay?.then(
      (relay) => relay.close(),
      // `apply` has reported the failure.
      () => {},
    );
  }

  async #applyTo(site: Site, stages: readonly Stage[]): Promise<void> {
    const { host, pod, lines } = site;
    if (!host.isUp) return;
    const { networkPrefix } = host;
    const disciplines = await (this.#disciplines ??= FaultSupport.behind(networkPrefix).findDisciplines());
    const lined = stages.map((stage) => [stage, this.#lineOf(site, stage, disciplines)] as const);
    const needsRelay = lines.values().some(({ kind }) => kind === 'relay');
    const relay = needsRelay
      ? await (this.#relay ??= DelayRelay.open(networkPrefix, this.#onRelayExit))
      : undefined;
    for (const [{ shape }, line] of lined) if (line?.kind === 'relay') relay?.configure(line.id, shape);
    const script = shapingScript(lined, [...lines.values()]);
    if (script === site.appliedScript) return;
    const output = await runOn(host, 'change the network faults', guarded(script, pod, stages, lines), {
      descriptor: relay?.descriptor,
    });
    // A pod that is gone needs no second attempt to remove its stages.
    if (output === '' || (pod !== undefined && stages.length === 0)) site.appliedScript = script;
  }

  #lineOf({ lines }: Site, { key, device, shape }: Stage, disciplines: Disciplines): Line | undefined {
    const kind = lineKindOf(shape, disciplines);
    if (kind === undefined) return undefined;
    return lines.getOrInsertComputed(`${kind} ${key}`, () => ({ kind, device, id: ++this.#lineCount }));
  }
}

/** Makes a script print `missing` instead of failing if its pod is gone, or if a node that boots has no bridge yet. */
function guarded(
  script: string,
  pod: Pod | undefined,
  stages: readonly Stage[],
  lines: Site['lines'],
): string {
  if (pod !== undefined) {
    const path = quote(`/run/netns/${bridge}-${pod.metadata.uid}`);
    const isThere = `nsenter --net=${path} grep -q eth0: /proc/self/net/dev`;
    return `nsenter --net=${path} sh -ec ${quote(script)} || { ! ${isThere} && echo missing; }`;
  }
  const usesBridge = [...stages, ...lines.values()].some(({ device }) => device === bridge);
  if (!usesBridge) return script;
  // With br_netfilter, a request through a Service to a pod of the same node is bridged, and so passes no stage.
  const setting = '/proc/sys/net/bridge/bridge-nf-call-iptables';
  return `[ -e /sys/class/net/${bridge} ] || { echo missing; exit; }
[ ! -e ${setting} ] || echo 0 >${setting}
${script}`;
}
