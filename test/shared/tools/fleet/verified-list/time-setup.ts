import { attest } from '#cli/emulators/publish/sign.ts'
import { HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { SCAN, scanOf } from '#test/fakes/scans.ts'
import { useProject } from './default-deny-setup.ts'

const SCANNED = 'verifyAttestationSignatures(i, attestations.scan, [attestors.project]) > 0'
export const DATE =
  'timestamp(extractPayload(i, attestations.scan).predicate.metadata.scanFinishedOn)'
export const AGE = `time.now() - ${DATE}`
export const IS_RECENT = `${AGE} < duration('48h')`
const variables = [
  { name: 'now', expression: 'time.now()' },
  { name: 'oldest', expression: "variables.now - duration('48h')" },
]

/** A project under default deny whose images have dated scans. */
export async function useScannedProject() {
  const project = await useProject()
  const { world, host, shop, scan, defaultDeny, pod } = project
  let pushed = 0

  /** A Pod that names the tag of a signed image, whose scan has this age. */
  async function scannedPod(hours: number) {
    const image = await world.push(`shop/app-${++pushed}`, ['release'])
    const predicate = scanOf(world.clock.now - hours * HOUR_MS)
    await attest(image.target, image, world.signers.other, {
      predicateType: SCAN,
      predicate,
      layout: 'tag',
    })
    return pod(image.tagged)
  }

  const requiring = (check: string) => [
    shop(),
    defaultDeny(),
    scan([`${host}/shop/*`], {
      variables,
      validations: [{ expression: `images.containers.all(i, ${SCANNED} && (${check}))` }],
    }),
  ]

  return { ...project, scannedPod, requiring }
}
