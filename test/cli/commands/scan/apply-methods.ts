import type { Files } from '../simulate/scratch.ts'
import { chartYaml } from './charts.ts'
import { fluxKustomization } from './kustomizations.ts'
import { application, helmRelease } from './releases.ts'

const text = { type: 'string' }

export function definition(group: string, kind: string, spec: object): string {
  const plural = `${kind.toLowerCase()}s`
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } }
  return JSON.stringify({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  })
}

export const WIDGETS = definition('example.com', 'Widget', {
  type: 'object',
  properties: {
    plain: text,
    ratio: { type: 'number' },
    port: { 'x-kubernetes-int-or-string': true },
    defaulted: { ...text, default: 'a' },
    nullable: { ...text, nullable: true },
    open: { 'x-kubernetes-preserve-unknown-fields': true },
  },
})

export interface Sample {
  metadata: object
  [field: string]: unknown
}

const sample = (apiVersion: string, kind: string, fields: object, metadata = {}): Sample => ({
  apiVersion,
  kind,
  metadata: { name: 'web', namespace: 'shop', ...metadata },
  ...fields,
})

export function pod(container: object, metadata = {}, spec = {}): Sample {
  const containers = [{ name: 'web', image: 'registry.example.com/web:1', ...container }]
  return sample('v1', 'Pod', { spec: { containers, ...spec } }, metadata)
}

const widget = (spec: object) => sample('example.com/v1', 'Widget', { spec })

export const REPEATED = { env: [{ name: 'LEVEL' }, { name: 'LEVEL', value: 'debug' }] }
export const GENERATED = { name: undefined, generateName: 'web-' }
export const LARGE = sample('v1', 'ConfigMap', { data: { a: 'a'.repeat(270_000) } })

const withOptions = (...syncOptions: string[]) =>
  application({ path: 'web/templates' }, { syncPolicy: { syncOptions } })

/** What makes a controller apply the files in `web/templates`. */
export const APPLIERS = {
  flux: fluxKustomization({ path: './web/templates' }),
  helm4: helmRelease({}),
  helm3: helmRelease({ install: { serverSideApply: false } }),
  argo: withOptions(),
  argoServer: withOptions('ServerSideApply=true'),
  argoReplace: withOptions('Replace=true', 'ServerSideApply=true'),
}
export type Way = keyof typeof APPLIERS
export const WAYS = Object.keys(APPLIERS) as Way[]

export function toFiles(way: Way, objects: readonly Sample[]): Files {
  return {
    'rules/widgets.yaml': WIDGETS,
    'cluster/applier.yaml': APPLIERS[way],
    ...(way.startsWith('helm') && { 'web/Chart.yaml': chartYaml('web') }),
    ...Object.fromEntries(
      objects.map((each, at) => [`web/templates/${at}.yaml`, JSON.stringify(each)]),
    ),
  }
}

const SERVER_SIDE: Way[] = ['flux', 'helm4', 'argoServer']
const STRICT: Way[] = ['helm4', 'argo', 'argoServer', 'argoReplace']
const PORTS = [{ containerPort: 53 }, { containerPort: 53, protocol: 'UDP' }]

/** Each object, with the ways that cannot apply it. */
export const SAMPLES: [what: string, object: Sample, refusing: Way[]][] = [
  ['a port for two protocols', pod({ ports: PORTS }), []],
  ['a repeated variable', pod(REPEATED), SERVER_SIDE],
  [
    'a port that repeats a default',
    pod({ ports: [...PORTS, { containerPort: 53, protocol: 'TCP' }] }),
    SERVER_SIDE,
  ],
  ['a repeated finalizer', pod({}, { finalizers: ['a.io/b', 'a.io/b'] }), SERVER_SIDE],
  ['a null item', pod({}, {}, { imagePullSecrets: [null] }), ['helm4', 'argoServer']],
  ['nulls in a built-in kind', pod({ env: null, resources: null }), []],
  ['an unknown field', pod({ colour: 'red' }), STRICT],
  ['a generated name', pod({}, GENERATED), [...SERVER_SIDE, 'argo']],
  ['a uid', pod({}, { uid: 'abc' }), SERVER_SIDE],
  ['managed fields', pod({}, { managedFields: [{ manager: 'a' }] }), SERVER_SIDE],
  ['more than an annotation holds', LARGE, ['argo']],
  ['an unknown field of a custom resource', widget({ colour: 'red' }), [...STRICT, 'flux']],
  ['a null that its CRD does not allow', widget({ plain: null }), SERVER_SIDE],
  ['a null for a number or text', widget({ port: null }), SERVER_SIDE],
  [
    'nulls that its CRD allows',
    widget({ ratio: 0.5, defaulted: null, nullable: null, open: null }),
    [],
  ],
]
