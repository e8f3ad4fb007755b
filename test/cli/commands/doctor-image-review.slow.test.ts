import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { CONFIG, deploy, doctor, folder, POLICY, TOKEN, useDoctorProject } from './doctor-setup.ts'

useDoctorProject()

describe('doctor, with ImageReviews', () => {
  beforeEach(async () => {
    // A review carries no name.
    await writeFile(
      path.join(folder, 'policies/names.yaml'),
      POLICY.replace(
        /expression: .*/,
        'expression: images.containers.all(i, i != "bad.example/x:1")',
      ),
    )
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      CONFIG.replace('    timeouts', '    imageReview: true\n    timeouts'),
    )
  })

  testVariants(
    [
      { image: 'good.example/x:1', status: 'ok', found: /^allowed$/ },
      { image: 'bad.example/x:1', status: 'warn', found: /^denied: .*taken/ },
    ],
    oneIn(3),
  )('are asked for: $image', async ({ image, status, found }) => {
    const { code, of } = await doctor(await deploy(), '--image', image)
    expect(of('image-review')).toMatchObject({
      status,
      found: expect.stringMatching(found),
    })
    expect(code).toBe(0)
  })

  testVariants<{ name: string; answer: (isRight: boolean) => number | string; found: RegExp }>(
    [
      { name: 'no route', answer: () => 404, found: /^HTTP 404$/ },
      {
        name: 'an endpoint that accepts any token',
        answer: () => 200,
        found: /^a wrong token gets HTTP 200 instead of 404$/,
      },
      {
        name: 'a function that fails',
        answer: (isRight) => (isRight ? 500 : 404),
        found: /^HTTP 500$/,
      },
      {
        name: 'an answer that is invalid',
        answer: (isRight) => (isRight ? 'no' : 404),
        found: /^the response is not valid JSON: /,
      },
      {
        name: 'an answer of another kind',
        answer: (isRight) => (isRight ? '{"kind":"AdmissionReview"}' : 404),
        found: /^the response is not an ImageReview of imagepolicy\.k8s\.io\/v1alpha1$/,
      },
      {
        name: 'an answer without a verdict',
        answer: (isRight) =>
          isRight ? '{"kind":"ImageReview","apiVersion":"imagepolicy.k8s.io/v1alpha1"}' : 404,
        found: /^the response has no status\.allowed/,
      },
    ],
    oneIn(3),
  )('$name is seen', async ({ answer, found }) => {
    const endpoint = await deploy({
      answer: (where) =>
        where.includes('/image-review?timeout=30s') ? answer(where.includes(TOKEN)) : undefined,
    })
    const { code, of } = await doctor(endpoint)
    expect(of('image-review')).toMatchObject({
      status: 'fail',
      found: expect.stringMatching(found),
      fix: expect.stringMatching(/\S/),
    })
    expect([code, of('validate')?.status]).toEqual([1, 'ok'])
  })

  test('have a host of their own where the config says so, and are not asked where nobody is to know the token', async () => {
    const [door, reviews] = [await deploy(), await deploy()]
    const each = `endpoint: { mutate: '${door}', validate: '${door}', imageReview: '${reviews}' }`
    const config = path.join(folder, 'countersign.yaml')
    const text = CONFIG.replace('    timeouts', '    imageReview: true\n    timeouts')
    await writeFile(config, text.replace(/endpoint: .*/, each))
    const { code, of } = await doctor(undefined)
    expect(code).toBe(0)
    expect(of('url image-review')?.found).toBe(`${reviews}/v1/prod/<token>/image-review`)
    expect(of('auth mutate+validate')?.status).toBe('ok')
    expect(of('image-review')?.status).toBe('ok')
    await writeFile(
      config,
      text.replace(/endpoint: .*/, each.replace(reviews, 'https://nowhere.invalid')),
    )
    const closed = await doctor(undefined)
    expect([closed.code, closed.of('dns image-review')?.status]).toEqual([1, 'fail'])
    expect(closed.of('image-review')).toMatchObject({
      status: 'skip',
      found: 'skipped because dns image-review failed',
    })
    expect(closed.of('validate')?.status).toBe('ok')
  })

  test('rest on the policies of the list for reviews, as deployed', async () => {
    await writeFile(
      path.join(folder, 'policies/more.yaml'),
      POLICY.replace('name: names', 'name: more'),
    )
    const config = path.join(folder, 'countersign.yaml')
    const having = (policies: string) =>
      CONFIG.replace('    timeouts', `    imageReview: { policies: [${policies}] }\n    timeouts`)
    await writeFile(config, having('names'))
    const endpoint = await deploy()
    const { code, of } = await doctor(endpoint)
    const check = 'policies of image-review'
    expect([code, of(check)?.status]).toEqual([0, 'ok'])
    expect(of(check)?.found).not.toBe(of('policies')?.found)
    await writeFile(
      path.join(folder, 'policies/names.yaml'),
      POLICY.replace(/expression: .*/, 'expression: images.containers.size() < 9'),
    )
    const other = await doctor(endpoint)
    expect([other.code, other.of(check)?.status]).toEqual([1, 'fail'])
    expect(other.of(check)?.found).toMatch(
      /^the functions run policy set \w{12}, but your files have policy set \w{12}$/,
    )
  })

  test('are left alone where the cluster has none', async () => {
    await writeFile(path.join(folder, 'countersign.yaml'), CONFIG)
    const { of } = await doctor(await deploy())
    expect(of('image-review')).toBeUndefined()
  })
})
