import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  CONFIG,
  type Diagnostics,
  deploy,
  doctor,
  folder,
  useDoctorProject,
} from './doctor-setup.ts'

useDoctorProject()

describe('doctor with a registry', () => {
  let world: World
  let signed: PushedImage
  beforeAll(async () => {
    world = await createWorld()
    signed = await world.push('shop/signed', ['release'])
    await world.push('shop/unsigned', [])
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())

  interface Setting {
    /** The repository of `--image`; without it, doctor makes one up. */
    image?: string
    error?: InjectedFailure
    on?: RegExp
    action?: string
    mode?: string
    isAllowed?: boolean
    /** A policy on trial pins no tag, so only such an image reaches the registry in an image review. */
    hasDigest?: boolean
  }

  async function statuses(setting: Setting, errors?: Diagnostics) {
    const { image, error, on = /./, action = 'Deny', mode = 'enforce', isAllowed = true } = setting
    const { host } = world.registry
    const spec = `  validationActions: [${action}]\n  matchImageReferences: [{ glob: "${host}/shop/*" }]`
    await writeFile(path.join(folder, 'policies/names.yaml'), policyText(world.keys, { spec }))
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      `${CONFIG}    mode: ${mode}
    imageReview: true
registries: { plainHttp: [${isAllowed ? `"${host}"` : ''}] }
`,
    )
    if (error !== undefined) world.registry.failures.add(error, { on })
    const named = setting.hasDigest ? signed.pinned : `${host}/shop/${image}:1.0`
    const args = image === undefined ? [] : ['--image', named]
    const { code, of } = await doctor(await deploy(errors), ...args)
    return [code, of('validate')?.status, of('image-review')?.status]
  }

  testVariants(
    [
      { name: 'has the image', prefix: 'shop', image: true, status: 'ok', says: 'has the image' },
      {
        name: 'lacks it',
        prefix: 'typo',
        image: true,
        status: 'warn',
        says: 'typo/signed: tag 1.0',
      },
      { name: 'is not asked without --image', prefix: 'shop', status: 'skip', says: 'no mirror' },
    ],
    oneIn(3),
  )('a mirror that $name: $status', async ({ prefix, image, status, says }) => {
    const { host } = world.registry
    const mirrors = [{ origin: `${host}/upstream`, endpoints: [`${host}/${prefix}`] }]
    const registries = JSON.stringify({ plainHttp: [host], mirrors })
    const spec = `  matchImageReferences: [{ glob: "${host}/upstream/*" }]`
    await writeFile(path.join(folder, 'policies/names.yaml'), policyText(world.keys, { spec }))
    await writeFile(path.join(folder, 'countersign.yaml'), `${CONFIG}registries: ${registries}\n`)
    const args = image ? ['--image', `${host}/upstream/signed:1.0`] : []
    const { of } = await doctor(await deploy(), ...args)
    expect(of('mirrors')).toMatchObject({ status, found: expect.stringContaining(says) })
  })

  const answers = (status: number): InjectedFailure => ({ kind: 'status', status })
  const BASIC = { ...answers(401), headers: { 'www-authenticate': 'Basic realm="r"' } }

  testVariants<[string, string, Setting]>(
    [
      ['ok', 'a signed image', { image: 'signed' }],
      ['warn', 'an unsigned image', { image: 'unsigned' }],
      ['fail', 'an image that does not exist', { image: 'absent' }],
      ['fail', 'a missing login', { image: 'signed', error: BASIC }],
      ['fail', 'a refused login', { image: 'signed', error: answers(403) }],
      [
        'fail',
        'signatures that cannot be read',
        { image: 'signed', error: answers(500), on: /sig$/ },
      ],
      ['fail', 'a host that is not allowed', { image: 'signed', isAllowed: false }],
      ['fail', 'an error under Audit', { image: 'signed', error: BASIC, action: 'Audit' }],
      ['fail', 'an error under Warn', { image: 'signed', error: BASIC, action: 'Warn' }],
      ['fail', 'an error in audit mode', { image: 'signed', error: BASIC, mode: 'audit' }],
      ['ok', 'its own image, which does not exist', {}],
      ['warn', 'its own image, which the registry hides', { error: answers(403) }],
      ['fail', 'its own image and a missing login', { error: BASIC }],
      ['fail', 'its own image and a registry that is down', { error: { kind: 'down' } }],
    ],
    oneIn(3),
  )('says %s of %s', async (status, _, setting) => {
    const [code, validate] = await statuses(setting)
    expect([code, validate]).toEqual([status === 'fail' ? 1 : 0, status])
  })

  test('times reviews of the pinned Pod, so that a signed image leaves no denial in the log', async () => {
    const texts: string[] = []
    await statuses({ image: 'signed' }, { answers: texts })
    const reviews = texts.filter((text) => text.includes('"AdmissionReview"'))
    expect(reviews.length).toBeGreaterThan(3)
    expect(reviews.filter((text) => text.includes('"allowed":false'))).toEqual([])
  })

  testVariants<[string, Setting]>(
    [
      ['ok', {}],
      ['fail', { error: answers(500) }],
      ['fail', { error: answers(500), action: 'Audit', hasDigest: true }],
    ],
    oneIn(3),
  )('says %s of an image review with %j', async (status, setting) => {
    const [, , review] = await statuses({ image: 'signed', on: /sig$/, ...setting })
    expect(review).toBe(status)
  })
})
