import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { countersign } from '#test/cli/harness.ts'
import { printedBlock } from '#test/fakes/block.ts'

const BLOCK = printedBlock(
  [`sha256:${'a'.repeat(64)}`],
  ['docker.io/library/redis', 'ghcr.io/shop/web'],
)
const ENDPOINT = '--endpoint=https://localhost:8443'
const LISTED = { kubernetes: '1.36', replacements: { validHours: 24, tags: true } }

test.each<[string, string[], object]>([
  ['as it is', [], {}],
  ['with default deny and the digest map', ['--default-deny'], LISTED],
])('a block passes lint --strict in a new project %s', async (_, flags, cluster) => {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  await countersign(['init', folder, '--local-key', ENDPOINT, '--images=ghcr.io/shop/*', ...flags])
  const file = path.join(folder, 'countersign.yaml')
  const config = parse(await readFile(file, 'utf8'))
  const clusters = [{ ...config.clusters[0], ...cluster }]
  await writeFile(file, stringify({ ...config, clusters }))
  await writeFile(path.join(folder, 'policies/block.yaml'), stringify(BLOCK))
  const { code, out, err } = await countersign(['lint', '--strict', `--config=${file}`])
  expect(code, out + err).toBe(0)
})
