import { describe, expect, test } from 'vitest'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { NOT_ROOT } from '#test/fakes/multi-arch.ts'
import { callFor, podWith, requestFor, said } from '#test/fakes/world.ts'
import { POD_RULE, validatingDocument } from '#test/shared/policy/documents.ts'
import { only, policy, useWorld, world } from '../attestations/setup.ts'
import { workload } from '../pinning/setup.ts'
import {
  ADMITTED,
  aboutConfig,
  decide,
  FAILS_ON_ARM,
  onNode,
  push,
  ROOT_ON_ARM,
  RULE,
} from './config-setup.ts'
import { defaultDeny } from './setup.ts'

useWorld()

const FAILS = /failed: it is false/
const ROOT_ON_WINDOWS = ['linux/amd64', 'windows/amd64 root']
const [AMD, ARM] = [onNode('amd64'), onNode('arm64')]

describe("a rule about an image's config", () => {
  test.each<[string, string[], object, RegExp]>([
    ['passes an index without amd64', ['linux/s390x', 'linux/arm64'], {}, ADMITTED],
    ["fails on the Pod's architecture", ROOT_ON_ARM, ARM, FAILS_ON_ARM],
    ['leaves out another architecture', ROOT_ON_ARM, AMD, ADMITTED],
    ['leaves out amd64 for arm64', ['linux/amd64 root', 'linux/arm64/v8'], ARM, ADMITTED],
    ["reads all if the index lacks the Pod's", ['linux/amd64', 'linux/arm/v7 root'], ARM, FAILS],
    ['reads all if a node may lack the variant', ['linux/amd64/v4', 'linux/386 root'], AMD, FAILS],
    ['reads another name of the architecture', ['linux/arm64', 'Linux/aarch64 root'], ARM, FAILS],
    ['reads a second image of one platform', ['linux/amd64', 'linux/amd64 root'], AMD, FAILS],
    ['reads an image without a platform', ['linux/amd64', ' root'], AMD, FAILS],
    ['leaves out Windows', ROOT_ON_WINDOWS, {}, ADMITTED],
    ["reads Windows by the Pod's os", ROOT_ON_WINDOWS, { os: { name: 'windows' } }, FAILS],
    [
      'reads Windows by the selector',
      ROOT_ON_WINDOWS,
      { nodeSelector: { 'kubernetes.io/os': 'windows' } },
      FAILS,
    ],
    ['reads an index that has only Windows', ['windows/amd64 root'], {}, FAILS],
    ['leaves out attestations', ['linux/amd64', 'unknown/unknown root'], {}, ADMITTED],
    ['leaves out what the registry lacks', ['linux/amd64 gone', 'linux/arm64'], {}, ADMITTED],
    ['cannot pass if it lacks all', ['linux/amd64 gone'], {}, /error: .*has no image of index/],
  ])('%s', async (_, entries, spec, expected) => {
    expect(await decide([(await push(entries)).pinned], spec)).toMatch(expected)
  })

  test('reads a platform that only the second image has', async () => {
    const [first, second] = [await push(['linux/amd64']), await push(ROOT_ON_ARM)]
    expect(await decide([first.pinned, second.pinned])).toMatch(FAILS_ON_ARM)
  })

  const IS_AMD = "images.containers.all(i, getImageData(i).config.architecture == 'amd64')"
  const DATA = { name: 'all', expression: 'images.containers.map(i, getImageData(i).config)' }
  test.each<[string, object, RegExp]>([
    ['reads amd64 alone if it reads the architecture', only(IS_AMD), ADMITTED],
    [
      'does so if it reads the system through a variable',
      {
        variables: [DATA],
        ...only("variables.all.all(c, c['os'] == 'linux' && c.config.Labels.user != 'root')"),
      },
      ADMITTED,
    ],
    [
      'reads every platform beside such a rule',
      { validations: [{ expression: IS_AMD }, ...only(RULE).validations] },
      FAILS_ON_ARM,
    ],
    [
      "reads every platform if the system is the Pod's",
      only(`!has(object.spec.os) && ${RULE}`),
      FAILS_ON_ARM,
    ],
  ])('%s', async (_, spec, expected) => {
    const { pinned } = await push(ROOT_ON_ARM)
    expect(await decide([pinned], {}, [aboutConfig(spec)])).toMatch(expected)
  })

  const OF_POD = `object.spec.containers.map(c, c.image).all(i, ${NOT_ROOT.replace('getImageData', 'image.GetMetadata')})`
  test.each<[string, object]>([
    ['validation', only(OF_POD)],
    [
      'match condition',
      { matchConditions: [{ name: 'root', expression: `!${OF_POD}` }], ...only('false') },
    ],
  ])("holds for each platform in a ValidatingPolicy's %s", async (_, spec) => {
    const engine = await world.engine([JSON.stringify(validatingDocument(spec))])
    const validate = async (entries: string[]) => {
      const request = requestFor(podWith([(await push(entries)).pinned]))
      return said(await engine.validate(request, callFor({ scope: 'vpol' })))
    }
    expect(await validate(ROOT_ON_ARM)).toMatch(FAILS)
    expect(await validate(['linux/amd64', 'linux/arm64'])).toBe('admitted')
  })

  test("leaves a signer's policy one for default deny", async () => {
    const index = await push(['linux/s390x', 'linux/arm64'])
    await signImage(index.target, index, [world.signers.release], 'tag')
    const signed = 'verifyImageSignatures(i, [attestors.release]) > 0'
    const signer = policy(only(`images.containers.all(i, ${NOT_ROOT} && ${signed})`))
    expect(await decide([index.pinned], {}, [signer, defaultDeny()])).toBe('admitted')
  })

  test("is evaluated when an update changes only a template's architecture", async () => {
    const { pinned } = await push(ROOT_ON_ARM)
    const resourceRules = [{ ...POD_RULE, apiGroups: ['apps'], resources: ['deployments'] }]
    const engine = await world.engine([aboutConfig({ matchConstraints: { resourceRules } })])
    const on = (node: object) => ({
      ...workload('Deployment', pinned),
      spec: { template: { spec: { containers: [{ name: 'app', image: pinned }], ...node } } },
    })
    const update = async (from: object, to: object) => {
      const request = requestFor(on(to), { operation: 'UPDATE', oldObject: on(from) })
      return said(await engine.validate(request, callFor()))
    }
    expect(await update(AMD, ARM)).toMatch(FAILS_ON_ARM)
    expect(await update(ARM, AMD)).toBe('admitted')
  })
})
