// @module-tag full
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { pem, type Workload } from '#test/cli/commands/migrate/world.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { LACKS_SIGNERS, startSigners } from './parts/evidence.ts'
import { applyKyverno, type KyvernoVerdict } from './parts/kyverno.ts'

const ROWS = (['Pod', 'Deployment', 'CronJob'] as const).flatMap((kind) => [
  { kind, container: 'signed', volume: undefined, isAdmitted: true },
  { kind, container: 'signed', volume: 'signed', isAdmitted: true },
  { kind, container: 'unsigned', volume: undefined, isAdmitted: false },
  { kind, container: 'signed', volume: 'unsigned', isAdmitted: false },
])

describe.skipIf(LACKS_SIGNERS || isMissing('kyverno'))("init's policy in Kyverno", () => {
  let workspace: Workspace
  let verdicts: KyvernoVerdict[]
  let ofDefaultDeny: KyvernoVerdict[]

  beforeAll(async () => {
    workspace = new Workspace()
    const signers = await startSigners(workspace)
    const host = signers.hosts['docker-registry']
    const references: Record<string, string> = {}
    for (const repository of ['signed', 'unsigned']) {
      const target = { url: `http://${host}`, repository }
      const { digest } = await pushImage(target, { text: repository, tag: '1' })
      references[repository] = `${host}/${repository}@${digest}`
    }
    const workloads = ROWS.map(
      ({ kind, container, volume }): Workload => ({
        kind,
        image: references[container]!,
        ...(volume && { volumes: [{ name: 'data', image: { reference: references[volume] } }] }),
      }),
    )
    // Kyverno asks Sigstore's TUF repository before it verifies, so the name stands in for the signature.
    const text = renderPolicy({ publicKey: pem('a') })
    const policy = parse(
      text.replace(/verifyImageSignatures.* == 0/, 'image.contains("/unsigned")'),
    )
    policy.spec.validationConfigurations = { required: false }
    const policies = [policy, parse(renderDefaultDeny())]
    ;[verdicts = [], ofDefaultDeny = []] = await applyKyverno(
      workspace,
      signers,
      policies,
      workloads,
    )
  })
  afterAll(() => workspace.close())

  test.each(ROWS.map((row, index) => ({ ...row, index })))(
    'a $kind with a $container container and the volume $volume is admitted: $isAdmitted',
    ({ index, isAdmitted }) => {
      const said = expect.stringContaining(
        isAdmitted ? 'success' : ADMISSION_SAYS.notSignedBy('the key'),
      )
      expect(verdicts[index]).toEqual({ isAdmitted, said })
    },
  )

  // This CLI does not enforce `required`, so it says nothing of the verdicts.
  test('the default-deny policy is valid, and is evaluated on each workload', () => {
    expect(ofDefaultDeny.map(({ said }) => said)).toEqual(ROWS.map(() => 'success'))
  })
})
