import { type KubeObject, pod, workload } from './objects.ts'

interface Rule {
  apiGroups?: string[]
  operations?: string[]
  resources?: string[]
}

/** A ValidatingPolicy that denies Pods; with a namespace, a namespaced one. */
export function validatingPolicy(
  metadata: { name: string; namespace?: string },
  [expression, message]: [string, string],
  spec: object = {},
  { apiGroups = [''], operations = ['CREATE', 'UPDATE'], resources = ['pods'] }: Rule = {},
) {
  const resourceRules = [{ apiGroups, apiVersions: ['v1'], operations, resources }]
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: `${metadata.namespace === undefined ? '' : 'Namespaced'}ValidatingPolicy`,
    metadata,
    spec: {
      validationActions: ['Deny'],
      matchConstraints: { resourceRules },
      validations: [{ expression, message }],
      ...spec,
    },
  }
}

const lacks = (label: string): [string, string] => [
  `!('${label}' in object.metadata.?labels.orValue({}))`,
  `has ${label}`,
]

/** The first has the name of the fleet's image policy. */
export const VALIDATING_POLICIES = [
  validatingPolicy({ name: 'signed' }, lacks('denied')),
  validatingPolicy({ name: 'warns' }, lacks('warned'), { validationActions: ['Warn'] }),
  validatingPolicy({ name: 'audits' }, lacks('audited'), {
    validationActions: ['Audit'],
    failurePolicy: 'Ignore',
  }),
  validatingPolicy({ name: 'local', namespace: 'team' }, lacks('local')),
  validatingPolicy({ name: 'narrow' }, ['false', 'is narrow'], {
    matchConditions: [{ name: 'narrow', expression: `!${lacks('narrow')[0]}` }],
  }),
  validatingPolicy(
    { name: 'keeps' },
    ["!('kept' in oldObject.metadata.?labels.orValue({}))", 'is kept'],
    {},
    { operations: ['DELETE'] },
  ),
  {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'excused', namespace: 'default' },
    spec: {
      policyRefs: [{ kind: 'ValidatingPolicy', name: 'signed' }],
      matchConditions: [{ name: 'name', expression: "object.metadata.name.startsWith('excused')" }],
    },
  },
]

/** Objects to create, each with the denial or warning that it gets. */
export function listCreations(signed: string, unsigned: string): [KubeObject, RegExp][] {
  const labelled = (name: string, label = name, namespace = 'default', image = signed) => {
    const metadata = { name, namespace, labels: { [label]: 'yes' } }
    return pod(image, metadata)
  }
  const deployment = (label: string) => {
    const matchLabels = { [label]: 'yes' }
    const template = { metadata: { labels: matchLabels }, spec: pod(signed).spec }
    const metadata = { name: label, namespace: 'default' }
    return workload('Deployment', signed, metadata, { selector: { matchLabels }, template })
  }
  return [
    [labelled('plain'), /^admitted$/],
    [labelled('denied'), /vpol-fail.* denied the request: Policy signed failed: has denied$/],
    [labelled('warned'), /^admitted: Policy warns failed: has warned$/],
    [labelled('audited'), /^admitted$/],
    [labelled('narrow'), /"narrow\.vpol-fail.*Policy narrow failed: is narrow$/],
    [labelled('local', 'local', 'team'), /"nvpol-fail.*Policy \S*local failed: has local$/],
    [labelled('elsewhere', 'local'), /^admitted$/],
    [labelled('excused', 'denied'), /^admitted$/],
    [labelled('excused-unsigned', 'denied', 'default', unsigned), /"ivpol-fail.*Policy signed /],
    [labelled('rescued', 'denied', 'broken'), /^admitted$/],
    [deployment('plain'), /^admitted$/],
    [deployment('denied'), /Policy signed failed: has denied$/],
    [deployment('narrow'), /Policy narrow failed: is narrow$/],
  ]
}
