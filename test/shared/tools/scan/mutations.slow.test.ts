import { expect, test } from 'vitest'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { API_SERVER } from '#shared/tools/scan/report.ts'
import {
  BROKEN_PATCH,
  mutatingPolicy,
  PREPEND_CACHE,
  setTeam,
  TAG_WIDGETS,
  WIDGET,
  WIDGET_CRD,
  webDeployment,
  webPod,
} from './mutations.ts'
import { about, binding, policy, scanned, validatingPolicy, yamlOf } from './scanned.ts'

const HAS_TEAM = 'object.metadata.?labels.team.orValue("") == "shop"'
const NEEDS = validatingPolicy('needs', HAS_TEAM)
const ADD = mutatingPolicy('add', setTeam())
const CACHED = {
  ...validatingPolicy('cached', 'images.containers.all(i, i.startsWith("cache.test/"))', {
    attestors: [],
    matchImageReferences: [{ glob: '*' }],
    validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
  }),
  kind: 'ImageValidatingPolicy',
}
const BY_LABEL = {
  matchConstraints: {
    ...ADD.spec.matchConstraints,
    namespaceSelector: { matchLabels: { a: 'b' } },
  },
}
const when = (expression: string) => ({ matchConditions: [{ name: 'when', expression }] })
const reading = (value: string, spec = {}) => [mutatingPolicy('add', setTeam(value), spec), NEEDS]
const unknown = (why: string) => [
  `unknown ${API_SERVER}: MutatingPolicy \\w+ may change the object: .*${why}`,
]
const copyLater = (spec: object) => [
  mutatingPolicy('a', setTeam('object.spec.?hostname.orValue("none")'), spec),
  mutatingPolicy('b', 'Object{spec: Object.spec{hostname: "shop"}}'),
  NEEDS,
]

type Row = [
  name: string,
  policies: object[],
  findings: string[],
  more?: Partial<ScanInput> & { object?: object },
]

test.each<Row>([
  ['a ValidatingPolicy judges the mutated Pod', [ADD, NEEDS], []],
  ['it judges the mutated template', [ADD, NEEDS], [], { object: webDeployment() }],
  [
    'a native policy judges it',
    [ADD, policy('native', HAS_TEAM, about(['pods'])), binding('native')],
    [],
  ],
  [
    'an image policy judges the rewritten image',
    [mutatingPolicy('cache', PREPEND_CACHE), CACHED],
    [],
  ],
  ['the API server validates the result', reading('"not a label"'), [`fail ${API_SERVER}`]],
  [
    'a namespaced policy runs last',
    [{ ...ADD, kind: 'NamespacedMutatingPolicy' }, mutatingPolicy('z', setTeam('"z"')), NEEDS],
    [],
  ],
  ['a policy runs once', copyLater({}), ['fail needs']],
  ['IfNeeded sees a later change', copyLater({ reinvocationPolicy: 'IfNeeded' }), []],
  [
    'an error fails, and hides no other finding',
    [mutatingPolicy('needs', BROKEN_PATCH), NEEDS],
    ['fail mpol:needs', 'fail needs'],
  ],
  [
    'an ignored error warns',
    [mutatingPolicy('add', BROKEN_PATCH, { failurePolicy: 'Ignore' })],
    ['warn add'],
  ],
  ['--only keeps the mutations', [ADD, NEEDS], [], { only: ['needs'] }],
  ['--skip leaves one out', [ADD, NEEDS], ['fail needs'], { skip: ['add'] }],
  ['--skip-kind leaves all out', [ADD, NEEDS], ['fail needs'], { skipKinds: ['MutatingPolicy'] }],
  ['the user is unknown', reading('request.userInfo.username'), unknown('--user')],
  [
    'the user is unknown for a template',
    reading('request.userInfo.username'),
    unknown('--user'),
    { object: webDeployment(), hasControllers: false },
  ],
  [
    'a condition on the user is unknown',
    reading('"shop"', when('request.userInfo.username == "a"')),
    unknown('--user'),
  ],
  [
    'the Namespace is unknown',
    reading('namespaceObject.metadata.labels.team'),
    unknown('Namespace'),
  ],
  ['a namespace selector is unknown', reading('"shop"', BY_LABEL), unknown('Namespace')],
  [
    'it is unknown under Ignore too',
    reading('"shop"', { ...BY_LABEL, failurePolicy: 'Ignore' }),
    unknown('Namespace'),
  ],
  [
    'a false condition decides without it',
    reading('"shop"', { ...BY_LABEL, ...when('has(object.spec.hostname)') }),
    ['fail needs'],
  ],
  [
    'a lookup is unknown',
    reading('resource.Get("v1", "configmaps", "a", "b").data.team', { failurePolicy: 'Ignore' }),
    unknown('a/b'),
  ],
  [
    'a guess that a second mutation reads is unknown',
    [mutatingPolicy('add', [setTeam(), setTeam('object.spec.priority')])],
    unknown('PriorityClass'),
  ],
  [
    'a patch that tests a guess is unknown',
    [mutatingPolicy('add', '[JSONPatch{op: "test", path: "/spec/priority", value: 0}]')],
    unknown('PriorityClass'),
  ],
  [
    'an update of a Pod needs the stored one',
    [mutatingPolicy('cache', PREPEND_CACHE)],
    unknown('--old'),
    { operation: 'UPDATE' },
  ],
  [
    'a list without its CRD is unknown',
    [TAG_WIDGETS],
    unknown('CustomResourceDefinition'),
    { object: WIDGET },
  ],
  [
    'a list is merged by its CRD',
    [
      TAG_WIDGETS,
      WIDGET_CRD,
      validatingPolicy('two', 'object.spec.tags.size() == 2', about(['widgets'])),
    ],
    [],
    { object: WIDGET },
  ],
])(
  'under MutatingPolicies, %s',
  async (_, policies, expected, { object = webPod(), ...more } = {}) => {
    const report = await scanned(yamlOf(object), policies, more)
    expect(report.faults).toEqual([])
    const found = report.objects.flatMap(({ findings }) =>
      findings.map((each) => `${each.verdict} ${each.policy}: ${each.message}`),
    )
    expect(found).toEqual(expected.map((each) => expect.stringMatching(each)))
    if (expected.length === 0) expect(report.objects[0]?.skipped).toEqual([])
  },
)
