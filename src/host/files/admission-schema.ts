import type { JSONSchemaType } from 'ajv';

import type { AdmissionConfiguration } from '../../apiserver/admission/configuration.ts';

const text = { type: 'string' } as const;
const texts = { type: 'array', items: text } as const;

function objectOf<const Properties extends object>(properties: Properties) {
  return { type: 'object', properties, required: Object.keys(properties) as (keyof Properties)[] } as const;
}

const standard = objectOf({
  level: { ...text, enum: ['privileged', 'baseline', 'restricted'] },
  version: text,
});
const podSecurity = objectOf({
  defaults: objectOf({ enforce: standard, audit: standard, warn: standard }),
  exemptions: objectOf({ usernames: texts, runtimeClasses: texts, namespaces: texts }),
});
const limitedResource = objectOf({
  apiGroup: text,
  resource: text,
  matchContains: texts,
  matchScopes: { type: 'array', items: objectOf({ scopeName: text, operator: text, values: texts }) },
});

/** The admission configuration as server.json stores it. */
export const admissionSchema: JSONSchemaType<AdmissionConfiguration> = {
  type: 'object',
  properties: {
    podSecurity: {
      ...podSecurity,
      properties: { ...podSecurity.properties, allowsPrivileged: { type: 'boolean', nullable: true } },
      nullable: true,
    },
    limitedResources: { type: 'array', items: limitedResource, nullable: true },
  },
  required: [],
};
