import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { writeProject } from '#test/cli/commands/bundle-project.ts'
import { countersign } from '#test/cli/harness.ts'

const EXCEPTION = `apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: { name: debug, namespace: shop }
spec:
  policyRefs: [{ name: signed-images, kind: ImageValidatingPolicy }]
  matchConditions: [{ name: in-shop, expression: "request.namespace == 'shop'" }]
`

describe('bundle', () => {
  test('has the hash of the deployment and the policy sets that build has', async () => {
    const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    onTestFinished(() => rm(folder, { recursive: true }))
    await writeProject(folder)
    const at = (name: string) => path.join(folder, name)
    const printed = async (...args: string[]) => {
      const { out } = await countersign([...args, '--config', at('countersign.yaml'), '-o', 'json'])
      return JSON.parse(out)
    }
    const signed = await printed('bundle', '--key', at('policies.key'), '--out', at('prod.json'))
    const { deployment, policySets } = await printed('build', '--out', at('dist'))
    expect(signed).toMatchObject({ deployment, policySets })
  })
})

describe('build', () => {
  test('writes the same bundles wherever the project lies, and however it is named', async () => {
    const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    onTestFinished(() => rm(folder, { recursive: true }))
    const [here, there] = [path.join(folder, 'a'), path.join(folder, 'b', 'c')]
    await countersign(['init', here, '--local-key'])
    await writeFile(path.join(here, 'policies', 'exception.yaml'), EXCEPTION)
    await cp(here, there, { recursive: true })
    const built = async (project: string) => {
      const out = path.join(project, 'dist')
      await countersign(['build', '--config', path.join(project, 'countersign.yaml'), '--out', out])
      return readFile(path.join(out, 'lambda/validate/index.mjs'), 'utf8')
    }
    const bundle = await built(here)
    expect(bundle.match(/(?<="source":")[^"]*\.yaml/g)?.sort()).toEqual([
      'policies/exception.yaml',
      'policies/signed-images.yaml',
    ])
    expect(bundle === (await built(path.relative('', there)))).toBe(true)
  })
})
