/** sim/scenario/dump starts a scenario from the dump of a cluster, with its nodes, objects and placement. */

import { isPodActive } from '../../../src/api/pods/state.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { dumpedKinds, type ClusterDump } from '../../manifests/dumps/cluster-dump.ts';
import { ClusterExport, withNodeNames } from '../../manifests/cluster-export.ts';
import { Kinds } from '../../manifests/kinds.ts';
import { Notices } from '../../manifests/notices.ts';
import { readWholeDump, type ManifestFiles } from '../../manifests/read-files.ts';
import type { SourceObject } from '../../manifests/rendering.ts';
import type { NodeTemplate } from '../../cluster/node-groups.ts';
import type { RawCluster } from '../cluster-settings.ts';
import { agentsMax } from '../read-hosts.ts';
import { readDumpedNode } from './dumped-nodes.ts';
import { missingClasses, volumeKeeper, withoutClusterIps } from './dumped-objects.ts';
import { isStaticPod, readPlaces, type PodPlace } from './dumped-pods.ts';
import { mapOf } from '../../../src/api/formats/json.ts';
import { manifestsIn } from '../../../src/api/manifests/manifest.ts';
import { apiVersionOf } from '../../../src/api/meta/resource.ts';
import { builtinResourceOf } from '../../manifests/dumps/items.ts';
import { dropUnknownFields } from '../../manifests/read-dump.ts';
import type { GapParts } from '../../manifests/gap.ts';

export interface DumpedCluster {
  /** The name of the dump in messages. */
  readonly file: string;
  readonly dump: ClusterDump;
  readonly nodes: readonly (NodeTemplate & { readonly name: string })[];
  /** The objects to apply. Their controllers create the rest. */
  readonly objects: readonly SourceObject[];
  readonly places: ReadonlyMap<string, readonly PodPlace[]>;
  /** The settings that apply unless the scenario has its own. */
  readonly defaults: RawCluster;
  readonly notices: readonly string[];
  readonly gaps: readonly GapParts[];
}

const dumpCommand = `kubectl get ${Object.values(dumpedKinds).join(',')} -A -o json`;

export function readDumpedCluster(path: string, files: ManifestFiles): Result<DumpedCluster, string> {
  const read = readWholeDump(path, files);
  if (!read.ok) return read;
  const dump = read.value;
  const file = path.startsWith('/') ? path : files.directory + path;
  if (dump.nodes.length === 0) return err(`${file} has no nodes; use the output of \`${dumpCommand}\``);
  if (dump.nodes.length > agentsMax)
    return err(`${file} has ${dump.nodes.length} nodes; use at most ${agentsMax}`);
  const notices = new Notices();
  const entries = dump.entries.flatMap(({ object: given, place, isDeleted, isDecoded }) => {
    if (isDeleted) return [];
    // The items of a list from the API server have no apiVersion.
    const resource = isDecoded ? undefined : builtinResourceOf(mapOf(given));
    const object =
      resource === undefined ? given : { ...given, apiVersion: given.apiVersion ?? apiVersionOf(resource) };
    if (manifestsIn(object, place).ok) return { object, place };
    notices.add(`${file}: each ${given.kind} without a name or an apiVersion is left out`);
    return [];
  });
  const locations = new Map<object, string>(entries.map(({ object, place }) => [object, place]));
  const notice = (object: NewObject<ApiObject>, text: string): void =>
    notices.addFor({ object, location: locations.get(object) ?? file }, text, 'adapted');

  const staticPods = new Map(dump.nodes.map(({ metadata }) => [metadata.name, [] as Pod[]]));
  for (const pod of dump.pods.filter(isStaticPod)) staticPods.get(pod.spec.nodeName ?? '')?.push(pod);
  const nodeNames = new Map<unknown, string>();
  const nodes = dump.nodes.map((node, i) => {
    const { name, labels } = node.metadata;
    const template = readDumpedNode(node, i, staticPods.get(name)!, (text) => notice(node, text));
    nodeNames.set(name, template.name);
    const hostname = labels?.['kubernetes.io/hostname'] ?? name;
    if (!nodeNames.has(hostname)) nodeNames.set(hostname, template.name);
    return template;
  });

  const builtin = new Kinds();
  const all = entries.map(({ object }) => object).filter(({ kind }) => kind !== 'Node');
  const exported = new ClusterExport(all.filter((one) => builtin.hasGroupOf(one)));
  const applied = all.filter((object) => {
    const reason = whyUnused(object);
    if (reason !== undefined) notice(object, reason);
    return reason === undefined && !exported.hasController(object);
  });
  const classes = missingClasses(dump);
  for (const one of classes) notice(one, 'is created as a placeholder, because the dump lacks it');
  const keepVolume = volumeKeeper(dump);
  const objects = applied.map((object): SourceObject => {
    const kept = withNodeNames(keepVolume(withoutClusterIps(object)), nodeNames);
    return {
      // The UID marks the object as exported, so that the catalog removes what its cluster assigned.
      object: { ...kept, metadata: { ...kept.metadata, uid: 'dumped' } },
      locate: () => locations.get(object)!,
      // As in a repository, an invalid object does not stop the others.
      isInRepository: true,
    };
  });
  for (const object of objects) dropUnknownFields(object, (text) => notices.add(text));
  const places = readPlaces(dump, exported, nodeNames, notice);
  const hasStorage = ['PersistentVolumeClaim', 'StorageClass', 'StatefulSet'].some(
    (kind) => dump.list(kind).length > 0,
  );
  const lacksPods = !dump.kinds.has('Pod') && all.some(({ apiVersion }) => apiVersion === 'apps/v1');
  return ok({
    file,
    dump,
    nodes,
    objects: [...classes.map((object) => ({ object, locate: () => file })), ...objects],
    places,
    defaults: { servers: 1, agents: 0, ...(hasStorage && { provider: 'disks' }) },
    notices: [...dump.notices.map((text) => `${file}: ${text}`), ...notices.lines],
    gaps: lacksPods
      ? [
          {
            location: file,
            subject: 'the placement is unknown',
            cause: 'the dump has no pods',
            remedy: 'add them',
          },
        ]
      : [],
  });
}

/** The result continues a sentence whose subject is the object. */
function whyUnused(object: ApiObject): string | undefined {
  if (object.kind === 'CSINode') return 'is left out, so its limit on attached volumes does not apply';
  if (object.kind !== 'Pod') return undefined;
  if (isStaticPod(object as Pod)) return 'is a static pod, which does not run; its requests are reserved';
  return isPodActive(object as Pod) ? undefined : 'is left out, because it had finished or was being deleted';
}
