import { expect, test } from 'vitest'
import { listCommands } from '#cli/common/status/commands.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { hashAccess, hashSettings } from '#shared/deployment/settings-hash.ts'
import { findStaticWebhooks } from '#shared/tools/fleet/inspect/functions/through-static.ts'
import { readMinor, readVersion } from '#shared/tools/fleet/recognize.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'

const config = parseConfig(minimal)
const plain = config.clusters[0]!
const stated = { ...plain, webhooks: { flavour: 'static' as const } }

const PROGRAM = { major: '1', minor: '37', gitVersion: 'v1.37.2' }
const emulating = (emulationMinor: string) => ({ ...PROGRAM, emulationMajor: '1', emulationMinor })

const serveVersion = (version: object) =>
  new KubeClient(async () => Response.json(version), new AbortController().signal)

test.each([
  ['names no emulated version', PROGRAM, 37],
  ['emulates its own version', emulating('37'), 37],
  ['emulates an older version', emulating('35'), 35],
  ['is managed', { minor: '31+', gitVersion: 'v1.31.4-eks-1' }, 31],
  ['is managed, and emulates', { ...emulating('36+'), gitVersion: 'v1.37.2-gke.1' }, 36],
])('an API server that %s has the features of the right version', async (_, version, minor) => {
  const client = serveVersion(version)
  expect([await readMinor(client), await readVersion(client)]).toEqual([
    minor,
    { version: version.gitVersion, kubernetes: `1.${minor}` },
  ])
})

test.each([
  ['may have static ones', plain, PROGRAM, 'unknown', /^if it is not, run `countersign sync/],
  ['emulates a version without them', plain, emulating('35'), 'missing', /^run `countersign sync/],
  [
    'should have static ones',
    stated,
    PROGRAM,
    'unknown',
    /install the files of `countersign webhooks .*--config other.yaml/,
  ],
  ['should, but cannot load them', stated, emulating('35'), 'missing', /^remove webhooks.flavour/],
])(
  'where no Pod can be sent, a cluster without webhooks that %s gets fitting advice',
  async (_, cluster, version, state, fix) => {
    const subject = {
      deployment: { config, policies: [], hash: '' },
      cluster,
      hash: nodeHash,
      client: serveVersion(version),
      commands: listCommands(cluster, { config: 'other.yaml' }),
    }
    const found = await findStaticWebhooks(subject, { wanted: [], stored: [], namespaces: [] })
    expect(found).toMatchObject({ state, problem: { fix: expect.stringMatching(fix) } })
  },
)

test.each([hashAccess, hashSettings])(
  'the key does not make the functions differ from the files',
  (hashOf) => {
    expect(hashOf(config, stated, nodeHash)).toBe(hashOf(config, plain, nodeHash))
  },
)
