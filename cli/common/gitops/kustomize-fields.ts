import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'

/** What a string of a kustomization can make kustomize load. */
export type Reference =
  /** A file of objects, or the folder of another kustomization. */
  | 'resource'
  | 'patch'
  /** A strategic merge patch, or the name of a file that holds one. */
  | 'patch or text'
  | 'input'
  /** `FILE` or `KEY=FILE`. */
  | 'keyed input'

/**
 * `data` loads nothing. `configs` is a list of generators or transformers: inline, in files or in
 * folders. An array stands for a list of its item, and an object for all the fields that are known.
 */
export type Shape = Reference | 'data' | 'configs' | readonly [Shape] | Fields

export interface Fields {
  readonly [name: string]: Shape
}

function data(names: string): Fields {
  return Object.fromEntries(names.split(' ').map((name) => [name, 'data']))
}

const GENERATOR: Fields = {
  ...data('name namespace behavior options literals type'),
  files: ['keyed input'],
  envs: ['input'],
  env: 'input',
}
const PATCH: Fields = { ...data('patch target options'), path: 'patch' }
const REPLACEMENT: Fields = { ...data('source sourceValue targets'), path: 'input' }

export const TYPE_FIELDS = data('apiVersion kind metadata')

/** The fields of a Kustomization or Component, as of kustomize 5.8, without those for Helm. */
export const KUSTOMIZATION_FIELDS: Fields = {
  ...TYPE_FIELDS,
  ...data('namespace namePrefix nameSuffix commonLabels labels commonAnnotations'),
  ...data('images imageTags replicas vars sortOptions generatorOptions buildMetadata helmGlobals'),
  resources: ['resource'],
  bases: ['resource'],
  components: ['resource'],
  crds: ['input'],
  configurations: ['input'],
  openapi: { path: 'input', version: 'data' },
  patches: [PATCH],
  patchesJson6902: [PATCH],
  patchesStrategicMerge: ['patch or text'],
  replacements: [REPLACEMENT],
  configMapGenerator: [GENERATOR],
  secretGenerator: [GENERATOR],
  generators: 'configs',
  transformers: 'configs',
  validators: 'configs',
}

/** The fields, in lower case, that inflate charts. That needs `--enable-helm`, which downloads. */
export const HELM_FIELDS = ['helmcharts', 'helmchartinflationgenerator']

/** A kustomization with only these fields leaves its resources as they are. */
const LISTING_FIELDS = [
  ...Object.keys(TYPE_FIELDS),
  'resources',
  'bases',
  'sortOptions',
  'generatorOptions',
].map((name) => name.toLowerCase())

/** The fields of a kustomization that do more than list resources. Kustomize ignores their case. */
export function listChangingFields(written: JsonObject): string[] {
  return Object.entries(written)
    .filter(([key, value]) => !LISTING_FIELDS.includes(key.toLowerCase()) && !isEmpty(value))
    .map(([key]) => key)
}

export function isEmpty(value: JsonValue): boolean {
  if (value === null || value === '') return true
  return (Array.isArray(value) || isJsonObject(value)) && Object.keys(value).length === 0
}

/** The generators and transformers with `apiVersion: builtin`, by kind. */
export const BUILTIN_FIELDS: ReadonlyMap<string, Fields> = new Map(
  Object.entries({
    AnnotationsTransformer: data('annotations fieldSpecs'),
    ConfigMapGenerator: GENERATOR,
    HashTransformer: {},
    IAMPolicyGenerator: data('cloud kubernetesService serviceAccount'),
    ImageTagTransformer: data('imageTag fieldSpecs'),
    LabelTransformer: data('labels fieldSpecs'),
    NamespaceTransformer: data('fieldSpecs unsetOnly setRoleBindingSubjects'),
    PatchJson6902Transformer: { ...data('target jsonOp'), path: 'patch' },
    PatchStrategicMergeTransformer: { paths: ['patch or text'], patches: 'data' },
    PatchTransformer: PATCH,
    PrefixSuffixTransformer: data('prefix suffix fieldSpecs'),
    PrefixTransformer: data('prefix fieldSpecs'),
    ReplacementTransformer: { replacements: [REPLACEMENT] },
    ReplicaCountTransformer: data('replica fieldSpecs'),
    SecretGenerator: GENERATOR,
    SuffixTransformer: data('suffix fieldSpecs'),
    ValueAddTransformer: { ...data('value targets'), targetFilePath: 'input' },
  } satisfies Record<string, Fields>),
)
