// @module-tag full
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { toBase64 } from '#shared/bytes.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import {
  AWS_ROOT,
  bySigner,
  type FakeSigner,
  PROFILE,
  pushWithEnvelopes,
  startAwsSigner,
} from '#test/fakes/aws-signer.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { callFor, createWorld, podWith, requestFor, type World } from '#test/fakes/world.ts'
import {
  arrange,
  createSignerEngine,
  SHARED_CA,
  SIGNER_CASES,
  toPolicy,
} from '#test/shared/signature/notary/signer-cases.ts'

describe.skipIf(isMissing('aws-signer-judge'))("notation-go with AWS Signer's plugin", () => {
  let workspace: Workspace
  let world: World
  let signer: FakeSigner
  beforeAll(async () => {
    workspace = new Workspace()
    world = await createWorld()
    signer = await startAwsSigner()
  })
  afterAll(() => Promise.all([workspace.close(), world.close(), signer.close()]))

  test.each(SIGNER_CASES.map((row, index) => ({ ...row, repository: `app/${index}` })))(
    'agrees about $name',
    async (row) => {
      const { envelope = bySigner(), root = AWS_ROOT, identities = [PROFILE], repository } = row
      const artifact = await pushImage(
        { url: world.registry.url, repository },
        { text: repository },
      )
      const minted = mintEnvelope({ payload: { targetArtifact: artifact }, ...envelope })
      const image = await pushWithEnvelopes(world.registry, repository, minted)

      arrange(signer, row)
      const engine = await createSignerEngine(world, signer, toPolicy(row))
      const { allowed } = await engine.validate(requestFor(podWith([image])), callFor())
      const [asked] = signer.requests

      arrange(signer, row)
      const input = JSON.stringify({
        artifact,
        mediaType: minted.mediaType,
        envelope: toBase64(minted.envelope),
        store: root === SHARED_CA ? 'ca' : 'signingAuthority',
        root: toBase64(root.der),
        identities,
        endpoint: signer.url,
      })
      const { stdout: error } = succeeded(await workspace.run('aws-signer-judge', [], { input }))

      expect(allowed).toBe(row.says === 'admitted')
      expect(error === '', error).toBe(allowed || row.isStricter === true)
      if (row.asks) expect(asked?.query).toEqual(signer.requests[0]?.query ?? 'a request')
    },
  )
})
