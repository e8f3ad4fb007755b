/**
 * ValidatingPolicies with the result and message that Kyverno's CLI 1.19.1 gives. `npm test` holds
 * Countersign to these rows, and the clients suite holds the installed Kyverno to them.
 */
export interface ValidatingRow {
  name: string
  spec: object
  /** The default is a Pod. */
  workload?: keyof typeof WORKLOADS
  /** The spec of a PolicyException for the policy. */
  exception?: object
  isNamespaced?: true
  result: 'pass' | 'fail' | 'error' | 'skip'
  /** Absent where the policy does not apply, so that no user sees a message. */
  message?: string
  /** Countersign's message, where it differs on purpose. */
  ours?: string
  /** Kyverno 1.17 answers differently, or cannot load the policy. */
  needs119?: true
}

const spec = { containers: [{ name: 'web', image: 'registry.test/shop/web:1' }] }
const template = { metadata: { labels: { app: 'web' } }, spec }
const other = { metadata: { labels: { app: 'db' } }, spec }
const jobs = [template, other].map((each) => ({ template: { spec: { template: each } } }))

const WORKLOADS = {
  Pod: { apiVersion: 'v1', spec },
  Deployment: { apiVersion: 'apps/v1', spec: { template } },
  CronJob: { apiVersion: 'batch/v1', spec: { jobTemplate: { spec: { template } } } },
  Rollout: { apiVersion: 'argoproj.io/v1alpha1', spec: { image: 'registry.test/shop/web:1' } },
  JobSet: { apiVersion: 'jobset.x-k8s.io/v1alpha2', spec: { replicatedJobs: jobs } },
}

const check = (expression: string, more: object = { message: 'no' }) => ({
  validations: [{ expression, ...more }],
})
const when = (...expressions: string[]) => ({
  matchConditions: expressions.map((expression, index) => ({ name: `c${index}`, expression })),
})
const controllers = (...names: string[]) => ({
  autogen: { podControllers: { controllers: names } },
})

const BROKEN = 'object.spec.missing == 1'
const NEVER = 'object.metadata.name == "nobody"'
const PASS = { result: 'pass', message: 'success' } as const
const FAIL = { result: 'fail', message: 'no' } as const
const ERROR = {
  result: 'error',
  message: 'error: no such key: missing',
  ours: 'no such key: missing',
} as const

export const VALIDATING_ROWS: readonly ValidatingRow[] = [
  { name: 'a true validation passes', spec: check('true'), ...PASS },
  { name: 'a namespaced policy fails', spec: check('false'), isNamespaced: true, ...FAIL },
  {
    name: 'the first failed validation ends the policy',
    spec: {
      validations: [
        { expression: 'true', message: 'not this' },
        { expression: 'false', message: 'no' },
        { expression: BROKEN },
      ],
    },
    ...FAIL,
  },
  { name: 'an error in a validation is an error', spec: check(BROKEN), ...ERROR },
  {
    name: 'failurePolicy Ignore does not hide it',
    spec: { ...check(BROKEN), failurePolicy: 'Ignore' },
    ...ERROR,
  },
  {
    name: 'a false match condition skips',
    spec: { ...check('false'), ...when(NEVER) },
    result: 'skip',
  },
  {
    name: 'a false match condition wins over an error',
    spec: { ...check('false'), ...when(BROKEN, NEVER) },
    result: 'skip',
  },
  {
    name: 'an error in a match condition is an error',
    spec: { ...check('true'), ...when(BROKEN) },
    result: 'error',
    message: 'failed to load context: no such key: missing',
    ours: 'failed to load context: match condition c0: no such key: missing',
  },
  {
    name: 'an error in a match condition skips under failurePolicy Ignore',
    spec: { ...check('false'), ...when(BROKEN), failurePolicy: 'Ignore' },
    result: 'skip',
  },
  {
    name: 'messageExpression replaces message',
    spec: check('false', {
      message: 'no',
      messageExpression: 'object.spec.containers[0].name + "!"',
    }),
    result: 'fail',
    message: 'web!',
  },
  {
    name: 'a messageExpression that fails is reported',
    spec: check('false', { message: 'no', messageExpression: 'string(object.spec.missing)' }),
    result: 'fail',
    message: 'failed to evaluate message expression: no such key: missing',
  },
  {
    name: 'a validation without a message is named by its index',
    spec: { validations: [{ expression: 'true' }, { expression: 'false' }] },
    result: 'fail',
    message: 'CEL expression validation failed at index 1',
  },
  {
    name: 'orValue gives a value that is not optional',
    spec: check('object.spec.containers.orValue([]).size() == 1'),
    ...PASS,
  },
  {
    name: 'a variable that nothing reads is not evaluated',
    spec: {
      ...check('variables.count == 1'),
      variables: [
        { name: 'broken', expression: BROKEN },
        { name: 'count', expression: 'size(object.spec.containers)' },
      ],
    },
    ...PASS,
  },
  ...(['Deployment', 'CronJob'] as const).map((workload) => ({
    name: `autogen reads the template of a ${workload}`,
    spec: check('object.metadata.labels.app != "web" || size(object.spec.containers) == 0'),
    workload,
    ...FAIL,
  })),
  {
    name: 'autogen judges each template of a custom workload',
    spec: {
      ...check('object.kind == "Pod" && object.metadata.labels.app == "web"'),
      ...controllers('jobsets.v1alpha2.jobset.x-k8s.io'),
    },
    workload: 'JobSet',
    result: 'fail',
    message: 'no (pod template at spec.replicatedJobs[1].template.spec.template)',
    needs119: true,
  },
  {
    name: 'match conditions choose among those templates',
    spec: {
      ...check('object.metadata.labels.app == "web"'),
      ...when('object.metadata.labels.app != "db"'),
      ...controllers('jobsets.v1alpha2.jobset.x-k8s.io'),
    },
    workload: 'JobSet',
    ...PASS,
    needs119: true,
  },
  {
    name: 'a custom workload with an image but no template is an error',
    spec: { ...check('true'), ...controllers('rollouts.v1alpha1.argoproj.io') },
    workload: 'Rollout',
    result: 'error',
    message: 'error: extraction mode: no pod template found in argoproj.io/v1alpha1/Rollout',
    ours: "extraction mode: no pod template found in argoproj.io/v1alpha1/Rollout for spec.image: write a template below spec in which every container has a name and an image, or ask for this kind to be removed from the policy's autogen, so that only its Pods are evaluated",
    needs119: true,
  },
  {
    name: 'identifierWithSeparator gives the tag',
    spec: check('image(object.spec.containers[0].image).identifierWithSeparator() == ":1"'),
    ...PASS,
    needs119: true,
  },
  {
    name: 'x509.decode refuses what is not PEM',
    spec: check('x509.decode("text").IsCA == true'),
    result: 'error',
    message: 'error: failed to decode PEM block',
    ours: 'failed to decode PEM block',
  },
  {
    name: 'an exception skips the policy, whatever its match conditions say',
    spec: { ...check('false'), ...when(NEVER) },
    exception: when('true'),
    result: 'skip',
    message: 'rule is skipped due to policy exception: shop/@',
  },
  {
    name: 'an exception can report a pass',
    spec: check('false'),
    exception: { ...when('true'), reportResult: 'pass' },
    result: 'pass',
    message: 'rule is passed due to policy exception: shop/@',
  },
  {
    name: 'an exception that does not match changes nothing',
    spec: check('false'),
    exception: when(NEVER),
    ...FAIL,
  },
  {
    name: 'an exception with values and images only passes them on',
    spec: check('exceptions.allowedValues == ["a"] && exceptions.allowedImages == ["b"]'),
    exception: { ...when('true'), allowedValues: ['a'], images: ['b'] },
    ...PASS,
  },
]

/** The name of a row's policy, resource and exception. It stands for `@` in the message. */
export function getRowName(row: ValidatingRow): string {
  return `row-${VALIDATING_ROWS.indexOf(row)}`
}

/** The result and, if the row has one, the message. */
export function getExpected(row: ValidatingRow): { result: string; message?: string } {
  const message = row.message?.replace('@', getRowName(row))
  return { result: row.result, ...(message !== undefined && { message }) }
}

/** The files of these rows, by name. */
export function getRowFiles(rows: readonly ValidatingRow[]): Record<string, string> {
  const apiVersion = 'policies.kyverno.io/v1beta1'
  const pods = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const kindOf = (row: ValidatingRow) => `${row.isNamespaced ? 'Namespaced' : ''}ValidatingPolicy`
  const metadataOf = (row: ValidatingRow) => ({ name: getRowName(row), namespace: 'shop' })
  const join = (documents: object[]) =>
    documents.map((each) => JSON.stringify(each)).join('\n---\n')
  return {
    'policy.yaml': join(
      rows.map((row) => ({
        apiVersion,
        kind: kindOf(row),
        metadata: row.isNamespaced ? metadataOf(row) : { name: getRowName(row) },
        spec: { matchConstraints: { resourceRules: [pods] }, ...row.spec },
      })),
    ),
    'resources.yaml': join(
      rows.map((row) => {
        const kind = row.workload ?? 'Pod'
        return { kind, metadata: metadataOf(row), ...WORKLOADS[kind] }
      }),
    ),
    'exceptions.yaml': join(
      rows
        .filter(({ exception }) => exception !== undefined)
        .map((row) => ({
          apiVersion,
          kind: 'PolicyException',
          metadata: metadataOf(row),
          spec: { policyRefs: [{ name: getRowName(row), kind: kindOf(row) }], ...row.exception },
        })),
    ),
  }
}
