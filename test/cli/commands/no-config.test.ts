import { describe, expect, test } from 'vitest'
import {
  exception,
  forbidding,
  IMAGE,
  POD,
  readPolicy,
  runIn,
  SCANNER,
  WAYS,
  WITH_REGISTRY,
} from './no-config-setup.ts'

describe.each(Object.entries(WAYS))('%s', (_, run) => {
  test.each<[string, object[], number, string]>([
    ['denies an image that no exception lists', [forbidding(), exception(['other:1'])], 1, ''],
    ['refuses a policy with a variable', [forbidding(`\${REGISTRY}/*`)], 2, 'does not fill in'],
  ])('%s', async (_, policies, code, says) => {
    expect(await run(policies, POD)).toMatchObject({ code, said: expect.stringContaining(says) })
  })

  test('refuses an exception whose last image was deleted', async () => {
    const { code, said } = await run([forbidding(), exception([])], POD)
    expect([code, said]).toEqual([expect.toBeOneOf([1, 2]), expect.stringContaining('spec.images')])
  })
})

describe.each(['scan app.yaml --policies policies', 'simulate -f app.yaml policies'])(
  '%s',
  (line) => {
    test.each([
      ['takes the exception that a kustomization lists', ['all.yaml', 'waiver.yaml'], 0],
      ['refuses a folder whose kustomization leaves an exception out', ['all.yaml'], 2],
    ])('%s', async (_, resources, code) => {
      const files = {
        'app.yaml': [POD],
        'policies/all.yaml': [forbidding()],
        'policies/waiver.yaml': [exception([IMAGE])],
        'policies/kustomization.yaml': JSON.stringify({ resources }),
      }
      expect(await runIn(files, line)).toMatchObject({ code })
    })
  },
)

test.each(Object.entries(WITH_REGISTRY))(
  'default deny in %s fails an image that has only a scan',
  async (_, run) => {
    expect(await run([readPolicy('default-deny'), SCANNER], POD)).toMatchObject({ code: 1 })
  },
)
