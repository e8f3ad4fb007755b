import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { writeProject } from '#test/functions/cli/bundle-project.ts'
import { countersign } from '#test/functions/cli/harness.ts'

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
