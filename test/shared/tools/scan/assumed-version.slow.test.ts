import { describe, expect, test } from 'vitest'
import { OVENS } from '#test/shared/tools/apiserver/kinds/objects/samples.ts'
import { play } from '#test/shared/tools/apiserver/play.ts'
import { object, pod } from './objects.ts'
import { about, binding, policy, scanned, yamlOf } from './scanned.ts'

const STATE = "state the cluster's version with --kubernetes"
const ANY = policy('any', 'true')
const onPods = (expression: string, more: object = {}) =>
  policy('p', expression, { ...about(['pods']), ...more })
const WITH_IMAGE = pod({ volumes: [{ name: 'a', image: { reference: 'model:latest' } }] })
const WITH_ALIAS = pod({ hostAliases: [{ ip: '192.0.2.05' }], hostPID: true })
const LENIENT = 'object.spec.restartPolicy.orValue("") == "Always"'

async function findingsOf(manifest: object, rule: object, minor?: number) {
  const { faults, objects } = await scanned(yamlOf(manifest), [rule], { minor })
  expect(faults).toEqual([])
  return objects
    .flatMap(({ findings }) => findings)
    .map(({ verdict, policy, message }) => `${verdict} ${policy}: ${message}`)
}

describe('a scan without a stated version', () => {
  test.each<[string, object, object, RegExp[]]>([
    [
      'shows policies an image volume, with its default',
      WITH_IMAGE,
      onPods('!object.spec.volumes.exists(v, v.?image.pullPolicy.orValue("") == "Always")'),
      [/^fail p: /],
    ],
    [
      'evaluates a running Pod of the newest version',
      { ...pod({ hostPID: true }), status: { resources: {}, volumeHealth: [] } },
      onPods('!has(object.spec.hostPID)'),
      [/^fail p: /],
    ],
    [
      'reads the CRD of a dump',
      { ...OVENS, status: { observedGeneration: 1, conditions: [{ observedGeneration: 1 }] } },
      ANY,
      [],
    ],
    [
      'names the version that allows what fails',
      object('Service', '3d', { spec: { ports: [{ port: 80 }] } }),
      ANY,
      [new RegExp(`^fail .*1.35 is assumed, and 1.36 allows this: ${STATE}$`)],
    ],
    [
      'names no version for what every version denies',
      object('Service', '3.d', { spec: { ports: [{ port: 80 }] } }),
      ANY,
      [/^fail (?!.*Kubernetes)/],
    ],
    [
      'names the version that denies an object, and still evaluates the policies',
      WITH_ALIAS,
      onPods('!has(object.spec.hostPID)'),
      [new RegExp(`^unknown .*from Kubernetes 1.36 on.*hostAliases.*${STATE}$`), /^fail p: /],
    ],
    [
      'names the version that has a field',
      pod({ volumes: [{ name: 'a', emptyDir: { mode: 448 } }] }),
      ANY,
      [/^unknown .*emptyDir.mode is not modelled for Kubernetes 1.37/],
    ],
    [
      'cannot tell about an expression that fails on a later version',
      pod(),
      onPods(LENIENT),
      [/^unknown p: validations\[0\] may fail on Kubernetes 1.37/],
    ],
    [
      'cannot tell about such a variable',
      pod(),
      onPods('variables.v', { variables: [{ name: 'v', expression: LENIENT }] }),
      [/^unknown p: variables.v may fail on Kubernetes 1.37/],
    ],
    [
      'fails an expression that fails on every version',
      pod(),
      onPods('object.spec.hostPID.orValue(false)'),
      [/^fail p: .*no such key/],
    ],
  ])('%s', async (_, manifest, rule, expected) => {
    const findings = await findingsOf(manifest, rule)
    expect(findings).toEqual(expected.map((each) => expect.stringMatching(each)))
  })

  test.each([
    ['an address with a leading zero', WITH_ALIAS, ANY],
    ['orValue on a plain value', pod(), onPods(LENIENT)],
  ])('gives advice that settles %s', async (_, manifest, rule) => {
    const verdicts = async (minor: number) =>
      (await findingsOf(manifest, rule, minor)).map((each) => each.split(' ')[0])
    expect([await verdicts(35), await verdicts(37)]).toEqual([[], ['fail']])
  })

  test('names the version that compiles a policy', async () => {
    const { faults } = await scanned(yamlOf(pod()), [onPods('has(object.metadata.`name`)')])
    expect(faults[0]?.message).toContain(`1.37 allows this: ${STATE}`)
  })

  test('names the version whose Pod Security Standards allow a Pod', async () => {
    const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' }
    const sysctls = [{ name: 'net.ipv4.tcp_notsent_lowat', value: '1' }]
    const { exitCode, notices } = await scanned(
      yamlOf(pod({ securityContext: { sysctls } }, {}, { namespace: 'shop' })),
      [ANY, object('Namespace', 'shop', {}, { labels })],
    )
    expect(exitCode).toBe(1)
    expect(notices.map(({ message }) => message).join()).toMatch(/not 1.37, whose Pod Security/)
  })
})

test.each([
  ['!(object.spec.containers == "")', 'unknown pass unknown'],
  ['!(object.spec.securityContext == [])', 'unknown pass unknown'],
  ['object.spec.containers != ""', 'pass pass pass'],
  ['!(object.spec.containers == null || object.spec.containers == [])', 'pass pass pass'],
  ['object.spec.containers == "" || object.spec.securityContext == {}', 'pass pass pass'],
])('without a version, on 1.36 and on 1.37, %s gets: %s', async (expression, expected) => {
  const verdicts: string[] = []
  for (const minor of [undefined, 36, 37]) {
    const [finding = 'pass'] = await findingsOf(pod(), onPods(expression), minor)
    verdicts.push(finding.replace(/ .*/, ''))
  }
  expect(verdicts.join(' ')).toBe(expected)
})

test('a stated version that lacks a field is named as the cause', async () => {
  const running = yamlOf({ ...pod(), status: { resources: {} } })
  const { exitCode, notices } = await scanned(running, [ANY], { minor: 34 })
  expect(exitCode).toBe(1)
  expect(notices.map(({ message }) => message)).toContain(
    'the cluster has Kubernetes 1.34, and not 1.35, which added the field status.resources',
  )
})

test.each([
  ['an object that a later version denies', WITH_ALIAS, 'true', 'undecided'],
  ['an expression that fails on a later version', pod(), LENIENT, 'undecided'],
  ['such an object that a policy denies', WITH_ALIAS, 'false', 'refused'],
  ['an object that every version admits', WITH_IMAGE, 'true', 'admitted'],
])('a simulation without a stated version, of %s', async (_, manifest, expression, verdict) => {
  const cluster = [onPods(expression), binding('p')]
  const result = await play(cluster, { object: manifest }, { minor: undefined })
  expect([result.verdict, result.notModelled?.includes(STATE) ?? false]).toEqual([
    verdict,
    verdict === 'undecided',
  ])
})

describe('a policy with the name of a static one', () => {
  const STATIC = policy('a.static.k8s.io', 'true')

  test.each([
    [undefined, 2],
    [36, 0],
    [37, 2],
  ])('among the scanned files gives version %s the exit code %i', async (minor, exitCode) => {
    const { faults, ...report } = await scanned(yamlOf(STATIC, pod()), [ANY], { minor })
    expect(report.exitCode).toBe(exitCode)
    expect(faults.map(({ message }) => /reserved.*--policies/.test(message))).toEqual(
      exitCode === 0 ? [] : [true],
    )
  })

  test('is evaluated as a part of the cluster', async () => {
    expect(await findingsOf(pod(), policy('a.static.k8s.io', 'false'), 37)).toEqual([
      expect.stringMatching(/^fail a.static.k8s.io: /),
    ])
  })

  test.each([
    [35, 'CREATE', 201, 0],
    [36, 'CREATE', 201, 1],
    [37, 'CREATE', 422, 0],
    [37, 'UPDATE', 200, 1],
  ])('gets from 1.%i on %s the code %i and %i warnings', async (minor, operation, code, count) => {
    const stored = operation === 'UPDATE' ? STATIC : undefined
    const { status, warnings } = await play([], { operation, object: STATIC, stored }, { minor })
    expect([status.code, warnings.length]).toEqual([code, count])
  })
})
