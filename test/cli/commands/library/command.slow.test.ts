import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { load } from '#test/shared/policy/documents.ts'
import { scratch } from '../simulate/scratch.ts'
import { pod } from './good-practice-rows.ts'

const print = (line: string) => scratch({}).run(`library ${line}`)

testVariants(
  [
    ['', 'shop', 1],
    ['--param allowedRegistries=quay.io --param allowedRegistries=ghcr.io', 'shop', 0],
    ['--skip gp-01', 'shop', 0],
    ['--skip countersign-allowed-registries', 'shop', 0],
    ['--only-namespace shop', 'shop', 1],
    ['--only-namespace shop', 'other', 0],
    ['--exclude-namespace shop', 'shop', 0],
    ['', 'kube-system', 0],
    ['--no-safe-selectors', 'kube-system', 1],
  ],
  oneIn(3),
)('printed with "%s", it gives a Pod in %s exit code %i', async (flags, namespace, code) => {
  const param = flags.includes('--skip') ? '' : '--param allowedRegistries=registry.example.com'
  const { out } = await print(`good-practices --action Deny ${param} ${flags}`)
  const folder = scratch({ 'library.yaml': out, 'app.yaml': [pod({ image: 'quay.io/a:1' })] })
  const line = `scan @app.yaml --no-project --library @library.yaml -n ${namespace}`
  expect(await folder.run(line)).toMatchObject({ code })
})

test.each(['restricted', 'good-practices'])(
  '%s matches every request that changes what it reads',
  async (name) => {
    const { out } = await print(name)
    /** What lint says of the library as ValidatingPolicies, and the rules that the loader has to add. */
    async function lint(text: string) {
      const policies = parseAllDocuments(text)
        .map((each) => each.toJS())
        .filter(({ kind }) => kind === 'ValidatingAdmissionPolicy')
        .map(({ metadata, spec }) => ({
          apiVersion: 'policies.kyverno.io/v1',
          kind: 'ValidatingPolicy',
          metadata,
          spec,
        }))
      // Each is loaded alone, since --skip can leave any of the others out.
      const loaded = await Promise.all(policies.map((each) => load([each])))
      expect(loaded.flatMap(({ errors }) => errors)).toEqual([])
      return loaded.flatMap(({ warnings, policies: [compiled] }, at) => [
        ...warnings.map(({ message }) => message),
        ...(compiled?.matchConstraints.resourceRules ?? [])
          .slice(policies[at]?.spec.matchConstraints.resourceRules.length)
          .flatMap(({ resources }) => resources),
      ])
    }
    expect(await lint(out)).toEqual([])
    expect(await lint(out.replaceAll('pods/ephemeralcontainers', 'pods/log'))).toContain(
      'pods/ephemeralcontainers',
    )
  },
)
