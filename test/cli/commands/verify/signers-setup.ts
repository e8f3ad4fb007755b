import { generateKeyPairSync } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  certified,
  keylessSigner,
  localSigner,
  type Signer,
  witnessed,
} from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { ISSUER, LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import { countersign } from '#test/cli/harness.ts'
import { type Minted, mint, mintRoot, pemOf } from '#test/fakes/pki.ts'

/** The command has no clock to set, so that everything is signed now. */
const sigstore = new LocalSigstore(Math.floor(Date.now() / 1000))
const DAY = 86_400_000
const validity = [new Date(Date.now() - DAY), new Date(Date.now() + DAY)] as const
const ca = mintRoot({ keyName: 'cli ca', validity })
const leaf = mint({ keyName: 'cli leaf', issuer: ca, validity })
const stranger = mint({
  keyName: 'cli stranger',
  issuer: mintRoot({ keyName: 'cli other ca', validity }),
  validity,
})

let folder: string
let registry: LocalRegistry

/** Each test file calls this once. It starts a registry with an image for each kind of signer. */
export function useImages(): void {
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    registry = await startRegistry()
    const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const key = localSigner(privateKey)
    const write = (name: string, text: string) => writeFile(path.join(folder, name), text)
    await write('root.json', JSON.stringify(sigstore.trustedRoot()))
    const roots = [new LocalSigstore(sigstore.signedAt), sigstore].map((each) => each.trustedRoot())
    await write('roots.jsonl', roots.map((each) => `${JSON.stringify(each)}\n`).join(''))
    await write('key.pub', publicKey.export({ type: 'spki', format: 'pem' }).toString())
    await write('ca.pem', pemOf(ca))
    await write('leaf.pem', pemOf(leaf))
    await image('keyless', keylessSigner(sigstore), 'tag')
    await image('keyless-bundle', keylessSigner(sigstore), 'dsse', { stage: 'ci' })
    await image('plain', key, 'tag', { stage: 'ci' })
    await image('logged', witnessed(key, sigstore), 'dsse')
    await image('certified', byCertificate(leaf), 'tag')
    await image('strange', byCertificate(stranger), 'tag')
  })

  afterAll(() => Promise.all([registry.close(), rm(folder, { recursive: true })]))
}

const byCertificate = ({ keys, der }: Minted) => certified(localSigner(keys.privateKey), [der])

async function image(
  repository: string,
  signer: Signer,
  layout: SignatureLayout,
  annotations?: Record<string, string>,
): Promise<void> {
  const target = { url: registry.url, repository }
  const descriptor = await pushImage(target, { text: repository, tag: '1' })
  const signed = { descriptor, reference: repository, ...(annotations && { annotations }) }
  await signImage(target, signed, [signer], layout)
}

async function verify(repository: string, args: readonly string[]) {
  const resolved = args.map((arg) => arg.replace('$', folder))
  const reference = `${registry.host}/${repository}:1`
  return countersign(['verify', reference, '--plain-http', ...resolved, '--output', 'json'], {
    env: { HOME: folder },
  })
}

export const root = ['--trusted-root', '$/root.json']
export const identity = ['--certificate-identity', SUBJECT, '--certificate-oidc-issuer', ISSUER]
export const byKey = ['--key', '$/key.pub']
export const chain = ['--certificate-chain', '$/ca.pem']

interface Row {
  name: string
  repository: string
  args: string[]
  last: string
  code?: 1
  failure?: string
}

export function testRows(rows: Row[]): void {
  test.each(rows)('$name', async ({ repository, args, last, code = 0, failure = 'rejected' }) => {
    const ran = await verify(repository, args)
    expect(ran.code).toBe(code)
    // What came with the program may have become old.
    if (args.includes('--trusted-root')) expect(ran.err).toBe('')
    const findings = JSON.parse(ran.out)
    expect(findings.verdict).toBe(code === 0 ? 'verified' : failure)
    const [{ checks }] = findings.attestors[0].signatures
    expect(checks.at(-1)).toMatchObject({ check: last, passed: code === 0 })
    expect(checks.slice(0, -1).every(({ passed }: { passed: boolean }) => passed)).toBe(true)
  })
}
