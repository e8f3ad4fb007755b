import { createPrivateKey, generateKeyPairSync } from 'node:crypto'
import { cp, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect } from 'vitest'
import type { KmsEmulator } from '#cli/emulators/kms/server.ts'
import { kmsSigner, localSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import { countersign } from '#test/cli/harness.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { hashOf } from '#test/fakes/review.ts'

/** A project in a folder, ready to be built. */
export interface Project {
  cluster: string
  token: string
  /** Everybody whose signature its policies want. */
  signers: readonly Signer[]
}

/** Writes a project into a folder, and makes the signing keys that it names. */
export type MakeProject = (folder: string, kms: KmsEmulator) => Promise<Project>

/** What `init` writes with these flags, with the action that its guide says to set in the end where that is Deny. */
export function initialised(flags: readonly string[], action: 'Audit' | 'Deny'): MakeProject {
  return async (folder, kms) => {
    const { out } = await countersign(['init', folder, ...flags, '--output', 'json'])
    const { cluster, token } = JSON.parse(out)
    await edit(
      path.join(folder, 'policies/signed-images.yaml'),
      /validationActions: \[Audit\]/,
      `validationActions: [${action}]`,
    )
    const signer = flags.includes('--local-key')
      ? localSigner(createPrivateKey(await readFile(path.join(folder, 'image-signing.key'))))
      : await newKmsSigner(kms, 'alias/image-signing')
    return { cluster, token, signers: [signer] }
  }
}

/** Config and policies of infra/, with the two things replaced that nobody has the secret of: the token's hash and the shop's key. */
export const shipped: MakeProject = async (folder, kms) => {
  for (const name of ['countersign.yaml', 'policies']) {
    await cp(new URL(`../../infra/${name}`, import.meta.url), path.join(folder, name), {
      recursive: true,
    })
  }
  await edit(path.join(folder, 'countersign.yaml'), /0{64}/, hashOf(TOKEN))
  const shop = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const pem = JSON.stringify(shop.publicKey.export({ type: 'spki', format: 'pem' }))
  await edit(
    path.join(folder, 'policies/shop-images.yaml'),
    /data: \|.*END PUBLIC KEY-----/s,
    `data: ${pem}`,
  )
  const signers = [
    await newKmsSigner(kms, 'alias/countersign-release'),
    localSigner(shop.privateKey),
  ]
  return { cluster: 'example', token: TOKEN, signers }
}

async function newKmsSigner(kms: KmsEmulator, alias: string): Promise<Signer> {
  await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', alias })
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
  return kmsSigner({ keyId: alias, region: kms.region, endpoint: kms.url, credentials })
}

async function edit(file: string, from: RegExp, to: string): Promise<void> {
  const text = await readFile(file, 'utf8')
  expect(text).toMatch(from)
  await writeFile(file, text.replace(from, to))
}
