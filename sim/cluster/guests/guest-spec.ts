/** The `controllers` key of a scenario. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import { parseQuantity, quantityValue } from '../../../src/api/formats/quantity.ts';
import { must } from '../../../src/base/assert.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { matchesImage } from '../containers/behaviour.ts';
import {
  durationMillis,
  durationSchema,
  labelsSchema,
  objectSchema,
  type ValueOf,
  type Report,
} from '../input/schema.ts';
import { namespaceOf } from '../../manifests/manifest.ts';
import { podTemplateOf } from '../../manifests/pod-templates.ts';
import { builtInComponents } from '../perturbations/selection.ts';
import type { ScenarioScope } from '../input/scenario-scope.ts';
import type { GuestSpec } from './guest.ts';
import { expandComponents, validateComponents } from './replaced-components.ts';
import { marked } from '../../manifests/field-marks.ts';

/** A schema-valid item of `controllers`. */
export type RawGuest = ValueOf<typeof guestsSchema.items>;

/** Finds or builds the program at a path, and returns its `GuestSpec.load`. @throws UserError */
export type PrepareGuest = (program: string) => GuestSpec['load'];

const memoryLimitDefault = '512Mi';
const spinLimitDefault = '15s';

/** The names of roles and of other hosts. */
export const reservedName =
  /^(all|(scheduler-|controller-)?leader|followers|servers|agents|operator|administrator|compactor|personnel|archivist|(server|agent|client|watcher|observer|locker|user|holder|api-writer|api-reader)-\d+)$/;

export const guestsSchema = {
  type: 'array',
  items: objectSchema(
    {
      name: {
        type: 'string',
        pattern: '^[a-z][a-z0-9-]{0,62}$',
        description: 'at most 63 lower-case letters, digits and dashes, starting with a letter',
      },
      program: {
        type: 'string',
        minLength: 1,
        description: 'the path of a Go package, a .wasm file, or a JavaScript or TypeScript file',
      },
      args: marked('arguments', { type: 'array', items: labelsSchema['additionalProperties'] }),
      env: marked('settings', labelsSchema),
      image: { type: 'string', minLength: 1 },
      replaces: { type: 'array', minItems: 1, items: { type: 'string' } },
      serviceAccount: {
        type: 'string',
        pattern: '^([a-z0-9-]+/)?[a-z0-9.-]+$',
        description: 'NAMESPACE/NAME, or a name in the namespace default',
      },
      memoryLimit: { type: 'string', description: 'a quantity such as 256Mi or 1Gi' },
      spinLimit: durationSchema,
    },
    ['name', 'program'],
  ),
} as const;

/** Reports what the schema cannot. `scope` must include the objects of all steps. */
export function validateGuests(guests: readonly RawGuest[], scope: ScenarioScope, report: Report): void {
  if (guests.length > 0 && scope.isStoreOnly) {
    report(['controllers'], ' requires API servers; set `servers: 1` and `agents: 2` in cluster');
    return;
  }
  for (const [i, guest] of guests.entries()) {
    const { name, image, serviceAccount, memoryLimit, spinLimit } = guest;
    const check = (key: keyof RawGuest, problem: string | false | undefined): void => {
      if (typeof problem === 'string') report(['controllers', i, key], ` ${problem}`);
    };
    const earlier = guests.slice(0, i);
    const isTaken =
      reservedName.test(name) || builtInComponents.includes(name) || earlier.some((one) => one.name === name);
    check(
      'name',
      isTaken && `is ${name}, which already names a host, role or component; choose another name`,
    );
    check(
      'memoryLimit',
      !(bytesOf(memoryLimit) >= 2 ** 20) && `is ${memoryLimit}; expected a quantity such as 256Mi or 1Gi`,
    );
    check(
      'spinLimit',
      durationMillis(spinLimit ?? spinLimitDefault) < 1 && `is ${spinLimit}; expected a duration such as 30s`,
    );
    if (guest.replaces !== undefined) {
      check('replaces', validateReplacement(guest, earlier));
      continue;
    }
    if (image === undefined) {
      check('serviceAccount', validateAccount(guest, scope));
      continue;
    }
    check(
      'serviceAccount',
      serviceAccount !== undefined && 'cannot be combined with `image`, because a pod has its own; remove it',
    );
    check(
      'image',
      earlier.some((one) => one.image === image)
        ? `is ${image}, which an earlier controller has too; remove one`
        : validateImage(image, scope),
    );
  }
}

/** Prepares the programs of valid controllers, and reports those that fail. */
export function readGuests(
  guests: readonly RawGuest[],
  prepare: PrepareGuest | undefined,
  report: Report,
): readonly GuestSpec[] {
  return guests.flatMap((guest, i) => {
    try {
      return {
        name: guest.name,
        load: must(prepare, 'a scenario with controllers needs a loader')(guest.program),
        args: guest.args ?? [],
        env: guest.env ?? {},
        image: guest.image,
        replaces: expandComponents(guest.replaces ?? []),
        serviceAccount: accountOf(guest),
        memoryLimitBytes: bytesOf(guest.memoryLimit),
        spinLimitMillis: durationMillis(guest.spinLimit ?? spinLimitDefault),
      };
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      report(['controllers', i, 'program'], `: ${error.message}`);
      return [];
    }
  });
}

/** Returns NaN for an invalid quantity. */
function bytesOf(text = memoryLimitDefault): number {
  const quantity = parseQuantity(text);
  return quantity.ok ? quantityValue(quantity.value) : Number.NaN;
}

function accountOf({ serviceAccount = 'default' }: RawGuest): GuestSpec['serviceAccount'] {
  const [name = '', namespace = 'default'] = serviceAccount.split('/').toReversed();
  return { namespace, name };
}

function validateReplacement(
  { replaces = [], image, serviceAccount }: RawGuest,
  earlier: readonly RawGuest[],
): string | undefined {
  if ((image ?? serviceAccount) !== undefined)
    return 'cannot be combined with `image` or `serviceAccount`, because the program runs on the servers with the accounts of the replaced components; remove one';
  const taken = expandComponents(earlier.flatMap((one) => one.replaces ?? []));
  const repeated = expandComponents(replaces).find((name) => taken.includes(name));
  return (
    validateComponents(replaces) ??
    (repeated && `has ${repeated}, which an earlier controller replaces too; remove one`)
  );
}

function validateAccount(guest: RawGuest, { catalog, objects }: ScenarioScope): string | undefined {
  if (objects === undefined) return undefined;
  const { namespace, name } = accountOf(guest);
  const known = catalog.versions.flatMap((manifest) => {
    const { kind, metadata } = manifest.object;
    if (kind === 'Namespace') return `${metadata.name}/default`;
    return kind === 'ServiceAccount' ? `${namespaceOf(manifest)}/${metadata.name}` : [];
  });
  const wanted = `${namespace}/${name}`;
  if (['default/default', 'kube-system/default', ...known].includes(wanted)) return undefined;
  return `is ${guest.serviceAccount}, but \`objects\` has no ServiceAccount ${wanted}; add it, with its roles${suggestion(wanted, known)}`;
}

function validateImage(pattern: string, { catalog, objects, agents }: ScenarioScope): string | undefined {
  if (agents === 0) return 'runs the controller in pods, but the cluster has no agents; set `agents: 2`';
  if (objects === undefined) return undefined;
  const images = catalog.versions
    .flatMap((manifest) => listOf(mapOf(podTemplateOf(manifest)?.['spec'])['containers']))
    .map((container) => textOf(mapOf(container)['image']));
  if (images.some((image) => matchesImage(pattern, image))) return undefined;
  const remedy =
    images.length === 0 ? "add the controller's Deployment" : `use one of ${[...new Set(images)].join(', ')}`;
  return `is ${pattern}, but no container in \`objects\` has that image; ${remedy}`;
}
