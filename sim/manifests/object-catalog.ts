import { resolveAmbiguities } from '../../src/api/yaml/ambiguous-scalars.ts';
import type { YamlPath } from '../../src/api/yaml/node.ts';
import { errorIn, validateObject } from '../../src/api/manifests/manifest-check.ts';
import { manifestsIn, type LocatedObject, type ManifestError } from '../../src/api/manifests/manifest.ts';
import { ingresses } from '../../src/api/kinds/ingresses.ts';
import { namespaces } from '../../src/api/kinds/namespaces.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import { adapt, isRequestOnly, webhooksOf } from './adapt.ts';
import { addOnOf } from './add-ons.ts';
import { scheduleOf } from './argo-sync.ts';
import {
  isRepetition,
  noticeOf,
  unsimulatedGap,
  releasesIn,
  unsimulated,
  withoutUnusedDefinitions,
} from './releases.ts';
import {
  deploysPods,
  takesTemplate,
  translate,
  withTranslatedTarget,
  type Translated,
} from './translations.ts';
import { inInstallOrder, type HelmCommand } from './helm.ts';
import { isFluxSource, isReplaced } from './inactive-objects.ts';
import { isDefinition, Kinds } from './kinds.ts';
import {
  annotatedRelease,
  identityOf,
  namespaceOf,
  releaseKeyOf,
  titleOf,
  type Manifest,
  type Unsimulated,
} from './manifest.ts';
import { mayBeAccepted } from './invalid-objects.ts';
import { lifecycleError } from './api-lifecycle.ts';
import { simulatedVersion, withoutNewerApi } from './newer-api.ts';
import { newerRule, type NewerRule } from './newer-rules.ts';
import { normalize } from './normalize.ts';
import { Notices, type ObjectNote } from './notices.ts';
import { withPatches } from './object-patches.ts';
import { ownersFirst, ownersOf, withOwnerUids } from './owners.ts';
import { placeholdersFor } from './placeholders.ts';
import { readFiles, type ManifestFiles, type RenderOptions } from './read-files.ts';
import type { ReaderReport } from './reader-report.ts';
import type { SourceObject } from './rendering.ts';
import { ClusterExport, dumpRemedy, isExported, isExportedNode } from './cluster-export.ts';
import { withoutOutsideFields } from './outside-fields.ts';
import { isChaosObject } from './chaos/experiment.ts';
import { gatewayDefinitionOf, gatewayGroup, isGatewayObject } from './gateway-api.ts';
import { customResourceDefinitions } from '../../src/api/kinds/customresourcedefinitions.ts';
import { readChaosPlan, type LocatedPlan } from './chaos/chaos-plan.ts';
import { GapSet } from './gap.ts';

/** A file or directory of manifests, a chart or a kustomization. */
export interface FileReference extends Omit<RenderOptions, 'follows'> {
  readonly file: string;
  /** Changes to some of its objects (object-patches.ts). */
  readonly patches?: readonly object[];
}

/** What the items that are applied together share. */
interface Batch {
  /** The objects so far, by identity. */
  readonly seen: Map<string, Manifest>;
  /** The objects that a scenario without the input's files would reject. */
  readonly dropped: Set<object>;
  /** The objects of these items, and then those of earlier ones, newest first. */
  readonly located: readonly SourceObject[];
  readonly siblings: readonly NewObject<ApiObject>[];
  readonly exported: ClusterExport | undefined;
  readonly kubeVersion?: string | undefined;
}

/** An item of `objects`, or the value of an `apply` step. */
export type RawObject = FileReference | NewObject<ApiObject>;

/** An item with a function that returns the file and line of its fields in the scenario. */
export interface LocatedItem {
  readonly item: RawObject;
  /** The item's objects, if they have already been read. */
  readonly objects?: readonly SourceObject[];
  readonly locate: (path: YamlPath) => string;
}

export interface ItemError {
  readonly index: number;
  /** Starts with a file and line, which may be those of a manifest. */
  readonly text: string;
}

const builtinNamespaces = ['default', 'kube-system', 'kube-public', 'kube-node-lease'];

/** Kinds without which the API server rejects other objects. They are applied first, whichever item has them. */
const prerequisites = new Set([
  'Namespace',
  'CustomResourceDefinition',
  'PriorityClass',
  'RuntimeClass',
  'ServiceAccount',
]);

/** Reads a scenario's manifests, and tracks the objects that exist as its steps are validated in order. */
export class ObjectCatalog {
  /** The custom resources that are skipped, because the cluster lacks their definitions, and invalid workloads. */
  readonly foreign: NewObject<ApiObject>[] = [];
  readonly unsimulated: Unsimulated[] = [];
  /** What the objects ask for that is not simulated, with its location. Each gap makes a run incomplete. */
  readonly gaps = new GapSet();
  /** The nodes of another cluster, and the valid chaos experiments. Neither are applied. */
  readonly nodes: Manifest[] = [];
  readonly experiments: NewObject<ApiObject>[] = [];
  /** The plans of the experiments that no step runs so far. */
  idlePlans: LocatedPlan[] = [];
  /** The objects of each item, as the user gave them. */
  readonly sources: (readonly NewObject<ApiObject>[])[] = [];
  /** The tags that steps move to the content of another image. */
  readonly pushes: { readonly image: string; readonly from: string }[] = [];
  readonly #hasStandIns: boolean;
  /** Whether the kinds of the Gateway API are defined on demand. */
  readonly #usesRoutes: boolean;
  readonly #files: ManifestFiles;
  readonly #versions: Manifest[] = [];
  #located: readonly SourceObject[] = [];
  readonly #notices = new Notices();
  #kinds = new Kinds();
  readonly #hasControllers: boolean;
  readonly #callsWebhooks: boolean;
  readonly #isVerbatim: boolean;
  readonly #hasDriver: boolean;
  readonly #reportsInvalid: boolean;
  readonly #hookTimeoutMillis: number | undefined;
  readonly #nodeNames: ReadonlySet<string>;
  #isReadable = true;

  /**
   * `hasControllers` is set if the scenario runs controllers of its own. With `isVerbatim`, objects are not
   * adapted to a simulated cluster, and no placeholders are added. With `callsWebhooks`, the caller restores the
   * webhooks that it can serve, and reports the others. With `hasDriver`, the cluster has a storage driver.
   * `hasStandIns` is the scenario's `stand-ins`, and `hookTimeoutMillis` its `hook-timeout`. `nodeNames` are those of
   * its `cluster.dump`. With `reportsInvalid`, an invalid object is a finding instead of an error.
   */
  constructor(
    files: ManifestFiles,
    {
      hasControllers = false,
      isVerbatim = false,
      callsWebhooks = false,
      hasDriver = false,
      hasStandIns = false,
      usesRoutes = false,
      reportsInvalid = false,
      nodeNames = [] as readonly string[],
      hookTimeoutMillis = undefined as number | undefined,
    } = {},
  ) {
    this.#callsWebhooks = callsWebhooks;
    this.#isVerbatim = isVerbatim;
    this.#hasDriver = hasDriver;
    this.#reportsInvalid = reportsInvalid;
    this.#hasControllers = hasControllers;
    this.#hasStandIns = hasStandIns;
    this.#usesRoutes = usesRoutes || hasStandIns;
    this.#hookTimeoutMillis = hookTimeoutMillis;
    this.#files = files;
    this.#nodeNames = new Set(nodeNames);
  }

  /** Every version of every object so far, oldest first. */
  get versions(): readonly Manifest[] {
    return this.#versions;
  }

  get kinds(): Kinds {
    return this.#kinds;
  }

  /** What was skipped, or will not take effect as it would on a real cluster. */
  get notices(): readonly string[] {
    return this.#notices.lines;
  }

  /** The notices about single objects, as data. */
  get notes(): readonly ObjectNote[] {
    return this.#notices.notes;
  }

  get report(): ReaderReport {
    const { findings, references, defined } = this.#notices;
    const given = [...this.#located, ...this.#versions.filter((one) => one.translatedFrom !== undefined)];
    const names = given.map(({ object: { kind, metadata } }) => ({
      kind,
      namespace: metadata.namespace,
      name: String(metadata.name),
    }));
    const builtin = builtinNamespaces.map((name) => ({ kind: 'Namespace', name }));
    return { findings, references, defined: [...defined, ...names, ...builtin] };
  }

  /** False if some objects could not be read. */
  get isReadable(): boolean {
    return this.#isReadable;
  }

  /** False if a run may have objects that are not known here. No error should then report a missing object. */
  get isComplete(): boolean {
    return this.#isReadable && !this.#hasControllers;
  }

  /** Records the result of a patch. */
  record(manifest: Manifest): void {
    this.#versions.push(manifest);
  }

  /** Validates items that are applied together, and returns their objects in the order of installation. */
  add(items: readonly LocatedItem[]): Result<readonly Manifest[], readonly ItemError[]> {
    const errors: ItemError[] = [];
    const orEmpty = <T>(result: Result<readonly T[], string>, index: number): readonly T[] => {
      if (!result.ok) errors.push({ index, text: result.error });
      return result.ok ? result.value : [];
    };
    const parsed = items.map((item, i) =>
      withoutUnusedDefinitions(orEmpty(this.parse(item), i), this.#notices),
    );
    const siblings = parsed.flat().map(({ object }) => object);
    const builtin = new Kinds();
    // The cluster of a dump keeps the names of its nodes, and the replicas that its autoscalers chose.
    const kept = this.#nodeNames.size > 0 ? ['Node', 'HorizontalPodAutoscaler'] : [];
    const exported = this.#hasStandIns
      ? new ClusterExport(siblings.filter((one) => builtin.hasGroupOf(one) && !kept.includes(one.kind)))
      : undefined;
    this.#located = [...parsed.flat(), ...this.#located];
    const batch: Batch = { seen: new Map(), dropped: new Set(), located: this.#located, siblings, exported };
    const check = (isWanted: (object: NewObject<ApiObject>) => boolean) =>
      items.flatMap(({ item }, i) =>
        releasesIn(parsed[i]!.filter(({ object }) => isWanted(object))).map((objects) =>
          orEmpty(this.#checkRelease(objects, 'file' in item ? item : {}, batch), i),
        ),
      );
    const definitions = check(isDefinition).flat();
    for (const { object } of definitions) this.#kinds = this.#kinds.withDefinition(object);
    if (this.#usesRoutes) definitions.push(...this.#defineGatewayKinds(parsed.flat()));
    // Without its definition, every custom resource would be reported too.
    const isReadable = (object: NewObject<ApiObject>): boolean =>
      !isDefinition(object) && (errors.length === 0 || this.#kinds.resourceOf(object).ok);
    const releases = check(isReadable).map(inInstallOrder);
    for (const objects of parsed)
      this.sources.push(objects.map(({ object }) => object).filter((one) => !batch.dropped.has(one)));
    if (errors.length > 0) {
      this.#isReadable = false;
      return err(errors);
    }
    const given = [...definitions, ...releases.flat()];
    const known = [...this.#versions, ...given];
    const all = this.#hasStandIns
      ? withoutOutsideFields(given, known, this.#notices, this.#nodeNames)
      : given;
    // Helm creates no other object of a release before its first hooks.
    const afterHooks = new Set(
      releases
        .filter(
          (release) =>
            release.some(({ hook }) => hook?.phase === 'pre' || hook?.phase === 'sync') &&
            this.#hookTimeoutMillis !== undefined,
        )
        .flat()
        .filter(({ resource }) => resource !== namespaces)
        .map(identityOf),
    );
    const isEarly = (one: Manifest): boolean =>
      one.hook === undefined &&
      one.resource.isCustom !== true &&
      prerequisites.has(one.resource.kind) &&
      !afterHooks.has(identityOf(one));
    const surroundings = { foreign: this.foreign, hasStandIns: this.#hasStandIns };
    const placeholders = this.#isVerbatim ? [] : placeholdersFor(all, known, surroundings);
    // The Secret of an operator exists from the start like a placeholder, and has the keys that pods need.
    const supplied = all.filter(
      (one) =>
        one.isStandIn === true &&
        one.translatedFrom !== undefined &&
        addOnOf(one.translatedFrom) === undefined,
    );
    const standIns = new Map(supplied.map((one) => [identityOf(one), one]));
    for (const placeholder of placeholders) {
      const translated = standIns.get(identityOf(placeholder));
      standIns.set(
        identityOf(placeholder),
        translated === undefined ? placeholder : { ...translated, object: placeholder.object },
      );
      if (translated === undefined)
        this.#notices.addFor(
          placeholder,
          'is created as a placeholder, because no manifest defines it; on a real cluster, something else must create it',
          'stand-in',
        );
    }
    const ordered = ownersFirst([
      ...this.#missingNamespaces(all),
      ...inInstallOrder(all.filter(isEarly)),
      ...standIns.values(),
      ...all.filter((manifest) => !isEarly(manifest) && !supplied.includes(manifest)),
    ]);
    this.#versions.push(...ordered);
    return ok(ordered);
  }

  /** Returns the objects of an item, without validating or recording them. */
  parse({ item, locate, objects }: LocatedItem): Result<readonly SourceObject[], string> {
    if (objects !== undefined) return ok(objects);
    if ('file' in item) {
      const reference = { ...item, ...(this.#hasStandIns && !this.#hasControllers && { follows: true }) };
      const read = readFiles(reference, locate([]), this.#files, this.#notices, (part) =>
        this.#addUnsimulated(part),
      );
      return read.ok ? withPatches(read.value, item, locate) : read;
    }
    const found = manifestsIn(item, locate([]));
    if (!found.ok) return found;
    return ok(
      found.value.map(({ object, path }) => ({ object, locate: (field) => locate([...path, ...field]) })),
    );
  }

  #defineGatewayKinds(objects: readonly SourceObject[]): readonly Manifest[] {
    return objects.flatMap(({ object: given, locate }) => {
      if (!isGatewayObject(given) || this.#kinds.named(`${given.kind}.${gatewayGroup}`) !== undefined)
        return [];
      const object = gatewayDefinitionOf(given.kind);
      this.#kinds = this.#kinds.withDefinition(object);
      const manifest: Manifest = {
        object,
        resource: customResourceDefinitions,
        location: locate([]),
        isStandIn: true,
      };
      this.#notices.addFor(
        manifest,
        'is created without a schema, because no manifest defines it',
        'stand-in',
      );
      return manifest;
    });
  }

  /** An export has what its operators created, and a scenario's controllers may be those operators. */
  #translates(object: NewObject<ApiObject>): boolean {
    return this.#hasStandIns && !this.#hasControllers && !isExported(object);
  }

  #translate(
    source: LocatedObject,
    namespace: string | undefined,
    { located, siblings }: Batch,
  ): Translated | undefined {
    const { object, locate } = source;
    const lacksAddOn = !this.#isVerbatim && addOnOf(object) !== undefined && !this.#kinds.hasGroupOf(object);
    const translated = this.#translates(object) || lacksAddOn ? translate(source, located) : undefined;
    if (translated === undefined) return undefined;
    const { kind } = translated.object;
    const keyOf = (one: NewObject<ApiObject>) =>
      `${titleOf(one)} ${one.metadata.namespace ?? namespace ?? 'default'}`;
    if (
      kind !== object.kind &&
      kind !== 'Deployment' &&
      siblings.some((one) => one.kind === kind && keyOf(one) === keyOf(translated.object))
    )
      return undefined;
    if (kind === 'Secret' && object.kind !== kind) this.foreign.push(object);
    this.#notices.addFor(
      { object, location: locate([]) },
      translated.notice,
      kind === 'Secret' ? 'stand-in' : 'adapted',
    );
    return translated;
  }

  /** Returns the object to apply for one that the user gave, or undefined if none is applied. */
  #substitute(
    { object, locate, isInRepository }: SourceObject,
    namespace: string | undefined,
    { siblings, exported, dropped }: Batch,
  ): Result<NewObject<ApiObject> | undefined, ManifestError> {
    const skip = (text: string, type: ObjectNote['type']) => {
      this.#notices.addFor({ object, location: locate([]) }, text, type);
      return ok(undefined);
    };
    const isUndefined = !this.#isVerbatim && !this.#kinds.hasGroupOf(object);
    // A scenario's controller may be the operator of the kind.
    const isStored = this.#isVerbatim || (this.#hasControllers && !isUndefined);
    if (isChaosObject(object) && (this.#hasStandIns || !isStored)) {
      const read = readChaosPlan({ object, locate }, namespace);
      if (!read.ok) return read;
      const { plan } = read.value;
      this.idlePlans.push(read.value);
      this.experiments.push({
        ...object,
        metadata: { ...object.metadata, namespace: object.metadata.namespace ?? namespace ?? 'default' },
      });
      return plan.type === 'unsupported'
        ? skip(`is not simulated, because ${plan.reason}`, 'skipped')
        : skip('is not stored in the cluster; it runs only as a chaos fault', 'info');
    }
    const isCustom = new Kinds().isForeign(object);
    if (this.#translates(object) && isCustom && deploysPods(object)) {
      const reason = `only the operator of ${object.apiVersion} can create its pods`;
      this.#addUnsimulated(unsimulated(object, namespace, locate([]), reason));
    }
    if (this.#translates(object) && siblings.some((one) => takesTemplate(one, object)))
      return skip('only supplies the pod template of a Rollout', 'info');
    const addOn = isUndefined ? addOnOf(object) : undefined;
    // The definitions of one group may come from several releases, of which some are not rendered.
    if (isInRepository === true && isCustom && !isUndefined && !this.#kinds.resourceOf(object).ok)
      dropped.add(object);
    // In a controller's test, an undefined kind is probably the controller's own.
    if (
      addOn !== undefined ||
      dropped.has(object) ||
      (isUndefined && !this.#hasControllers && this.#kinds.isForeign(object))
    ) {
      this.foreign.push(object);
      const cause =
        addOn === undefined
          ? `no CustomResourceDefinition defines it in ${object.apiVersion}`
          : `the cluster does not run ${addOn}`;
      const text = `is skipped, because ${cause}`;
      if (isFluxSource(object)) return skip(text, 'info');
      this.#notices.addInactive({ object, location: locate([]) }, text, namespace);
      return ok(undefined);
    }
    if (exported === undefined || isExportedNode(object)) return ok(object);
    const reason = exported.whySkipped(object);
    if (reason !== undefined) return skip(`is left out of the export, because ${reason}`, 'info');
    if (isExported(object))
      this.#notices.add(
        'exported objects are applied without their status, owners and other fields that their cluster assigned',
      );
    return ok(exported.restore(object));
  }

  #addUnsimulated(given: Unsimulated): void {
    const isError = given.isRejected === true && this.#reportsInvalid;
    const part = isError ? { ...given, reason: 'its build fails' } : given;
    const remedy = 'correct it, because it cannot be deployed';
    if (isError)
      this.#notices.findings.push({ ...given, cause: 'deploy-failure', message: given.reason, remedy });
    if (
      this.unsimulated.some((one) => releaseKeyOf(one) === releaseKeyOf(part) && one.reason === part.reason)
    )
      return;
    this.unsimulated.push(part);
    this.#notices.add(noticeOf(part));
  }

  /** Validates the objects of one release. `namespace` applies to those that have none. */
  #checkRelease(
    objects: readonly SourceObject[],
    { namespace, kubeVersion }: RenderOptions,
    batch: Batch,
  ): Result<Manifest[], string> {
    const command = this.#commandFor(objects, namespace);
    const manifests: Manifest[] = [];
    for (const source of objects) {
      const check = () => this.#check(source, namespace, command, { ...batch, kubeVersion });
      let checked = check();
      let rule: NewerRule | undefined;
      while (!checked.ok && (rule = newerRule(source.object, checked.error, kubeVersion)) !== undefined) {
        const { location, message } = checked.error;
        this.#notices.findings.push({
          ...unsimulated(source.object, namespace, location, ''),
          cause: 'invalid-object',
          severity: 'warning',
          message: `from Kubernetes 1.${rule.minor} on, the API server rejects ${message}`,
          remedy: `correct the object before you upgrade to 1.${rule.minor}`,
        });
        if (!rule.isRepaired) break;
        checked = check();
      }
      if (checked.ok) {
        manifests.push(...checked.value);
        continue;
      }
      const { location, message } = checked.error;
      if (source.isInRepository !== true && !this.#reportsInvalid) return err(`${location}: ${message}`);
      const reason = `it is invalid: ${message.replace(`${titleOf(source.object)}: `, '')}`;
      const part = unsimulated(source.object, namespace, location, reason);
      if (
        this.#reportsInvalid &&
        rule?.isRepaired !== false &&
        (lifecycleError(source.object, kubeVersion) !== undefined ||
          !mayBeAccepted(source, checked.error, this.notes))
      ) {
        const remedy = 'correct the object, because the API server rejects it';
        this.#notices.findings.push({ ...part, cause: 'invalid-object', message, remedy });
        if (part.deploysPods) this.#addUnsimulated({ ...part, reason: 'it is invalid' });
      } else this.#addUnsimulated(part);
      // Its Services and budgets must not be reported for selecting no pod.
      if (part.deploysPods) this.foreign.push(source.object);
      batch.dropped.add(source.object);
    }
    return ok(manifests);
  }

  #check(
    source: SourceObject,
    namespace: string | undefined,
    command: HelmCommand,
    batch: Batch,
  ): Result<readonly Manifest[], ManifestError & { readonly location: string }> {
    const { seen, located } = batch;
    const { object: given, isInRepository = false, ...origin } = source;
    const location = origin.locate([]);
    const notice = (text: string, type: ObjectNote['type'] = 'skipped'): void =>
      this.#notices.addFor({ object: given, location }, text, type);
    const noticeInactive = (text: string): void =>
      this.#notices.addInactive({ object: given, location }, text, namespace);
    const release = origin.release ?? annotatedRelease(given, location);
    const schedule = (object: NewObject<ApiObject>) =>
      scheduleOf(object, release, command, this.#hookTimeoutMillis);
    const { whySkipped, wave } = schedule(given);
    if (whySkipped !== undefined) {
      notice(`is skipped, because ${whySkipped}`);
      return ok([]);
    }
    const absent = lifecycleError(given, batch.kubeVersion);
    if (absent !== undefined) return err({ ...absent, location: origin.locate(absent.path) });
    const translated = this.#translate(source, namespace, batch);
    const { locate } = translated ?? origin;
    const reject = (error: ManifestError) => err({ ...error, location: locate(error.path) });
    const substitute =
      translated === undefined ? this.#substitute(source, namespace, batch) : ok(translated.object);
    if (!substitute.ok) return reject(substitute.error);
    if (substitute.value === undefined) return ok([]);
    const raw = this.#translates(given) ? withTranslatedTarget(substitute.value) : substitute.value;
    const { hooks } = schedule(raw);
    if (isRequestOnly(raw)) {
      notice('is skipped, because the API server does not store this kind');
      return ok([]);
    }
    const resource = this.#kinds.resourceOf(raw);
    for (const path of resource.ok ? resolveAmbiguities(raw, resource.value.schema) : [])
      notice(
        `has unquoted text in ${path.join('.')} that kubectl would not read as a string; put it in quotes`,
        'info',
      );
    const known = withoutNewerApi(raw, this.#isVerbatim ? simulatedVersion : batch.kubeVersion);
    if (!known.ok) return reject(known.error);
    const { object: supported, fields, values } = known.value;
    if (supported === undefined) {
      noticeInactive(`is skipped, because ${fields[0]}`);
      return ok([]);
    }
    if (!resource.ok) return reject(resource.error);
    for (const clause of fields) notice(`is applied without a field, because ${clause}`, 'adapted');
    for (const clause of values) {
      const part = unsimulated(given, namespace, location, `${clause}; a copy with the default runs instead`);
      this.#addUnsimulated({ ...part, deploysPods: false });
      if (!this.#hasStandIns) this.gaps.add(unsimulatedGap(part));
    }
    const normalized = normalize(supported, resource.value, namespace);
    if (resource.value === ingresses && !('spec' in normalized)) {
      if (this.#reportsInvalid) return reject(errorIn(raw, [], 'spec is required; add it'));
      notice('is skipped, because it has no spec. A real cluster would reject it');
      return ok([]);
    }
    const owners = ownersOf(normalized, this.#kinds);
    if (!owners.ok) return reject(owners.error);
    const manifest: Manifest = {
      object: normalized,
      resource: resource.value,
      location,
      owners: owners.value,
      ...origin,
      locate,
      sources: translated?.sources ?? [given],
      ...(release && { release, healthTimeoutMillis: this.#hookTimeoutMillis }),
      ...(wave !== undefined && { wave }),
      ...(raw.kind !== given.kind && {
        translatedFrom: given,
        ...(raw.kind === 'Secret' && { isStandIn: true }),
      }),
    };
    const anyUids = owners.value.map(({ index }) => `uid-${index}`);
    const error = validateObject(withOwnerUids(manifest, anyUids), resource.value);
    if (error !== undefined) return reject(error);
    // A hook replaces an existing object of its name.
    if (hooks.length === 0 && raw.metadata.name !== undefined) {
      const earlier = seen.get(identityOf(manifest));
      // kubebuilder gives the samples of all versions of a kind the same name.
      if (this.#hasControllers && earlier !== undefined && earlier.object.apiVersion !== raw.apiVersion) {
        notice(
          `is skipped, because it is also defined in ${earlier.object.apiVersion}; rename it to apply both`,
        );
        return ok([]);
      }
      if (
        earlier !== undefined &&
        (isInRepository || manifest.isStandIn === true) &&
        isRepetition(manifest, earlier)
      ) {
        notice(`is applied once, as ${earlier.location} defines it`, 'info');
        batch.dropped.add(given);
        return ok([]);
      }
      if (earlier !== undefined) {
        const other = earlier.release === undefined ? '' : `, also by ${releaseKeyOf(earlier.release)}`;
        return reject({
          path: ['metadata', 'name'],
          message: `${titleOf(raw)} is defined twice${other}; rename or remove one`,
        });
      }
      seen.set(identityOf(manifest), manifest);
    }
    const isForeignNode = isExportedNode(given) && !this.#nodeNames.has(given.metadata.name ?? '');
    if (isForeignNode && (this.#hasStandIns || isExported(given)))
      this.gaps.add({
        location: `${location.replace(/:\d+$/, '')}`,
        subject: 'its nodes and the placement of its pods are not simulated',
        remedy: dumpRemedy,
      });
    if (this.#hasStandIns && isForeignNode) {
      this.nodes.push(manifest);
      notice('is not applied; it only describes a node for `sim test` to simulate', 'info');
      return ok([]);
    }
    const { object, notice: difference } = this.#isVerbatim
      ? { object: manifest.object, notice: undefined }
      : adapt(manifest, located, { hasDriver: this.#hasDriver, hasControllers: this.#hasControllers });
    const isReconciled = this.#hasControllers && resource.value.isCustom === true;
    const isRestored = this.#callsWebhooks && webhooksOf(normalized).length > 0;
    if (difference !== undefined && !isReconciled && !isRestored) {
      if (object === undefined || (resource.value.isCustom === true && !isReplaced(object)))
        noticeInactive(difference);
      else notice(difference, 'adapted');
    }
    if (object === undefined) return ok([]);
    // Deleting a definition or a namespace, as for other hooks, would delete the objects in it. An exported
    // hook has already run.
    const isPermanent =
      hooks.length === 0 ||
      isDefinition(object) ||
      resource.value === namespaces ||
      (this.#hasStandIns && isExported(given));
    const original =
      raw === given || translated !== undefined ? normalized : normalize(given, resource.value, namespace);
    const adapted = { ...manifest, object, ...(object !== original && { original }) };
    return ok(isPermanent ? [adapted] : hooks.map((hook) => ({ ...adapted, hook })));
  }

  /** Objects are an upgrade of a chart if one of them was applied before. */
  #commandFor(objects: readonly LocatedObject[], namespace: string | undefined): HelmCommand {
    const known = new Set(this.#versions.map(identityOf));
    const isKnown = ({ object }: LocatedObject): boolean => {
      const resource = this.#kinds.resourceOf(object);
      if (!resource.ok || resource.value === namespaces) return false;
      const metadata = { ...object.metadata, namespace: object.metadata.namespace ?? namespace ?? 'default' };
      return known.has(identityOf({ object: { ...object, metadata }, resource: resource.value }));
    };
    return objects.some(isKnown) ? 'upgrade' : 'install';
  }

  /** Returns a Namespace for each namespace that is used but not defined, like `helm --create-namespace`. */
  #missingNamespaces(manifests: readonly Manifest[]): readonly Manifest[] {
    const defined = [...this.#versions, ...manifests].filter(({ resource }) => resource === namespaces);
    const names = new Set([...builtinNamespaces, ...defined.map(({ object }) => object.metadata.name)]);
    return manifests.flatMap((manifest) => {
      const name = namespaceOf(manifest);
      if (name === undefined || names.has(name)) return [];
      names.add(name);
      const { location } = manifest;
      this.#notices.add(`${location}: namespace ${name} is created, because no manifest defines it`);
      return {
        object: { apiVersion: 'v1', kind: 'Namespace', metadata: { name } },
        resource: namespaces,
        isStandIn: true,
        location,
      };
    });
  }
}
