import path from 'node:path'
import { afterAll, beforeAll, describe, expect } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { generatePair, type Pair } from '#cli/emulators/sigstore/keys.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { type Result, type RunOptions, Workspace } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { REGISTRIES, serveRegistry } from './registries.ts'

export const CLI = path.join(ROOT, 'dist/cli/countersign.mjs')
export const LAYOUTS = ['bundle', 'tag'] as const
export const KEY_KINDS = ['P-256', 'P-384', 'P-521', 'RSA', 'Ed25519'] as const

export type Layout = (typeof LAYOUTS)[number]
type RegistryName = (typeof REGISTRIES)[number]

/** The folder of the tests that run. */
export let workspace: Workspace
/** `host:port` of each real registry. */
export const hosts = {} as Record<RegistryName, string>
let pushes = 0

/** Tests with both real registries; skipped where one of the programs is missing. `options` are those of `describe`. */
export function describeSigning(
  name: string,
  programs: readonly string[],
  tests: () => void,
  options = {},
) {
  describe.skipIf([...REGISTRIES, 'cosign', 'cosign2', ...programs].some(isMissing))(
    name,
    options,
    () => {
      beforeAll(async () => {
        workspace = new Workspace()
        for (const each of REGISTRIES) hosts[each] = await serveRegistry(workspace, each)
      })
      afterAll(() => workspace.close())
      tests()
    },
  )
}

/** A new repository in that registry. */
export function newTarget(registry: RegistryName) {
  const repository = `shop/app-${pushes++}`
  return { url: `http://${hosts[registry]}`, repository, name: `${hosts[registry]}/${repository}` }
}

/** A new image under the tag `1`, as `name@digest`. */
export async function newImage(registry: RegistryName = 'docker-registry'): Promise<string> {
  const target = newTarget(registry)
  const { digest } = await pushImage(target, { text: target.name, tag: '1' })
  return `${target.name}@${digest}`
}

/** Writes `NAME.key` and `NAME.pub`. */
export function writeKey(name: string, kind: Parameters<typeof generatePair>[0] = 'P-256'): Pair {
  const pair = generatePair(kind)
  workspace.write(`${name}.key`, `${pair.privateKey.export({ type: 'pkcs8', format: 'pem' })}`)
  workspace.write(`${name}.pub`, `${pair.publicKey.export({ type: 'spki', format: 'pem' })}`)
  return pair
}

const words = (line: string) => line.trim().split(/\s+/)

/** The built command, for a registry without TLS. An empty `AWS_REGION` is taken out of the environment. */
export function countersign(line: string, options?: RunOptions): Promise<Result> {
  const unset = options?.env?.AWS_REGION === '' ? ['-u', 'AWS_REGION'] : []
  const command = [process.execPath, CLI, ...words(line), '--plain-http']
  return workspace.run('env', [...unset, ...command], options)
}

/** The command in a terminal, where `keys` are typed as soon as `question` shows. */
export function inTerminal(
  line: string,
  question: string,
  keys: string,
  env = {},
): Promise<Result> {
  const command = `${process.execPath} ${CLI} ${line} --plain-http`
  const typist = `until grep -qs '${question}' screen; do sleep 0.1; done; printf '${keys}'`
  const script = `script --quiet --flush --return --command '${command}' screen`
  return workspace.run('bash', ['-c', `rm -f screen; (${typist}) | ${script}`], { env })
}

export function cosign(version: 2 | 3, line: string, env: Record<string, string> = {}) {
  const local = { COSIGN_PASSWORD: '', TUF_MIRROR: `http://${hosts.olareg}`, ...env }
  return workspace.run(version === 2 ? 'cosign2' : 'cosign', words(line), { env: local })
}

/** The versions of cosign that read a layout without being told to. */
export const readersOf = (layout: Layout) => (layout === 'tag' ? ([2, 3] as const) : ([3] as const))

/** Expects exit code 0, and gives the standard output. */
export async function passes(running: Promise<Result>): Promise<string> {
  const { code, stdout, stderr } = await running
  expect(code, `${stderr}${stdout}`).toBe(0)
  return stdout
}

/** Expects the verdict of the project's verifier and of each cosign that reads the layout. */
export async function expectVerdict(image: string, key: string, layout: Layout, isGood = true) {
  const results = await Promise.all([
    countersign(`verify ${image} --key ${key}`),
    ...readersOf(layout).map((version) =>
      cosign(version, `verify ${image} --key ${key} --insecure-ignore-tlog`),
    ),
  ])
  for (const { code, stdout, stderr } of results) expect(code === 0, stdout + stderr).toBe(isGood)
}

/** The statements in the output of `cosign verify-attestation`, as text. */
export function statementsIn(output: string): string[] {
  const envelopes = output.trim().split('\n')
  return envelopes.map((line) => Buffer.from(JSON.parse(line).payload, 'base64').toString())
}
