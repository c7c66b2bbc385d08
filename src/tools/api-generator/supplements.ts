/** Facts that Kubernetes has only in executable code, from which the generator cannot read them. */

/** The key prefixes below /registry that differ from the resource's plural name. */
export const storagePrefixes: Readonly<Record<string, string>> = {
  apiservices: 'apiregistration.k8s.io/apiservices',
  customresourcedefinitions: 'apiextensions.k8s.io/customresourcedefinitions',
  endpoints: 'services/endpoints',
  ingresses: 'ingress',
  nodes: 'minions',
  replicationcontrollers: 'controllers',
  services: 'services/specs',
};

/** The Go packages of the group versions that are not in k8s.io/api. */
export const importPaths: Readonly<Record<string, string>> = {
  'apiextensions.k8s.io/v1': 'k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1',
  'apiregistration.k8s.io/v1': 'k8s.io/kube-aggregator/pkg/apis/apiregistration/v1',
  'meta/v1': 'k8s.io/apimachinery/pkg/apis/meta/v1',
  runtime: 'k8s.io/apimachinery/pkg/runtime',
};

/** The Go types that are built into the schema language, with their names in it. */
export const builtinTypes: Readonly<Record<string, string>> = {
  bool: 'bool',
  string: 'string',
  int: 'int64',
  int32: 'int32',
  int64: 'int64',
  float64: 'float64',
  '[]byte': 'bytes',
  any: 'any',
  'interface{}': 'any',
  'k8s.io/apimachinery/pkg/api/resource.Quantity': 'Quantity',
  'k8s.io/apimachinery/pkg/apis/meta/v1.Duration': 'Duration',
  'k8s.io/apimachinery/pkg/apis/meta/v1.FieldsV1': 'FieldsV1',
  'k8s.io/apimachinery/pkg/apis/meta/v1.MicroTime': 'MicroTime',
  'k8s.io/apimachinery/pkg/apis/meta/v1.Time': 'Time',
  'k8s.io/apimachinery/pkg/runtime.RawExtension': 'RawExtension',
  'k8s.io/apimachinery/pkg/types.NodeName': 'string',
  'k8s.io/apimachinery/pkg/types.UID': 'string',
  'k8s.io/apimachinery/pkg/util/intstr.IntOrString': 'IntOrString',
};

/** The JSON forms of the other types that have their own JSON marshaler. */
export const jsonForms: Readonly<Record<string, string>> = {
  'apiextensions.k8s.io/v1.JSON': 'raw',
  'apiextensions.k8s.io/v1.JSONSchemaPropsOrArray': 'object|array',
  'apiextensions.k8s.io/v1.JSONSchemaPropsOrBool': 'object|bool',
  'apiextensions.k8s.io/v1.JSONSchemaPropsOrStringArray': 'object|[]string',
};

/** Types that are declared among the API types, but that no request or response contains. */
export const internalTypes: ReadonlySet<string> = new Set(['meta/v1.Timestamp']);
