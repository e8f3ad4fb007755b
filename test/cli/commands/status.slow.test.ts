import { cp, readFile, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { ROOT } from '#test/docs/pages.ts'
import { setDateAroundPackagedRoot } from '#test/fakes/packaged-root.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { scratch } from './simulate/scratch.ts'
import { status } from './status-setup.ts'
import { CONFIG, config, useWebhooksProject } from './webhooks-setup.ts'

useWebhooksProject()

test.each([
  ['names a rewrite that leaves the image policy', 'registry.example.com/*', true],
  ['accepts one that stays within it', '*', false],
])('status %s', async (_, glob, isNamed) => {
  const folder = scratch({}).at('cache')
  await cp(`${ROOT}/examples/cache`, folder, { recursive: true })
  const policy = `${folder}/policies/policy.yaml`
  await writeFile(policy, (await readFile(policy, 'utf8')).replace('glob: "*"', `glob: "${glob}"`))
  const { out } = await status('--config', `${folder}/countersign.yaml`)
  expect(out).toMatch(/1 unknown/)
  expect(out.includes('use-cache: Pods are denied, because the rewritten image')).toBe(isNamed)
})

test.each([
  ['notes a trusted root that has never been refreshed', {}, true],
  ['says nothing of a root that no policy needs', { ctlog: { insecureIgnoreTlog: true } }, false],
])('status %s', async (_, more, isNoted) => {
  setDateAroundPackagedRoot('expired')
  const { cosign } = keyAttestor('a')
  const policy = policyDocument({
    attestors: [{ name: 'a', cosign: { key: cosign.key, ...more } }],
  })
  const file = scratch({ 'a.json': JSON.stringify(policy) }).at('a.json')
  const own = CONFIG.replace(/^ +policies: .*\n/m, '')
  await writeFile(config, own.replace(/^policies: .*/m, `policies: ${file}`))
  const { out } = await status()
  expect(out).toMatch(/0 not protected/)
  expect(/^note .*TUF\s+metadata\s+expired.*countersign\s+trust/ms.test(out)).toBe(isNoted)
})
