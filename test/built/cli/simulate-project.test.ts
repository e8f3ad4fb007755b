import { describe, expect, test } from 'vitest'
import { createRecordingFetch } from '#cli/commands/test/record.ts'
import { scratch } from '#test/cli/commands/simulate/scratch.ts'
import { imagePolicy, signedProject, TOKEN } from '#test/cli/commands/simulate/signed-project.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { manifest, POD } from '#test/shared/tools/apiserver/input/manifests.ts'

describe("a project's functions", () => {
  test('answer right after init', async () => {
    const { run, simulate } = scratch({ pod: [POD] })
    await run('init @new')
    const { code, said } = await simulate('-f @pod --config @new/countersign.yaml --offline')
    expect([code, said]).toEqual([0, expect.stringContaining('1 audit finding')])
    expect(said).toContain('--offline: registry.example.com was not called')
    expect(said).toMatch(/warned \S+ .*allowed with a finding: Policy/)
  })

  test('pin, seal and verify without credentials, and deliver no events', async () => {
    const { simulate, digest, registry } = await signedProject()
    expect(await simulate('-f @signed --config @config')).toMatchObject({
      code: 0,
      out: expect.stringContaining(`@${digest}`),
    })
    const { code, said } = await simulate('-f @unsigned --config @config --answer *=allow')
    expect([code, said]).toEqual([
      1,
      expect.stringMatching(/not signed by .* Cause .*\(policies\/signed.yaml:2\)/),
    ])
    expect((await simulate('-f @unsigned --config @config --cluster trial')).code).toBe(0)
    expect(JSON.stringify(registry.requests)).not.toContain('/events')
  })

  test.each(['config', 'policies/signed.yaml'])('keep their %s from --html', async (file) => {
    const { simulate } = await signedProject()
    const { said } = await simulate(`-f @signed --config @config --html @${file}`)
    expect(said).toContain('also an input')
  })

  test('are undecided without the registry, unless a policy fails all the same', async () => {
    const { simulate, write } = await signedProject()
    const { code, said } = await simulate('-f @signed --config @config --offline')
    expect([code, said]).toEqual([2, expect.stringMatching(/^undecided .* leave out --offline/)])
    write('more', [imagePolicy('more', 'false')])
    expect((await simulate('-f @signed @more --config @config --offline')).code).toBe(1)
  })

  test('read images from OCI layouts when offline', async () => {
    const { simulate, registry, at } = await signedProject()
    await createRecordingFetch(at('layouts'), fetch)(
      `${registry.url}/v2/web/manifests/unsigned`,
      {},
    )
    const asked = registry.requests.length
    const { said } = await simulate('-f @unsigned --config @config --registry @layouts --offline')
    expect([said, registry.requests.length]).toEqual([
      expect.stringContaining('not signed by'),
      asked,
    ])
  })

  testVariants(
    [
      [
        'replace the generated ones',
        'countersign.dev',
        'renamed.dev',
        1,
        /Cause .*renamed.dev \(dump:\d+\)/,
      ],
      ['count as they are', /\bCREATE/g, 'DELETE', 0, /no rule covers CREATE pods/],
      [
        'have their token checked',
        TOKEN,
        'f'.repeat(40),
        1,
        /could not find the requested resource.*functions answer 404/,
      ],
      [
        'have a base32 token checked',
        TOKEN,
        'z'.repeat(32),
        1,
        /could not find the requested resource.*functions answer 404/,
      ],
      ['must be of a known cluster', '/prod/', '/lab/', 2, /those of cluster lab/],
    ],
    oneIn(3),
  )('in a dump, their webhooks %s', async (_, from, to, code, text) => {
    const { run, simulate, write } = await signedProject()
    const { out } = await run('webhooks --config @config --cluster prod --token-file @token')
    write('dump', out.replaceAll(from, to))
    const ran = await simulate('-f @unsigned @dump --config @config')
    expect([ran.code, ran.said]).toEqual([code, expect.stringMatching(text)])
  })
})

describe('an image policy among the inputs', () => {
  test("joins the project's, or replaces its namesake", async () => {
    const { simulate, write } = await signedProject()
    write('more', [imagePolicy('more', 'false')])
    write('same', [imagePolicy('signed-images', 'true')])
    expect((await simulate('-f @signed @more --config @config')).said).toMatch(
      /Denied: .*\(more:1\)/,
    )
    expect((await simulate('-f @unsigned @same --config @config')).code).toBe(0)
  })

  testVariants(
    [
      ["resource.Get('v1', 'configmaps', 'default', 'rules').data.open == 'always'", 0, 'Admitted'],
      ["resource.List('v1', 'configmaps', 'default').items.size() == 0", 1, 'not so'],
      [
        "resource.List('v1', 'configmaps', 'default', {'a': 'b'}).items.size() == 0",
        0,
        'saw only those',
      ],
      [
        "resource.Get(resource.ToGVR('v1', 'ConfigMap'), 'default', 'other').data.a == ''",
        1,
        'configmaps "other", which was not given',
      ],
      ["namespaceObject.metadata.name == 'default'", 0, 'Admitted'],
      ['1 +', 2, 'spec.validations[0].expression'],
    ],
    oneIn(3),
  )('works without a project, on the given objects: %s', async (expression, code, text) => {
    const rules = manifest('v1', 'ConfigMap', 'rules', { data: { open: 'always' } })
    const ran = await scratch({
      app: [rules, POD],
      policy: [imagePolicy('lookup', expression)],
    }).simulate('-f @app @policy --offline')
    expect([ran.code, ran.said]).toEqual([code, expect.stringContaining(text)])
  })
})
