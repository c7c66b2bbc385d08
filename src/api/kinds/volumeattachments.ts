import { FieldErrors } from '../validation/field-errors.ts';
import { equalJson, isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { utf8Length, withMetadataOf } from '../meta/object-meta.ts';
import { checkDriverName } from '../pods/volume-sources.ts';
import type { Resource } from '../meta/resource.ts';
import { internalForm } from '../schema/internal-form.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';
import { checkVolumeSpec } from './persistentvolumes.ts';

const metadataMaxBytes = 256 * 1024;
const messageMaxBytes = 1024;

/** A VolumeAttachment requests that a volume be attached to a node, and reports whether it is. */
export const volumeAttachments: Resource = define('storage.k8s.io/v1', 'volumeattachments', {
  subresources: ['status'],
  prepareForStatusUpdate: withMetadataOf,
  cells(object, nowMillis) {
    const spec = mapOf(object['spec']);
    return [
      nameOf(object),
      textOf(spec['attacher']),
      textOf(mapOf(spec['source'])['persistentVolumeName']),
      textOf(spec['nodeName']),
      mapOf(object['status'])['attached'] ?? false,
      ageOf(object, nowMillis),
    ];
  },
  nameProblems: dnsSubdomainProblems,
  allowUnconditionalUpdate: false,
  newStatus: () => ({ attached: false }),
  validate: (object) => attachmentProblems(object).list,
  validateCreate(object) {
    const errors = new FieldErrors();
    const { attacher, source } = mapOf(object['spec']);
    checkDriverName(textOf(attacher), 'spec.attacher', errors);
    const name = mapOf(source)['persistentVolumeName'];
    if (name !== undefined) {
      errors.problems('spec.source.persistentVolumeName', name, dnsSubdomainProblems(textOf(name)));
    }
    return errors.list;
  },
  validateUpdate: (object, old) => specChange(object, old).list,
  validateStatusUpdate: (object, old) => [
    ...attachmentProblems(object).list,
    ...specChange(object, old).list,
  ],
});

function specChange(object: JsonMap, old: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  if (!equalJson(object['spec'], old['spec'])) {
    const shown = internalForm(object['spec'], 'storage.k8s.io/v1.VolumeAttachmentSpec');
    errors.invalid('spec', 'field is immutable', shown);
  }
  return errors;
}

function attachmentProblems(object: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  const { attacher, source, nodeName } = mapOf(object['spec']);
  if (textOf(attacher) === '') errors.required('spec.attacher');
  checkSource(mapOf(source), errors);
  errors.problems('spec.nodeName', textOf(nodeName), dnsSubdomainProblems(textOf(nodeName)));
  const status = mapOf(object['status']);
  let bytes = 0;
  for (const [key, value] of Object.entries(mapOf(status['attachmentMetadata']))) {
    bytes += utf8Length(key) + utf8Length(textOf(value));
  }
  if (bytes > metadataMaxBytes) errors.tooLong('status.attachmentMetadata', metadataMaxBytes);
  for (const name of ['attachError', 'detachError']) {
    const { errorCode } = mapOf(status[name]);
    if (Number(errorCode) < 0)
      errors.invalid(`status.${name}.errorCode`, 'must be between 0 and 2147483647, inclusive', errorCode);
    // As in kube-apiserver, the error states the metadata limit instead of the message limit.
    if (utf8Length(textOf(mapOf(status[name])['message'])) > messageMaxBytes) {
      errors.tooLong(`status.${name}.message`, metadataMaxBytes);
    }
  }
  return errors;
}

function checkSource({ inlineVolumeSpec, persistentVolumeName }: JsonMap, errors: FieldErrors): void {
  const detail = 'must specify exactly one of inlineVolumeSpec and persistentVolumeName';
  if (isMap(inlineVolumeSpec)) {
    if (persistentVolumeName === undefined)
      checkVolumeSpec(inlineVolumeSpec, 'spec.source.inlineVolumeSpec', true, errors);
    else errors.forbidden('spec.source', detail);
  } else if (persistentVolumeName === undefined) errors.required('spec.source', detail);
  else if (persistentVolumeName === '') {
    errors.required('spec.source.persistentVolumeName', 'must specify non empty persistentVolumeName');
  }
}
