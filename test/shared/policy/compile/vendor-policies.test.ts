import { expect, test } from 'vitest'
import { SigstoreWorld } from '#test/fakes/sigstore.ts'
import { keyAttestor, load, policyDocument } from '../documents.ts'

const ROOT = JSON.stringify(new SigstoreWorld().trustedRoot())
const NAME = 'registry.example.com/vendor/manager'

async function listWarnings(spec: object, field: string) {
  const { warnings, errors } = await load([policyDocument(spec)], { trustedRoot: () => ROOT })
  expect(errors).toEqual([])
  return warnings.filter(({ path }) => path.endsWith(field))
}

test.each([
  [[NAME, `${NAME}:*`, `${NAME}@*`], 0],
  [[`${NAME}{,:*,@*}`], 0],
  [[NAME], 1],
  [[NAME, `${NAME}@*`], 1],
  [[NAME, `${NAME}-next:*`], 1],
])('the globs %j get %i warnings about missing tags on trial', async (globs, count) => {
  const matchImageReferences = globs.map((glob) => ({ glob }))
  expect(
    await listWarnings({ matchImageReferences, validationActions: ['Audit'] }, 'glob'),
  ).toHaveLength(count)
})

test.each([
  ['https://rekor.sigstore.dev', 0],
  ['https://rekor.sigstore.dev.example.com', 1],
])('the log %s gets %i warnings that it is not queried', async (url, count) => {
  const { name, cosign } = keyAttestor('a')
  const attestors = [{ name, cosign: { ...cosign, ctlog: { url } } }]
  expect(await listWarnings({ attestors }, 'ctlog.url')).toHaveLength(count)
})
