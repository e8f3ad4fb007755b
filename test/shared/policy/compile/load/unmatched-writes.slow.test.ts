import { expect, test } from 'vitest'
import { ANY_REACH } from '#shared/policy/types.ts'
import { load } from '../../documents.ts'
import { type AdvisedPolicy, followAdvice } from './advice.ts'

/** `CREATE,UPDATE apps deployments,replicasets`; the core group is `core`. */
function toRule(text: string) {
  const [operations = [], groups = [], resources] = text.split(' ').map((each) => each.split(','))
  const apiGroups = groups.map((each) => (each === 'core' ? '' : each))
  return { apiGroups, apiVersions: ['v1'], operations, resources }
}

function policy(rules: string, expressions: string | string[], spec = {}, name = 'p') {
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'ValidatingPolicy',
    metadata: { name },
    spec: {
      matchConstraints: { resourceRules: rules.split('; ').map(toRule) },
      validations: [expressions].flat().map((expression) => ({ expression })),
      ...spec,
    },
  }
}

function withConstraints(written: AdvisedPolicy, constraints: object): AdvisedPolicy {
  const matchConstraints = { ...written.spec.matchConstraints, ...constraints }
  return { ...written, spec: { ...written.spec, matchConstraints } }
}

async function listUnmatched(...documents: object[]): Promise<string> {
  const { errors, warnings } = await load(documents, { exceptions: ANY_REACH })
  expect(errors).toEqual([])
  return warnings
    .flatMap(({ message }) => /not match (.*?), so/.exec(message)?.[1] ?? [])
    .join('; ')
}

const PODS = 'CREATE,UPDATE core pods'
const NEW_PODS = 'CREATE core pods'
const DEPLOYMENTS = 'CREATE,UPDATE apps deployments'
const RESIZE = 'pods/resize'
const ALL = '(object.spec.containers + object.spec.?ephemeralContainers.orValue([]))'
const UNPRIVILEGED = `${ALL}.all(c, c.?securityContext.?privileged.orValue(false) == false)`
const SMALL = "object.spec.containers.all(c, c.resources.limits.cpu == '1')"
const FEW = 'object.spec.replicas <= 3'
const OWNED = "object.metadata.labels['a.io/owner'] == request.userInfo.username"
const LABELLED = "'team' in object.metadata.labels"
const NO_NODE = '!has(object.spec.nodeName)'
const SELECTOR = { objectSelector: { matchLabels: { tier: 'web' } } }
const named = (...pairs: [string, string][]) =>
  pairs.map(([name, expression]) => ({ name, expression }))

test.each<[string, AdvisedPolicy, string]>([
  [
    'a limit through variables',
    policy(PODS, "variables.limits.all(cpu, cpu != '9')", {
      variables: named(
        ['spec', 'dyn(request).object.spec'],
        ['lists', "[variables.spec.containers, variables.spec['initContainers']]"],
        ['limits', 'variables.lists.flatten().map(c, c.resources.limits.cpu)'],
      ),
    }),
    RESIZE,
  ],
  [
    'a limit with listed controllers',
    policy(PODS, SMALL, { autogen: { podControllers: { controllers: ['jobs'] } } }),
    RESIZE,
  ],
  ['a CPU limit', policy(PODS, SMALL), 'pods/resize'],
  [
    'that a CPU limit is absent',
    policy(PODS, 'object.spec.containers.all(c, !has(c.resources.limits.cpu))'),
    'pods/resize',
  ],
  [
    'every limit',
    policy(PODS, "object.spec.initContainers.all(i, c, c.resources.limits.all(k, v, v != '9'))"),
    'pods/resize',
  ],
  ['a whole spec', policy(PODS, 'object.spec == oldObject.spec'), RESIZE],
  ['replicas', policy(DEPLOYMENTS, FEW), 'deployments/scale'],
  [
    'replicas in a whole group',
    policy('* apps *', FEW),
    'deployments/scale, replicasets/scale, statefulsets/scale',
  ],
  ['the replicas of a custom resource', policy('* argoproj.io rollouts', FEW), 'rollouts/scale'],
  [
    'the replicas of a Scale alone',
    policy('UPDATE apps deployments/scale', FEW),
    'UPDATE of deployments',
  ],
  [
    'replicas under a selector that no Scale meets',
    withConstraints(policy('* apps deployments/*', FEW), SELECTOR),
    'deployments/scale',
  ],
  ['the node', policy(NEW_PODS, NO_NODE), 'pods/binding, bindings'],
  [
    'a status',
    policy('* core services', '!has(object.status.loadBalancer.ingress)'),
    'services/status',
  ],
  [
    'an approval',
    policy(
      '* certificates.k8s.io certificatesigningrequests',
      'size(object.status.conditions) == 0',
    ),
    'certificatesigningrequests/status; certificatesigningrequests/approval',
  ],
  [
    "a Namespace's finalizers",
    policy('CREATE core namespaces', 'size(object.spec.finalizers) < 2'),
    'namespaces/finalize',
  ],
  ['a label on creation', policy(NEW_PODS, LABELLED), 'UPDATE of pods'],
  ['a label and the user on creation', policy(NEW_PODS, OWNED), 'UPDATE of pods'],
  [
    'an image on creation',
    policy(NEW_PODS, "object.spec.containers[0].image != 'a'"),
    'UPDATE of pods',
  ],
  [
    'the labels of its selector on creation',
    withConstraints(policy(NEW_PODS, '!has(object.spec.hostPID)'), SELECTOR),
    'UPDATE of pods',
  ],
  [
    'replicas on creation',
    policy('CREATE apps deployments', FEW),
    'UPDATE of deployments; deployments/scale',
  ],
  [
    'several such fields',
    policy(NEW_PODS, [NO_NODE, LABELLED, UNPRIVILEGED, SMALL]),
    'UPDATE of pods; pods/resize; pods/binding, bindings',
  ],
])('a policy that reads %s is warned, and the advice ends that', async (_, written, unmatched) => {
  expect(await listUnmatched(written)).toBe(unmatched)
  const before = await load([written])
  const advised = followAdvice(written, before.warnings)
  expect(await listUnmatched(...advised)).toBe('')
  const after = await load(advised)
  const listForms = ({ policies }: typeof before) =>
    policies.filter(({ name }) => name === 'p').map(({ autogen }) => autogen)
  expect(listForms(after)).toEqual(listForms(before))
  expect(after.warnings.filter(({ path }) => path.includes('autogen'))).toEqual([])
})

test.each<[string, AdvisedPolicy]>([
  ['only warns', policy(PODS, UNPRIVILEGED, { validationActions: ['Warn'] })],
  ['matches every subresource', policy('* core pods/*', [UNPRIVILEGED, SMALL])],
  [
    'excludes the subresource',
    withConstraints(policy(PODS, SMALL), { excludeResourceRules: [toRule('* core pods/resize')] }),
  ],
  ['reads ephemeral containers, and so matches them', policy(PODS, UNPRIVILEGED)],
  [
    'only requires limits',
    policy(PODS, "object.spec.containers.all(c, has(c.resources) && 'cpu' in c.resources.limits)"),
  ],
  [
    'reads the limit of a GPU',
    policy(PODS, "object.spec.containers.all(c, c.resources.limits['a.io/gpu'] == '1')"),
  ],
  ['counts containers', policy(NEW_PODS, 'size(object.spec.containers.filter(c, c.tty)) < 3')],
  [
    "reads a template's resources",
    policy(DEPLOYMENTS, SMALL.replace('spec', 'spec.template.spec')),
  ],
  ['reads the replicas of what has no scale', policy('* apps daemonsets', FEW)],
  ['reads a fixed field of a Pod', policy(NEW_PODS, 'object != null && !has(object.spec.hostPID)')],
  ['reads a name', policy('CREATE * *', "has(object.metadata) && object.metadata.name != 'a'")],
  ['reads a role', policy('CREATE * rolebindings', "object.roleRef.name != 'admin'")],
  [
    "reads a Job's images",
    policy('CREATE core,batch jobs', "object.spec.template.spec.containers[0].image != 'a'"),
  ],
  ['is about a review', policy('CREATE * tokenreviews', "object.spec.token != ''")],
  ['is about deletion', policy('DELETE core pods', "oldObject.status.phase != 'Running'")],
  [
    'has conditions on the status and on what changed',
    policy(PODS, LABELLED, {
      matchConditions: named(
        ['a', "object.status.phase != 'Failed'"],
        ['b', 'object.spec != oldObject.spec'],
      ),
    }),
  ],
  [
    'has a loop variable called object',
    policy(DEPLOYMENTS, `[{'spec': {'replicas': 1}}].all(object, ${FEW})`),
  ],
])('a policy that %s is not warned', async (_, written) => {
  expect(await listUnmatched(written)).toBe('')
})

const ON_RESIZE = `UPDATE core ${RESIZE}`
const other = (rule: string, expression: string, spec = {}) => policy(rule, expression, spec, 'q')

test.each<[string, object, string]>([
  ['forbids the subresource', other(ON_RESIZE, 'false'), ''],
  ['reads nothing under a wildcard', other('* * */*', "request.userInfo.username != 'a'"), RESIZE],
  ['reads another field', other(ON_RESIZE, `${ALL}.all(c, c.image != 'a')`), RESIZE],
  ['only audits', other(ON_RESIZE, SMALL, { validationActions: ['Audit'] }), RESIZE],
  ['matches another operation', other(`CREATE core ${RESIZE}`, SMALL), RESIZE],
  ['selects fewer Pods', withConstraints(other(ON_RESIZE, SMALL), SELECTOR), RESIZE],
  [
    'is for one namespace',
    {
      ...other(ON_RESIZE, SMALL),
      kind: 'NamespacedValidatingPolicy',
      metadata: { name: 'q', namespace: 'shop' },
    },
    RESIZE,
  ],
])('whether the warning stays beside a policy that %s', async (_, second, unmatched) => {
  expect(await listUnmatched(policy(PODS, SMALL), second)).toBe(unmatched)
})

const EXCEPTION = {
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'e', namespace: 'shop' },
  spec: { policyRefs: [{ kind: 'ValidatingPolicy', name: 'p' }], allowedValues: ['a'] },
}

test.each<[string, object[], string]>([
  [
    'autogen and exceptions',
    [policy(PODS, [LABELLED, SMALL]), EXCEPTION],
    'the policy reads spec.containers[*].resources but does not match pods/resize, so a resize bypasses the policy: copy the policy within this file, since a second rule would turn off autogen; give the copy another name, replace its rules with {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods/resize]}, keep only validations[1], and name the copy in the exceptions of the policy',
  ],
  [
    'the user',
    [policy(NEW_PODS, OWNED)],
    `add the match condition "object.metadata[?'labels'][?'a.io/owner'] != oldObject.metadata[?'labels'][?'a.io/owner']"`,
  ],
  [
    'a test of the operation',
    [policy(PODS, `request.operation != 'CREATE' || ${SMALL}`)],
    'its tests of request.operation must not skip this request',
  ],
  [
    'what a Scale lacks',
    [policy(DEPLOYMENTS, `${LABELLED} || ${FEW}`)],
    'write spec.?replicas.orValue(0) for spec.replicas; a Scale does not have metadata.labels.team, so read that',
  ],
])('the advice takes account of %s', async (_, documents, text) => {
  const { warnings } = await load(documents, { exceptions: ANY_REACH })
  expect(warnings.at(-1)).toMatchObject({
    path: 'spec.matchConstraints.resourceRules[0]',
    message: expect.stringContaining(text),
  })
})

test('a value that may come from millions of fields is still followed', async () => {
  const variables = Array.from({ length: 30 }, (_, at): [string, string] => {
    const last = at === 0 ? 'object.spec.containers[0].resizePolicy' : `variables.v${at - 1}`
    return [`v${at}`, `request.dryRun ? ${last}.a : ${last}.b`]
  })
  const written = policy(PODS, 'variables.v29 == 1', { variables: named(...variables) })
  expect(await listUnmatched(written)).toBe(RESIZE)
})
