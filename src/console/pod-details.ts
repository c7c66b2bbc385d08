/** The parts of a pod's details: its containers, volumes and Services. */

import { sinceText } from '../api/kinds/cells.ts';
import type { ResourceList } from '../api/types/node.ts';
import type { ContainerState, Pod } from '../api/types/pod.ts';
import type { Service } from '../api/types/service.ts';
import { keyOf } from '../client/informer.ts';
import { element, type Child } from '../page/element.ts';
import { containersOf, exitText, type PodContainer } from './containers.ts';
import { objectLink, propertyTable, type Select } from './panels.ts';
import { summarizeService } from './services.ts';
import { amountOf, meter, usageLabels, usageResources } from './usage.ts';
import { claimKeyOf, volumeSourceText } from './volumes.ts';

/** `usage` has the usage of the running containers, by name. */
export function renderContainers(
  pod: Pod,
  usage: ReadonlyMap<string, ResourceList>,
  nowMillis: number,
): readonly Child[] {
  const cards = containersOf(pod).map((one) => renderContainer(one, usage.get(one.spec.name), nowMillis));
  return [element('h2', {}, 'Containers'), ...cards];
}

function renderContainer(
  { spec, role, status }: PodContainer,
  usage: ResourceList | undefined,
  nowMillis: number,
): HTMLElement {
  const { limits, requests } = status?.resources ?? spec.resources ?? {};
  const meters = usageResources.map((name) => {
    const limit = amountOf(name, limits);
    const total = limit ?? amountOf(name, requests);
    const label = limit === undefined ? 'request' : 'limit';
    return [usageLabels[name], meter(name, amountOf(name, usage), total, label)] as const;
  });
  const isUnready = status?.state?.running !== undefined && !status.ready && role === 'main';
  return element(
    'div',
    { className: 'container', 'data-container': spec.name },
    element('b', {}, spec.name),
    element(
      'span',
      { className: 'note' },
      `${role === 'main' ? '' : `${role} container, `}${spec.image ?? ''}`,
    ),
    propertyTable([
      ['State', renderState(status?.state, nowMillis, isUnready)],
      ['Last exit', renderState(status?.lastState, nowMillis)],
      ['Restarts', (status?.restartCount ?? 0) === 0 ? '' : String(status?.restartCount)],
      ...(status?.state?.running === undefined ? [] : meters),
    ]),
  );
}

function renderState(
  { running, waiting, terminated }: ContainerState = {},
  nowMillis: number,
  isUnready = false,
): Child {
  if (running !== undefined)
    return `running for ${sinceText(running.startedAt, nowMillis)}${isUnready ? ', not ready' : ''}`;
  const { message = '' } = terminated ?? waiting ?? {};
  const details = message === '' ? [] : [element('div', { className: 'note message' }, message)];
  if (waiting !== undefined) return element('div', {}, `waiting: ${waiting.reason ?? ''}`, ...details);
  if (terminated === undefined) return '';
  return element(
    'div',
    {},
    element('span', { className: terminated.exitCode === 0 ? '' : 'warning' }, exitText(terminated)),
    typeof terminated.finishedAt === 'string' ? `, ${sinceText(terminated.finishedAt, nowMillis)} ago` : '',
    ...details,
  );
}

export function renderVolumes(pod: Pod, select: Select): readonly Child[] {
  const mounts = containersOf(pod).flatMap(({ spec }) => spec.volumeMounts ?? []);
  const rows = (pod.spec.volumes ?? []).map((volume) => {
    const key = claimKeyOf(pod, volume);
    const paths = new Set(
      mounts.filter(({ name }) => name === volume.name).map(({ mountPath }) => mountPath),
    );
    const source =
      key === undefined
        ? [volumeSourceText(volume)]
        : [
            'claim ',
            objectLink(
              '',
              key.slice(key.indexOf('/') + 1),
              () => select({ kind: 'claim', key }),
              `claim ${key}`,
            ),
          ];
    return [
      volume.name,
      element('div', {}, ...source, element('div', { className: 'note' }, [...paths].join(', '))),
    ] as const;
  });
  return rows.length === 0 ? [] : [element('h2', {}, 'Volumes'), propertyTable(rows)];
}

/** Renders the Services that select the pod. */
export function renderServices(
  { metadata }: Pod,
  services: readonly Service[],
  select: Select,
): readonly Child[] {
  const rows = services
    .filter((service) => {
      const selector = Object.entries(service.spec.selector ?? {});
      const isMatch =
        selector.length > 0 && selector.every(([key, value]) => metadata.labels?.[key] === value);
      return isMatch && service.metadata.namespace === metadata.namespace;
    })
    .map((service) => {
      const key = keyOf(service);
      const link = objectLink(
        '',
        service.metadata.name,
        () => select({ kind: 'service', key }),
        `service ${key}`,
      );
      return [link, summarizeService(service, undefined).ports] as const;
    });
  return rows.length === 0 ? [] : [element('h2', {}, 'Services'), propertyTable(rows)];
}
