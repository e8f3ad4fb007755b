import { afterAll, beforeAll, describe } from 'vitest'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { kmsContract } from '#test/functions/adapters/kms/contract.ts'
import { serveMoto } from './parts/moto.ts'

describe.skipIf(isMissing('moto_server'))('the KMS client on moto', () => {
  let workspace: Workspace
  let url: string
  beforeAll(async () => {
    workspace = new Workspace()
    url = await serveMoto(workspace)
  })
  afterAll(() => workspace.close())

  kmsContract(() => url)
})
