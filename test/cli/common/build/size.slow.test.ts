import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type BundleOptions, bundleFunctions } from '#cli/common/build/functions.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

/** Builds a deployment of about so many megabytes, and returns what was written and said. */
async function build(megabytes: number, platform: BundleOptions['platform']) {
  const outDir = await mkdtemp(path.join(tmpdir(), 'countersign-size-'))
  onTestFinished(() => rm(outDir, { recursive: true }))
  const small = await deploymentOf([policyDocument()])
  const deployment = { ...small, hash: 'a'.repeat(megabytes * 1_000_000) }
  const said: string[] = []
  const warn = (message: string) => said.push(message)
  const names = ['lambda/validate', 'worker'] as const
  await bundleFunctions({ deployment, outDir, names, platform, warn }).catch(({ message }) =>
    said.push(message),
  )
  const written = (await readdir(outDir)).filter((name) => !name.endsWith('.json'))
  return { written, said: said.join() }
}

test.each<[string, number, BundleOptions['platform'], string[], RegExp]>([
  ['that fit a Worker are built for it', 7, 'workers', ['worker'], /^$/],
  [
    'too large for a Worker are refused for it',
    9,
    'workers',
    [],
    /9.0 MB, and a Worker can hold 8/,
  ],
  [
    'too large for a Worker are built for Lambda',
    9,
    undefined,
    ['lambda'],
    /^skipping the Workers/,
  ],
  ['too large for Lambda are refused', 41, undefined, [], /a Lambda function can hold 40 MB/],
])('policies %s', async (_, megabytes, platform, written, said) => {
  expect(await build(megabytes, platform)).toEqual({ written, said: expect.stringMatching(said) })
})
