import { loadTrust } from '#cli/config/trust/store.ts'
import { textAt, valueAt } from '#shared/json/fields.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import type { MigrationContext } from '#shared/tools/migrate/migration.ts'
import { type Origin, toText } from '#shared/tools/migrate/notes.ts'
import { readTrustRoots } from './trust-roots/read.ts'

/** Reads the keys and trusted roots that the policies of the input refer to. */
export async function readContext(origins: readonly Origin[]): Promise<MigrationContext> {
  const trustRoots = await readTrustRoots(origins)
  const mirrors = [...trustRoots.values()].flatMap((each) =>
    'mirror' in each ? [each.mirror] : [],
  )
  return {
    trustRoots,
    secret: (name, namespace) => findSecret(origins, name, namespace),
    load: await loadOptions(mirrors),
  }
}

/** Loads as any config would that has the key services and mirrors; the notes say which those are. */
async function loadOptions(mirrors: readonly string[]): Promise<LoadOptions> {
  const now = Date.now()
  const { options } = await loadTrust([], '', now)
  // The public root stands in for those that `countersign trust` has yet to fetch.
  const trustedRoot = (mirror = '') =>
    options.trustedRoot(mirror === '' || mirrors.includes(mirror) ? undefined : mirror)
  return {
    ...options,
    trustedRoot,
    now,
    exceptions: ANY_REACH,
    kmsRegion: 'us-east-1',
    kmsVault: { address: 'https://vault.invalid' },
  }
}

/** The entries of the one Secret of this name among the objects. */
function findSecret(origins: readonly Origin[], name: string, namespace?: string) {
  const [secret, ...more] = origins
    .map(({ object }) => object.value)
    .filter((value) => value.kind === 'Secret' && textAt(value, 'metadata', 'name') === name)
    .filter(
      (value) => !namespace || (textAt(value, 'metadata', 'namespace') ?? namespace) === namespace,
    )
  if (secret === undefined || more.length > 0) return undefined
  const entriesOf = (field: string, encoding: BufferEncoding) =>
    Object.entries(valueAt(secret, field) ?? {}).map(([key, value]): [string, string] => [
      key,
      Buffer.from(toText(value), encoding).toString(),
    ])
  return Object.fromEntries([...entriesOf('data', 'base64'), ...entriesOf('stringData', 'utf8')])
}
