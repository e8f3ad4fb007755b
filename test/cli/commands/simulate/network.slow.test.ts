import { describe, expect, test } from 'vitest'
import { CALL, serving, useCertificates } from './network-setup.ts'

useCertificates()

describe('a webhook with a URL', () => {
  test.each([
    ['a patch', { warnings: ['careful'] }, 200, 0],
    ['a denial', { allowed: false, status: { code: 403, message: 'no' } }, 200, 1],
    ['a forgotten verdict', { allowed: undefined }, 200, 1],
    ['a forgotten patchType', { patchType: undefined }, 200, 1],
    ['an HTTP error', {}, 503, 1],
  ])('replays %s from its recording', async (_, response, httpStatus, exitCode) => {
    const { simulate } = await serving({}, response, httpStatus)
    const resultOf = async (flags: string) => {
      const { code, out } = await simulate(`${flags} -o json`)
      const { status, warnings, object } = JSON.parse(out).requests[0]
      return { code, status, warnings, labels: object.metadata.labels }
    }
    const live = await resultOf(`${CALL} --record @answers`)
    expect(await resultOf('--answers @answers --offline')).toEqual({ ...live, code: exitCode })
  })
})
