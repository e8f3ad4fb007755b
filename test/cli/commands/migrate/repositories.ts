import { stringify } from 'yaml'
import { kinds, oldException, oldPolicy } from './validate/setup.ts'

export type Files = Record<string, string>

export const FLAGS = '--validate --kyverno-version 1.18 --exception-namespace kyverno'

export const toYaml = (value: object) => stringify(value, { aliasDuplicateObjects: false })

/** A Flux variable, which the linter would take for a mistake in a plain string. */
export const variable = (text: string) => `\${${text}}`

export const policy = (action = 'Audit', name = 'old') =>
  toYaml(
    oldPolicy(
      { pattern: { spec: { '=(hostNetwork)': false } } },
      {},
      { validationFailureAction: action },
      { name },
    ),
  )

export const EXCEPTION = toYaml(oldException({ match: kinds('Pod') }))

export const ENFORCE = [
  {
    target: { kind: 'ClusterPolicy' },
    patch: '[{"op": "replace", "path": "/spec/validationFailureAction", "value": "Enforce"}]',
  },
]

export const kustomization = (folder: string, fields: object): Files => ({
  [`${folder}/kustomization.yaml`]: toYaml(fields),
})

/** A folder with one policy that audits, which its kustomization lists. */
export const listed = (folder: string, fields: object = {}, name = 'old'): Files => ({
  [`${folder}/policy.yaml`]: policy('Audit', name),
  ...kustomization(folder, { resources: ['policy.yaml'], ...fields }),
})

export const component = (folder: string): Files =>
  kustomization(folder, {
    apiVersion: 'kustomize.config.k8s.io/v1alpha1',
    kind: 'Component',
    patches: ENFORCE,
  })

/** A chart whose values make its policy deny. */
export const chart = (folder: string, name = 'rules'): Files => ({
  [`${folder}/Chart.yaml`]: toYaml({ apiVersion: 'v2', name, version: '1.0.0' }),
  [`${folder}/values.yaml`]: 'action: Enforce\n',
  [`${folder}/templates/policy.yaml`]: policy('ACTION').replace('ACTION', '{{ .Values.action }}'),
})

export const fluxKustomization = (spec: object) =>
  toYaml({
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: 'policies', namespace: 'flux-system' },
    spec: { interval: '1h', prune: true, sourceRef: { kind: 'GitRepository', name: 'a' }, ...spec },
  })

/** What is refused: its files, the paths, the reason, and the policies that the printed command writes. */
export const UNRENDERED: [string, Files, string, string, Record<string, string>][] = [
  ['patches', listed('p', { patches: ENFORCE }), 'p', 'has patches', { old: 'Deny' }],
  ['a prefix', listed('p', { namePrefix: 'a-' }), 'p', 'has namePrefix', { 'a-old': 'Audit' }],
  [
    'a patch in a subfolder whose name has a space',
    listed('p/a b', { patches: ENFORCE }),
    'p',
    'p/a b/kustomization.yaml has patches',
    { old: 'Deny' },
  ],
  [
    'a file whose kustomization patches it',
    listed('p', { patches: ENFORCE }),
    'p/policy.yaml',
    'has patches',
    { old: 'Deny' },
  ],
  [
    'a folder that the kustomization above it patches',
    { ...listed('p/base'), ...kustomization('p', { resources: ['base'], patches: ENFORCE }) },
    'p/base',
    'p/kustomization.yaml has patches',
    { old: 'Deny' },
  ],
  [
    'a component',
    { ...listed('p', { components: ['../c'] }), ...component('c') },
    'p',
    'has components',
    { old: 'Deny' },
  ],
  [
    'a base outside the folder',
    { ...listed('base'), ...kustomization('p', { resources: ['../base'] }) },
    'p',
    'lists base/policy.yaml, outside the input',
    { old: 'Audit' },
  ],
  [
    'a file outside the folder',
    { 'a.yaml': policy(), ...kustomization('p', { resources: ['../a.yaml'] }) },
    'p',
    'lists a.yaml',
    { old: 'Audit' },
  ],
  [
    'a policy that is not listed',
    { ...listed('p'), 'p/off.yaml': policy('Enforce', 'off') },
    'p',
    'does not list p/off.yaml',
    { old: 'Audit' },
  ],
  [
    'a subfolder that is not listed',
    { ...listed('p'), ...listed('p/off', {}, 'off') },
    'p',
    'does not list p/off/policy.yaml',
    { old: 'Audit' },
  ],
  [
    'two kustomizations beside plain files',
    {
      ...listed('p/a', { patches: ENFORCE }),
      ...listed('p/b', {}, 'second'),
      'p/plain/third.yaml': policy('Enforce', 'third'),
    },
    'p',
    'p/a/kustomization.yaml has patches',
    { old: 'Deny', second: 'Audit', third: 'Deny' },
  ],
  ['a chart', chart('p'), 'p', 'p is a Helm chart', { old: 'Deny' }],
  ['a template', chart('p'), 'p/templates/policy.yaml', 'p is a Helm chart', { old: 'Deny' }],
  [
    'a chart that lacks its dependency',
    {
      ...chart('source', 'kyverno-policies'),
      'p/Chart.yaml': toYaml({
        apiVersion: 'v2',
        name: 'all',
        version: '1.0.0',
        dependencies: [
          { name: 'kyverno-policies', version: '1.0.0', repository: 'file://../source' },
        ],
      }),
    },
    'p',
    'p is a Helm chart',
    { old: 'Deny' },
  ],
  [
    'a chart of a kustomization',
    { ...chart('p/charts/rules'), ...kustomization('p', { helmCharts: [{ name: 'rules' }] }) },
    'p',
    'has helmCharts',
    { old: 'Deny' },
  ],
]
