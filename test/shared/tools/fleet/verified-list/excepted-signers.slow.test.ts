import { describe, expect, test } from 'vitest'
import { exception } from '#test/functions/default-deny/setup.ts'
import { useProject } from './default-deny-setup.ts'

const {
  acme,
  defaultDeny,
  exempting,
  exemptingAllOf,
  exporter,
  host,
  matching,
  openCluster,
  scan,
  setPod,
  shop,
  timeout,
  tools,
  web,
} = await useProject()

const vendor = (spec: object = timeout(15)) => acme({ ...matching(`${host}/acme/*`), ...spec })
const UNPINNING = { validationConfigurations: { mutateDigest: false } }
const SKIP = exception(['acme'])
const SIGNED = [setPod('a', [exporter.tagged]), setPod('b', [exporter.tagged, web.pinned])]
const UNSIGNED = setPod('c', [tools.tagged])

describe.each([
  ['with', true],
  ['without', false],
])('%s the digest map, under an exception to its signer', (_, hasMap) => {
  const open = (documents: object[]) =>
    openCluster([...SIGNED, UNSIGNED], { hasMap }).deploy([defaultDeny(), shop(), ...documents])

  // biome-ignore format: one row per line
  test.each<[string, object[]]>([
    ['the signer has a webhook of its own', [vendor(), SKIP]],
    ['that webhook fails open', [vendor({ ...timeout(5), failurePolicy: 'Ignore' }), SKIP]],
    ['the signer shares the webhook of default deny', [vendor({}), SKIP]],
    ['the signer admits bare tags', [vendor({ ...timeout(5), validationConfigurations: { verifyDigest: false } }), SKIP]],
    ['a scan needs the digest too', [vendor(), scan(undefined, UNPINNING), SKIP]],
    ['the exception names the repository', [vendor(), exemptingAllOf([exporter.reference], ['acme'])]],
    ['the exception names the tag', [vendor(), exempting([exporter.tagged], ['acme'])]],
  ])('a signed tag is pinned and admitted after a refresh if %s', async (_, documents) => {
    const deployed = await open(documents)
    expect(await deployed.send('none')).toEqual([[exporter.pinned], [exporter.pinned, web.pinned], []])
  })

  test('a tag that default deny exempts stays as written, and is the only one to come back', async () => {
    const deployed = await open([
      vendor(),
      SKIP,
      { ...exempting([tools.tagged]), metadata: { name: 'tools', namespace: 'shop' } },
    ])
    expect(await deployed.send('none', [UNSIGNED])).toEqual([[tools.tagged]])
    expect(await deployed.send('functions')).toEqual([[], [], [tools.tagged]])
    expect((await deployed.forecast()).comeBack).toBe(1)
  })
})
