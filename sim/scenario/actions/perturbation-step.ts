/** The fields that all perturbation steps share: the component, its hosts and the resource. */

import { suggestion } from '../../../src/base/nearest.ts';
import * as resources from '../../../src/client/resources.ts';
import { objectSchema, type Schema } from '../../cluster/input/schema.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import {
  clientComponents,
  type Selection,
  controllerAccounts,
  builtInComponents,
} from '../../cluster/perturbations/selection.ts';
import type { ScenarioScope } from '../../cluster/input/scenario-scope.ts';
import {
  hostsOf,
  rolesOf,
  rolesSchema,
  type SimulatedAction,
  type SimulationContext,
  type Roles,
} from './action.ts';
import { millisBounds, stepRandom, validateRange } from '../../cluster/input/ranges.ts';
import { isAgent } from '../../cluster/roles.ts';
import { pendingEffect } from '../effects.ts';
import { internalFault } from './footprint.ts';
import { insideHosts } from './fault.ts';

export interface PerturbationStep {
  readonly component: string;
  readonly host?: Roles;
  readonly resource?: string;
}

const builtInResources = Object.values(resources).map(({ resource }) => resource);
const subresources = ['status', 'binding', 'eviction', 'scale', 'finalize', 'approval', 'token'];

interface Definition<V> {
  readonly name: string;
  readonly example: string;
  /** Whether the step affects informers, which controllers share, instead of writes. */
  readonly affectsInformers: boolean;
  readonly properties: Schema;
  readonly required: readonly string[];
  check?(value: V): string | undefined;
  start(value: V, selection: Selection, context: SimulationContext, random: RandomStream): void;
}

export function perturbationAction<V extends PerturbationStep>(
  definition: Definition<V>,
): SimulatedAction<V> {
  const { name, example, affectsInformers, properties, required } = definition;
  const shared = { component: { type: 'string' }, host: rolesSchema, resource: { type: 'string' } };
  return {
    name,
    ...internalFault,
    schema: {
      ...objectSchema({ ...shared, ...properties }, ['component', ...required]),
      description: example,
    },
    // `check` reports an unknown component, so it must not also be reported as an unknown role.
    roles: (value) => rolesOf(value.host ?? (runsOnAgents(value.component) ? 'agents' : 'servers')),
    check: (value, scope) =>
      validateComponent(value, affectsInformers, scope) ??
      validateResource(value, affectsInformers, scope) ??
      definition.check?.(value),
    perform(value, context) {
      const { component, host, resource } = value;
      // A controller's pods may move to any node.
      const isInPods =
        host === undefined &&
        !builtInComponents.includes(component) &&
        context.guests.get(component)?.spec.image !== undefined;
      const hosts = isInPods ? context.world.hosts.filter(isAgent) : hostsOf(targetOf(value), context);
      const account = controllerAccounts.get(component);
      const { effect, occur } = pendingEffect(
        `no ${affectsInformers ? 'list or watch event' : 'write'} of ${component} matched it`,
      );
      const selection = {
        onHit: occur,
        hosts: new Set(hosts),
        component: account === undefined ? component : 'controller-manager',
        account,
        resource,
      };
      definition.start(value, selection, context, stepRandom(name, value, context));
      return { hosts, effect, faults: [insideHosts(context.world, hosts)] };
    },
  };
}

/** Returns an error if one of the durations is a reversed range or zero. */
export function validateDurations(
  durations: Readonly<Record<string, string | undefined>>,
): string | undefined {
  for (const [key, text] of Object.entries(durations)) {
    if (text === undefined) continue;
    const problem = validateRange(text, millisBounds);
    if (problem !== undefined) return `has a \`${key}\` that ${problem}`;
    if (millisBounds(text)[1] === 0)
      return `has a zero duration (${key}: ${text}); use a positive duration such as 250ms, 10s or 1.5m`;
  }
  return undefined;
}

function runsOnAgents(component: string): boolean {
  return component === 'kubelet' || component === 'proxy';
}

function targetOf({ component, host }: PerturbationStep): Roles {
  if (host !== undefined) return host;
  // The name of one of the scenario's controllers is also a role.
  if (!builtInComponents.includes(component)) return component;
  return runsOnAgents(component) ? 'agents' : 'servers';
}

function validateComponent(
  value: PerturbationStep,
  affectsInformers: boolean,
  { agents, guests }: ScenarioScope,
): string | undefined {
  const { component } = value;
  if (guests.includes(component)) return undefined;
  if (agents === 0 && guests.length === 0)
    return 'requires servers and agents; set `servers: 1` and `agents: 2` in cluster';
  const names = [...guests, ...clientComponents, ...(affectsInformers ? [] : controllerAccounts.keys())];
  if (affectsInformers && controllerAccounts.has(component))
    return `names the controller ${component}, but all controllers share their informers; use \`component: controller-manager\` and a \`resource\``;
  if (!names.includes(component))
    return `has the unknown component ${component}; use ${names.join(', ')}${suggestion(component, names)}`;
  if (component === 'proxy' && !affectsInformers)
    return 'names the proxy, which does not write; use another component';
  const [own, foreign] = runsOnAgents(component)
    ? ['agents', /^(servers?(-\d+)?|follower.*|(scheduler-|controller-)?leader)$/]
    : ['servers', /^agents?(-\d+)?$/];
  const isForeign = (role: unknown): boolean =>
    typeof role === 'string' ? foreign.test(role) : own === 'servers';
  return rolesOf(targetOf(value)).some(isForeign)
    ? `has a host that does not run ${component}, which runs on ${own}; change \`host\`, or remove it to select all ${own}`
    : undefined;
}

function validateResource(
  { component, resource }: PerturbationStep,
  affectsInformers: boolean,
  { objects, catalog, guests }: ScenarioScope,
): string | undefined {
  if (resource === undefined || objects === undefined) return undefined;
  const [plural = '', ...rest] = resource.split('/');
  const custom = objects
    .filter(({ kind }) => kind === 'CustomResourceDefinition')
    .map(({ metadata }) => metadata.name?.split('.')[0] ?? '');
  const known = [...builtInResources, ...custom];
  const isOfGuest = guests.includes(component) && catalog.kinds.named(plural)?.resource === plural;
  if (!known.includes(plural) && !isOfGuest)
    return `has the unknown resource ${plural}; use a plural name such as pods${suggestion(plural, known)}`;
  if (rest.length === 0) return undefined;
  if (affectsInformers) return `names a subresource, which cannot be watched; use ${plural}`;
  return subresources.includes(rest.join('/'))
    ? undefined
    : `has the unknown subresource ${rest.join('/')}; use ${subresources.join(', ')}`;
}
