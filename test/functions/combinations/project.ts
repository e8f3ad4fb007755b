import { applying, rewriting } from '#test/fakes/pod-mutations.ts'
import type { World } from '#test/fakes/world.ts'
import type { Random } from '#test/generator/random.ts'
import {
  keyAttestor,
  POD_RULE,
  policyDocument,
  validatingDocument,
} from '#test/shared/policy/documents.ts'

/** Policies of all three kinds, for the repositories below `origin/` and `cache/` of one registry. */
export interface Project {
  policies: object[]
  /** All are for the policy `signed`, and only for the namespace `tools`. */
  exceptions: object[]
  pin: 'workloads' | 'pods'
  onMissing: 'verify' | 'deny'
  /** The rewrite, if there is one, leads to a name that a denying policy verifies. */
  isSound: boolean
  description: string
}

const SIGNATURES = 'verifyImageSignatures(i, [attestors.release])'
const PODS = { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] }
const NO_AUTOGEN = { autogen: { podControllers: { controllers: [] } } }

const hasLabel = (name: string) => `object.metadata.?labels[?'${name}'].hasValue()`
const CONDITIONS = {
  always: 'true',
  jobName: hasLabel('job-name'),
  templateHash: hasLabel('pod-template-hash'),
  controllers: "request.userInfo.username.startsWith('system:serviceaccount:kube-system:')",
  owner: "object.metadata.?ownerReferences.orValue([]).exists(o, o.kind == 'Job')",
  broken: 'object.missing',
}

export function drawProject(random: Random, { keys, registry: { host } }: World): Project {
  const settings = {
    cache: random.pick(['none', 'glob', 'glob', 'policy', 'audit', 'block-list'] as const),
    rewrites: random.chance(0.6),
    hasAutogen: random.chance(0.8),
    relies: random.chance(0.3),
    defaults: random.chance(0.7),
    injects: random.chance(0.5),
    conditions: random.several(2, () =>
      random.pick(Object.keys(CONDITIONS) as (keyof typeof CONDITIONS)[]),
    ),
    pin: random.pick(['workloads', 'pods'] as const),
    onMissing: random.pick(['verify', 'deny'] as const),
    tries: random.chance(0.4),
  }
  const { cache, rewrites, hasAutogen, relies, defaults, injects, conditions, pin, onMissing } =
    settings
  const verifying = (name: string, paths: string[], test: string, more: object = {}) =>
    policyDocument(
      {
        matchConstraints: PODS,
        matchImageReferences: paths.map((path) => ({ glob: `${host}/${path}/*` })),
        attestors: [keyAttestor('release', { data: keys.release })],
        validations: [{ expression: `images.containers.all(i, ${test})` }],
        ...(!hasAutogen && NO_AUTOGEN),
        ...more,
      },
      name,
    )
  // Another failurePolicy gives a MutatingPolicy another webhook.
  const inAnyWebhook = (policy: ReturnType<typeof applying>) => ({
    ...policy,
    spec: { ...policy.spec, failurePolicy: random.pick(['Fail', 'Ignore']) },
  })
  const inContainers = (list: string) => `Object{spec: Object.spec{containers: ${list}}}`
  const signedPaths = cache === 'glob' ? ['origin', 'cache'] : ['origin']
  const forCache = {
    policy: [`${SIGNATURES} > 0`, {}],
    audit: [`${SIGNATURES} > 0`, { validationActions: ['Audit'] }],
    'block-list': [`${SIGNATURES} == 0`, { validationConfigurations: { required: false } }],
  }[cache as string] as [string, object] | undefined
  const policies = [
    verifying('signed', signedPaths, `${SIGNATURES} > 0`),
    forCache && verifying('cached', ['cache'], ...forCache),
    // Nobody meets this policy, and it must stop nobody.
    settings.tries &&
      verifying('tried', ['origin', 'cache'], 'false', { validationActions: ['Audit'] }),
    relies && verifying('relies', signedPaths, "i.contains('/')"),
    injects &&
      inAnyWebhook(
        applying(
          'inject',
          inContainers(
            `[Object.spec.containers{name: 'proxy', image: '${host}/${rewrites && cache === 'policy' ? 'cache' : 'origin'}/proxy:1.0'}]`,
          ),
        ),
      ),
    rewrites && inAnyWebhook(rewriting(`${host}/origin/`, `${host}/cache/`)),
    defaults &&
      inAnyWebhook(
        applying(
          'set-default',
          inContainers(
            "object.spec.containers.map(c, Object.spec.containers{name: c.name, workingDir: '/srv'})",
          ),
        ),
      ),
    defaults &&
      validatingDocument(
        { validations: [{ expression: 'object.spec.containers.all(c, has(c.workingDir))' }] },
        'needs-default',
      ),
  ]
  const exceptions = conditions.map((name, index) => ({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: `let-${index}`, namespace: 'tools' },
    spec: {
      policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }],
      matchConditions: [
        { name: 'when', expression: `request.namespace == 'tools' && ${CONDITIONS[name]}` },
      ],
      images: random.pick([undefined, [`${host}/*/signed:1.0`], [`${host}/*/unsigned:1.0`]]),
    },
  }))
  return {
    policies: policies.filter((each) => typeof each === 'object'),
    exceptions,
    pin,
    onMissing,
    isSound: !rewrites || cache === 'glob' || cache === 'policy',
    description: JSON.stringify({ ...settings, images: exceptions.map(({ spec }) => spec.images) }),
  }
}
