/** Reports what ran for each image, and what became of the scenario's stand-ins and behaviours. */

import { allContainerStatuses } from '../../../src/api/pods/all-containers.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { pods } from '../../../src/client/resources.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import { appliedEntries, type Behaviour } from '../../cluster/containers/behaviour.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { isStandIn } from '../../scenario/images.ts';
import type { CreateParts, LiveAccess, LivePart, PartResult } from '../live-access.ts';
import { withOwnImages } from '../stand-in/admission-policy.ts';
import type { RunImage } from './run-image.ts';

/** These keys of a behaviour inject a fault. The others describe what an image does anyway. */
const faultKeys = ['fail', 'exit'] as const;

export const imageParts: CreateParts = (access) => [new ImageReport(access)];

class ImageReport implements LivePart, Checker {
  readonly name = 'images';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  readonly #access: LiveAccess;
  readonly #images: Map<string, RunImage>;
  /** Whether each behaviour has applied to a stand-in, and whether to an image. */
  readonly #applied = { standIn: new Set<Behaviour>(), image: new Set<Behaviour>() };

  constructor(access: LiveAccess) {
    this.#access = access;
    this.#images = new Map(access.images.map((one) => [one.image, one]));
    access.bus.add([this]);
  }

  observe(observation: Observation): undefined {
    if (observation.type === 'object-changed' && isKind(observation.object, pods))
      this.#observePod(observation.object);
  }

  #observePod(admitted: Pod): void {
    const { images: sources, cluster } = this.#access.scenario;
    const pod = withOwnImages(admitted);
    for (const container of [...(pod.spec.initContainers ?? []), ...pod.spec.containers]) {
      const { name, image = 'host' } = container;
      const isReplaced = isStandIn(sources, image);
      for (const behaviour of appliedEntries(cluster.behaviours, pod, container))
        this.#applied[isReplaced ? 'standIn' : 'image'].add(behaviour);
      if (image === 'host' || this.#images.has(image)) continue;
      // No manifest names this image, so a node has pulled it, or found it in an archive.
      const id = allContainerStatuses(pod.status).find((one) => one.name === name)?.imageID;
      if (isReplaced) this.#images.set(image, { image, source: 'stand-in' });
      else if (id) this.#images.set(image, { image, source: 'node', digest: id.replace(/^.*@/, '') });
    }
  }

  close(): PartResult {
    const { scenario, notice } = this.#access;
    const { file, lineAt, images: sources } = scenario;
    const images = [...this.#images.values()];
    for (const standIn of sources.standIns)
      if (!images.some(({ image }) => isStandIn({ ...sources, standIns: [standIn] }, image)))
        notice(
          `${file}:${lineAt(['images', standIn.index])}: no image matches the stand-in ${standIn.pattern}`,
        );
    this.#reportBehaviours();
    return { report: { images } };
  }

  #reportBehaviours(): void {
    const { scenario, notice, bus } = this.#access;
    const { file, lineAt, modes, cluster } = scenario;
    const { standIn, image } = this.#applied;
    const unused = cluster.behaviours.filter((one) => !standIn.has(one) || image.has(one));
    const place = `${file}:${lineAt([], 'behaviours')}`;
    const injected = unused.flatMap((one) => faultKeys.filter((key) => (one[key] ?? 'never') !== 'never'));
    const remedy = 'only a stand-in follows a behaviour';
    if (injected.length > 0)
      bus.state.gaps.add({
        location: place,
        subject: `\`${injected[0]}\` of a behaviour did not affect a real image`,
        remedy,
      });
    else if (unused.some((one) => !standIn.has(one)) && !modes.includes('sim'))
      bus.state.gaps.add({
        location: place,
        subject: 'a behaviour had no effect',
        remedy: `${remedy}, so remove it, or add a \`stand-in\` to \`images\``,
      });
    else if (unused.length > 0)
      notice(`${place}: the containers that ran their own images did not follow these behaviours; ${remedy}`);
  }
}
