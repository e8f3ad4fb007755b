// @module-tag full
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { notaryPolicy } from '#test/fakes/aws-signer.ts'
import { readTemplate, statements } from './template.ts'
import { exampleProject, osls, suite, withoutTools, writeBuild } from './tools.ts'

describe.skipIf(withoutTools)(suite('serverless.yml with a signing profile'), () => {
  test('lets both functions ask AWS Signer about revocation', async () => {
    const { folder, below, config } = await exampleProject()
    onTestFinished(() => rm(folder, { recursive: true, force: true }))
    await mkdir(`${folder}/build/policies`, { recursive: true })
    await writeFile(
      `${folder}/build/policies/signer.yaml`,
      JSON.stringify(notaryPolicy({}, 'signer')),
    )
    await writeBuild(`${folder}/build`, config)
    const ended = await osls(`${folder}/out`, { bundles: `${below}/build` })
    expect(ended, ended.text).toMatchObject({ code: 0 })
    const template = await readTemplate(`${folder}/out/cloudformation-template-update-stack.json`)
    const allowed = { Effect: 'Allow', Action: ['signer:GetRevocationStatus'], Resource: ['*'] }
    for (const role of ['MutateRole', 'ValidateRole']) {
      expect(statements(template, role)).toContainEqual(allowed)
    }
  }, 100_000)
})
