import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { describeApplied } from '#cli/commands/doctor/applied.ts'
import { checkCoverage } from '#cli/commands/doctor/coverage.ts'
import { checkIsLast } from '#cli/commands/doctor/later-webhooks.ts'
import { checkOrder } from '#cli/commands/doctor/order.ts'
import { loadDeployment } from '#cli/common/deployment.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'
import { isTwin } from '#shared/tools/webhook/verified-list/twin.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { exempting } from '#test/shared/tools/webhook/verified-list/filter-setup.ts'
import {
  exception,
  matching,
  rule,
} from '#test/shared/tools/webhook/verified-list/passing/documents.ts'
import { CONFIG, type Edit, edit, folder, useDoctorProject, webhooks } from '../doctor-setup.ts'
import { diagnose, PINNING, SAME } from './coverage-setup.ts'

useDoctorProject()

const turn = (isOn: boolean) =>
  writeFile(
    path.join(folder, 'countersign.yaml'),
    `exceptions: { clusterWide: [default] }\n${CONFIG}${isOn ? '    replacements: {}\n' : ''}`,
  )

describe('under replacements', () => {
  const NAMESPACED: Edit = ['object.metadata.name', 'request.namespace']
  const UNASKED = /^warn: .*the verified list is not used/

  test.each<[string, [boolean, boolean], Edit, RegExp]>([
    ['current webhooks cover all', [true, true], SAME, /^ok/],
    ['webhooks from before the key get a warning', [false, true], SAME, UNASKED],
    ['so do those of an older policy', [true, true], ['"taken"', '"gone"'], UNASKED],
    [
      'a condition that the files lack fails',
      [true, false],
      SAME,
      /^fail.*not-listed" is out of date/,
    ],
  ])('%s', async (_, [before, after], change, expected) => {
    await Promise.all([edit(PINNING, NAMESPACED), turn(before)])
    const applied = await webhooks()
    await Promise.all([edit(PINNING, NAMESPACED, change), turn(after)])
    expect(await diagnose(checkCoverage, applied)).toMatch(expected)
    expect(await diagnose(checkOrder, applied)).not.toMatch(/^(fail|warn)/)
  })

  type Change = (twin: Webhook) => Webhook[]
  const OTHER_TWIN = /^warn: .*the twin is missing or changed/

  test.each<[string, Change, RegExp]>([
    ['is no gap', (twin) => [twin], /^ok/],
    ['is missed', () => [], OTHER_TWIN],
    [
      'is named if it gets fewer Pods',
      (twin) => [{ ...twin, objectSelector: { matchLabels: { a: 'b' } } }],
      OTHER_TWIN,
    ],
    [
      'is named if its condition differs',
      (twin) => [JSON.parse(JSON.stringify(twin).replace("contains('@')", "contains(':')"))],
      OTHER_TWIN,
    ],
    [
      'is named if it fails closed',
      (twin) => [{ ...twin, failurePolicy: 'Fail' }],
      /^warn: .*the twin fails closed/,
    ],
  ])('the twin of a webhook that pins %s', async (_, change, expected) => {
    const policyRefs = [{ kind: 'ImageValidatingPolicy', name: 'names' }]
    const vendor = exempting(['vendor.test/*'], { policyRefs })
    await writeFile(path.join(folder, 'policies/vendor.yaml'), JSON.stringify(vendor))
    const block = printedBlock([`sha256:${'b'.repeat(64)}`], ['blocked.test/web'])
    await writeFile(path.join(folder, 'policies/block.yaml'), JSON.stringify(block))
    await Promise.all([edit(PINNING, NAMESPACED), turn(true)])
    const [pinning, ...others] = JSON.parse(await webhooks('-o', 'json')).items
    const changed = pinning.webhooks.flatMap((each: Webhook) =>
      isTwin(each) ? change(each) : each,
    )
    const items = [{ ...pinning, webhooks: changed }, ...others]
    expect(await diagnose(checkCoverage, JSON.stringify({ items }))).toMatch(expected)
  })

  const same: Change = (twin) => [twin]

  // biome-ignore format: one row per line
  test.each<[string, boolean, Change, RegExp]>([
    ['current webhooks cover all', true, same, /^ok/],
    ['webhooks from before the key get a warning', false, same, /^warn: .*the digest map is not used/],
    ['a webhook without its twin fails', true, () => [], /^fail: .*no twin gets the Pods/],
    ['a twin that fails closed is named', true, (twin) => [{ ...twin, failurePolicy: 'Fail' }], /^warn: .*no Pod that names a tag/],
  ])('under replacements.tags, %s', async (_, tags, change, expected) => {
    const write = (isOn: boolean) =>
      writeFile(path.join(folder, 'countersign.yaml'), `${CONFIG}    replacements: {tags: ${isOn}}\n`)
    await Promise.all([edit(PINNING, NAMESPACED, ['verifyDigest: false', 'verifyDigest: true']), write(tags)])
    const [pinning, ...others] = JSON.parse(await webhooks('-o', 'json')).items
    const changed = pinning.webhooks.flatMap((each: Webhook) => (isTwin(each) ? change(each) : each))
    await write(true)
    const items = [{ ...pinning, webhooks: changed }, ...others]
    expect(await diagnose(checkCoverage, JSON.stringify({ items }))).toMatch(expected)
  })

  test.each([
    ['vault', []],
    ['zzzz', [expect.stringMatching(`${SYNC_SAYS.staysUnpinned('inject.example.com', 'zzzz')}$`)]],
  ])(
    'a Pod webhook in the configuration %s is named only if it sorts later',
    async (name, expected) => {
      await Promise.all([edit(PINNING, NAMESPACED), turn(true)])
      const { deployment } = await loadDeployment(path.join(folder, 'countersign.yaml'), () => {})
      const cluster = deployment.config.clusters[0]!
      const { items } = JSON.parse(await webhooks('-o', 'json'))
      const [{ rules }] = items[0].webhooks
      const other = {
        ...items[0],
        metadata: { name },
        webhooks: [{ name: 'inject.example.com', rules }],
      }
      const applied = await describeApplied([...items, other], deployment, cluster)
      expect(checkIsLast({ cluster, applied }).map(({ found }) => found)).toEqual(expected)
    },
  )
})

describe('the check of coverage, for ValidatingPolicies under replacements', () => {
  const WEB = [rule("object.metadata.name != 'a'")]
  const TIMED = [rule('time.now().getHours() < 18')]
  const unchanged = (text: string) => text
  const EARLIER = /^warn: .*uses an outdated copy of the policies/
  const OUT_OF_DATE = /^fail: .*not-passing" is out of date/

  /** The files when the webhooks were applied and now. Undefined stands for `WEB` without replacements. */
  // biome-ignore format: one row per line
  test.each<[string, object[] | undefined, object[] | undefined, (text: string) => string, RegExp]>([
    ['no change', [...WEB, rule('true', matching({ resources: ['services'] }), 'q')], [...WEB, rule('true', matching({ resources: ['services'] }), 'q')], unchanged, /^ok/],
    ['a stricter policy', WEB, [rule('false')], unchanged, EARLIER],
    ['an added exception', WEB, [...WEB, exception('true')], unchanged, EARLIER],
    ['a policy that no longer qualifies', WEB, TIMED, unchanged, OUT_OF_DATE],
    ['replacements turned on', undefined, WEB, unchanged, /^warn: .*the verified list is not used/],
    ['replacements turned off', WEB, undefined, unchanged, OUT_OF_DATE],
    ['an edited copy of the policy', WEB, WEB, (text) => text.replace("!= 'a'", "!= 'b'"), OUT_OF_DATE],
    ['an edited test of the owner', WEB, [rule('false')], (text) => text.replace('.orValue(false))', '.orValue(true))'), OUT_OF_DATE],
  ])('%s', async (_, before, after, change, expected) => {
    const write = async (documents: object[] | undefined) => {
      const text = (documents ?? WEB).map((each) => JSON.stringify(each)).join('\n---\n')
      await writeFile(path.join(folder, 'policies/rules.yaml'), text)
      await turn(documents !== undefined)
    }
    await write(before)
    const applied = change(await webhooks('-o', 'json'))
    await write(after)
    expect(await diagnose(checkCoverage, applied)).toMatch(expected)
  })
})
