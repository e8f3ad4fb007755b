import { readFileSync } from 'node:fs'
import path from 'node:path'
import type { Content, Image, Registry } from './registry.ts'
import type { Workspace } from './workspace.ts'

type Images = Record<'signed' | 'alsoSigned' | 'unsigned' | 'alsoUnsigned', Image>

interface Recorded {
  host: string
  content: Content
  images: Images
  publicKey: string
  privateKey: string
}

let recorded: Recorded | undefined

/**
 * Gives an empty registry the images that every scenario starts with, and its workspace the key `team`. cosign takes three seconds of CPU
 * for that, so it runs once in a process. Later registries get a copy, in which the signatures hold as in a mirror.
 */
export async function addFirstImages(
  workspace: Workspace,
  registry: Registry,
): Promise<{ images: Images; publicKey: string }> {
  if (recorded === undefined) recorded = await record(workspace, registry)
  else registry.restore(recorded.content)
  const { host, images, publicKey, privateKey } = recorded
  workspace.write('team.pub', publicKey)
  workspace.write('team.key', privateKey)
  return { images: JSON.parse(JSON.stringify(images).replaceAll(host, registry.host)), publicKey }
}

async function record(workspace: Workspace, registry: Registry): Promise<Recorded> {
  const publicKey = await registry.newKey('team')
  const images = {
    signed: await registry.push('signed', { key: 'team' }),
    alsoSigned: await registry.push('also-signed', { key: 'team', format: 'bundle' }),
    unsigned: await registry.push('unsigned'),
    alsoUnsigned: await registry.push('also-unsigned'),
  }
  const privateKey = readFileSync(path.join(workspace.folder, 'team.key'), 'utf8')
  return { host: registry.host, content: registry.save(), images, publicKey, privateKey }
}
