import { expect, test } from 'vitest'
import { STAND_IN_SETTINGS } from '#shared/policy/document/stand-in.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { createKyvernoJudge } from '#shared/tools/scan/kyverno/judge.ts'
import { formatField } from '#shared/tools/scan/names.ts'
import { POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'
import { manifest } from '#test/shared/tools/apiserver/input/manifests.ts'
import { scanned, validatingPolicy, yamlOf } from '../scanned.ts'

const TAG = 'shop.test/web:1'
const DIGEST = `sha256:${'a'.repeat(64)}`
const IMAGE = 'spec.containers[0].image'
const POD_ONLY = { autogen: { podControllers: { controllers: [] } } }

const spec = { containers: [{ name: 'web', image: TAG }] }
const POD = manifest('v1', 'Pod', 'web', { spec })
const CRON_JOB = manifest('batch/v1', 'CronJob', 'web', {
  spec: {
    schedule: '@daily',
    jobTemplate: { spec: { template: { spec: { ...spec, restartPolicy: 'Never' } } } },
  },
})

const images = (name: string, expression: string, mutateDigest: boolean) => {
  const validationConfigurations = { mutateDigest, verifyDigest: false, required: false }
  return policyDocument(
    {
      validationConfigurations,
      validations: [{ expression }],
      matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] },
    },
    name,
  )
}
const PINNING = images('pinning', 'true', true)
const CLOSED = images('closed', 'images.containers.size() == 0', false)
const rule = (test: string, more: object = POD_ONLY) =>
  validatingPolicy('rule', `object.spec.containers.all(c, ${test})`, more)
const exception = (image: string, name = 'closed', kind = 'ImageValidatingPolicy') =>
  manifest('policies.kyverno.io/v1', 'PolicyException', 'e', {
    spec: { policyRefs: [{ kind, name }], images: [image] },
  })
const VERSION = "c.image.endsWith(':1')"
const LISTED = 'c.image in exceptions.allowedImages'

// biome-ignore format: one row per line
test.each<[name: string, object: object, policies: object[], expected: string[], pin?: string]>([
  ['a rule for versions passes', POD, [PINNING, rule(VERSION)], []],
  ['a ban of the tag fails at the image', POD, [PINNING, rule(`!${VERSION}`)], [`fail rule ${IMAGE}`]],
  ['a rule for any digest passes', POD, [PINNING, rule("c.image.contains('@')")], []],
  ['a rule that names a digest is unknown', POD, [PINNING, rule(`!c.image.endsWith('${DIGEST}')`)], [`unknown rule ${IMAGE}`]],
  ['a list with the tag passes', POD, [PINNING, rule(LISTED), exception(TAG, 'rule', 'ValidatingPolicy')], []],
  ['a list with a digest is unknown', POD, [PINNING, rule(LISTED), exception(`${TAG}@${DIGEST}`, 'rule', 'ValidatingPolicy')], [`unknown rule ${IMAGE}`]],
  ['a rule that reads the user is still unknown', POD, [PINNING, rule(`${VERSION} && request.userInfo.username != 'x'`)], ['unknown rule']],
  ['an exception for a digest of the tag is unknown', POD, [CLOSED, exception(`${TAG}@${DIGEST}`)], [`unknown closed ${IMAGE}`]],
  ['an exception for a digest of another image changes nothing', POD, [CLOSED, exception(`shop.test/api@${DIGEST}`)], [`fail closed ${IMAGE}`]],
  ['a rule for versions passes a template that keeps its tag', CRON_JOB, [PINNING, rule(VERSION, {})], []],
  ['it fails a template that gets pinned', CRON_JOB, [PINNING, rule(VERSION, {})], ['fail rule'], 'workloads'],
  ['it fails the Pods of that template too', CRON_JOB, [PINNING, rule(VERSION)], ['fail rule'], 'workloads'],
])('without a registry, %s', async (...[, object, policies, expected, pin = 'pods']) => {
  const load = { ...STAND_IN_SETTINGS, exceptions: ANY_REACH, defaultNamespace: 'default' }
  const settings = { load, now: 0, cluster: { name: 'prod', pin } }
  const namespace = manifest('v1', 'Namespace', 'default')
  const { objects, faults } = await scanned(yamlOf(object), [...policies, namespace], {}, {
    kyverno: (given) => createKyvernoJudge(given, settings),
  })
  const found = objects[0]?.findings
    .filter(({ policy }) => policy !== 'pinning')
    .map(({ verdict, policy, fields }) => {
      const paths = object === POD ? fields.map(({ path }) => formatField(path)) : []
      return [verdict, policy, ...paths].join(' ')
    })
  expect([found, faults]).toEqual([expected, []])
})
