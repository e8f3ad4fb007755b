import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { onTestFinished } from 'vitest'
import { loadDeployment } from '#cli/common/deployment.ts'
import { countersign } from '../harness.ts'

export async function init(target: string, ...images: string[]) {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const flags = [`--target=${target}`, '--package=https://packages.example.com/countersign.tgz']
  if (target === 'server') flags.push('--endpoint=https://admission.shop.test')
  if (images.length > 0) flags.push('--images', ...images)
  const file = path.join(folder, 'countersign.yaml')
  const read = (name: string) => readFile(path.join(folder, name), 'utf8')
  const load = async () => (await loadDeployment(file, () => undefined)).deployment
  return { ...(await countersign(['init', folder, ...flags])), folder, file, read, load }
}
