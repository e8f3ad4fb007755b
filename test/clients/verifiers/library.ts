import { fileURLToPath } from 'node:url'
import { extensionId } from '#shared/signature/sigstore/fulcio.ts'
import { succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'
import type { Answer, Fixture } from './fixture.ts'

/** Verifies the fixtures with `@sigstore/verify`, in a process of its own. */
export async function askLibrary(
  workspace: Workspace,
  fixtures: readonly Fixture[],
): Promise<Answer[]> {
  const input = workspace.write('library.json', fixtures.map(withExtensionIds))
  const script = fileURLToPath(new URL('sigstore-js.mjs', import.meta.url))
  return JSON.parse(succeeded(await workspace.run(process.execPath, [script, input])).stdout)
}

/** The library knows Fulcio's extensions by their OIDs only. */
function withExtensionIds(fixture: Fixture): Fixture {
  if (!('identities' in fixture.signer)) return fixture
  const identities = fixture.signer.identities.map(({ extensions = {}, ...identity }) => ({
    ...identity,
    extensions: Object.fromEntries(
      Object.entries(extensions).map(([name, value]) => [extensionId(name), value]),
    ),
  }))
  return { ...fixture, signer: { identities } }
}
