// @module-tag full
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { countersign } from '#test/cli/harness.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { inFolder, pushSigned, VENDOR_FILES, VENDOR_LINES } from '#test/fakes/vendors.ts'
import { IS_COSIGN_3_1 } from './parts/cosign-version.ts'

const PROGRAMS = ['cosign', 'cosign2']
const COMMANDS = ['verify', 'verify-attestation']

describe.skipIf(PROGRAMS.some(isMissing))("a vendor's cosign verify line", () => {
  let workspace: Workspace
  let registry: LocalRegistry
  beforeAll(async () => {
    workspace = new Workspace()
    registry = await startRegistry()
    for (const [name, text] of Object.entries(VENDOR_FILES)) workspace.write(name, text)
  })
  afterAll(() => Promise.all([workspace.close(), registry.close()]))

  describe.each(VENDOR_LINES)('as for $name', ({ flags, store, hasOwnTrust, good, bad }) => {
    test.each([
      ["the vendor's signature", good, true] as const,
      ...Object.entries(bad).map(([name, signing]) => [name, signing, false] as const),
    ])("gives cosign's verdict on an image with %s", async (_, signing, isGood) => {
      const trust = hasOwnTrust ? [] : ['--trusted-root', 'root.json']
      const image = await pushSigned(registry, signing)
      const line = ['verify', ...inFolder(workspace.folder, [...flags, ...trust]), image]
      const env = {
        HOME: workspace.folder,
        ...(store && { COSIGN_REPOSITORY: `${registry.host}/${store}` }),
      }
      // With these settings, cosign calls nothing but the registry.
      const offline = ['--rekor-url=', '--allow-http-registry', '--new-bundle-format=false']
      const [ours, theirs] = await Promise.all([
        countersign([...line, '--plain-http'], { env }),
        workspace.run(hasOwnTrust ? 'cosign2' : 'cosign', [...line, ...offline], {
          env: { ...env, TUF_MIRROR: registry.url, GOMAXPROCS: '1', GOGC: 'off' },
        }),
      ])
      expect(ours.code, ours.out + ours.err).toBe(isGood ? 0 : 1)
      expect(theirs.code === 0, theirs.stderr).toBe(isGood)
      if (!isGood) expect(theirs.stderr).toMatch(/no (matching )?signatures/)
    })
  })

  test.each(PROGRAMS.flatMap((program) => COMMANDS.map((command) => [program, command] as const)))(
    'has each flag of %s %s taken, or refused by name',
    async (program, command) => {
      const { stdout } = await workspace.run(program, [command, '--help'])
      const flags = stdout.match(/(?<=^ +(-\w, )?)--[\w-]+/gm) ?? []
      // cosign 3.1 leaves its deprecated flags out of the help.
      expect(flags.length).toBeGreaterThan(program === 'cosign' && IS_COSIGN_3_1 ? 30 : 40)
      const help = (await countersign(['verify', '--help'])).out
      const taken = [...(help.match(/(?<=^ +(-\w, )?)--[\w-]+/gm) ?? []), '--annotations']
      for (const flag of flags.filter((each) => !taken.includes(each))) {
        expect(await countersign(['verify', 'app', '--key=ec.pub', `${flag}=x.rego`])).toEqual({
          code: 2,
          out: '',
          err: expect.stringContaining(`cosign's option '${flag}' is not supported: `),
        })
      }
    },
  )
})
