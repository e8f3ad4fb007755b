import { stringify } from 'yaml'
import { signedPolicy, trusting } from '#test/cluster/parts/policies.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { writeAuditProject } from '#test/fakes/running.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { measureAudit } from '../audit.ts'
import { fleetPod, pushImages } from '../fleet.ts'

/** The Pods of a full run, and their distinct digests: a tenth, as in one cluster of the fleet. */
const PODS = 2000
const PODS_PER_DIGEST = 10

/** The limit against drift, as a share of the CPU that Kyverno takes. The aim is a tenth. */
const MAX_SHARE = 0.25

/** Judges the same Pods with `audit -f` and with `kyverno apply`. False if the target is missed. */
export async function compareAudit(scale: number): Promise<boolean> {
  if (isMissing('kyverno')) throw new Error('not in KUBEBUILDER_ASSETS or on the PATH: kyverno')
  const [world, workspace] = [await createWorld(), new Workspace()]
  try {
    const count = PODS * scale
    const images = await pushImages(world, count / PODS_PER_DIGEST)
    const pods = Array.from({ length: count }, (_, index) => fleetPod(index, images))
    workspace.write('pods.yaml', pods.map((pod) => stringify(pod)).join('---\n'))
    const policy = signedPolicy('signed', {
      attestors: trusting({ data: world.keys.release }),
      matchImageReferences: [{ glob: '*' }],
    })
    await writeAuditProject(workspace.folder, world.registry.host, [stringify(policy)])

    world.reset()
    const { report, ...usage } = await measureAudit(workspace, ['-f', 'pods.yaml'])
    const findings = report.clusters.flatMap((each) => each.workloads).flatMap((w) => w.findings)
    const failed = findings.flatMap((finding) => finding.pods).length
    const ours = { ...usage, failed, requests: world.registry.requests.length }
    world.reset()
    const theirs = {
      ...(await measureKyverno(workspace, world)),
      requests: world.registry.requests.length,
    }

    console.log(`\nAudit of ${count} Pods with ${images.length} digests`)
    for (const [name, each] of Object.entries({ Countersign: ours, 'Kyverno CLI': theirs })) {
      const figures = `${each.cpu.toFixed(1)} s CPU  ${each.wall.toFixed(1)} s  ${each.requests} registry requests`
      console.log(`  ${name.padEnd(14)} ${figures}  ${each.failed} Pods fail`)
    }
    if (ours.failed !== theirs.failed) throw new Error('the two disagree, so their work differs')
    const share = ours.cpu / theirs.cpu
    const shares = `×${share.toFixed(3)} of Kyverno's CPU, ×${(ours.wall / theirs.wall).toFixed(3)} of its time`
    console.log(`  ${shares}${share <= MAX_SHARE ? '' : '  missed'}`)
    return share <= MAX_SHARE
  } finally {
    await Promise.all([world.close(), workspace.close()])
  }
}

/** A ClusterPolicy, because for an ImageValidatingPolicy Kyverno needs Sigstore's public services. */
function toClusterPolicy(publicKeys: string): object {
  const keys = { publicKeys, rekor: { ignoreTlog: true }, ctlog: { ignoreSCT: true } }
  // The CLI has no mutate phase, whose digests and annotation these options demand.
  const options = { mutateDigest: false, verifyDigest: false, required: false }
  const verifyImages = [
    { imageReferences: ['*'], attestors: [{ entries: [{ keys }] }], ...options },
  ]
  const match = { any: [{ resources: { kinds: ['Pod'] } }] }
  return {
    apiVersion: 'kyverno.io/v1',
    kind: 'ClusterPolicy',
    metadata: { name: 'signed' },
    spec: { rules: [{ name: 'signed', match, verifyImages }] },
  }
}

async function measureKyverno(workspace: Workspace, { keys, registry }: World) {
  workspace.write('kyverno.yaml', stringify(toClusterPolicy(keys.release)))
  const env = { LC_ALL: 'C', TUF_MIRROR: registry.url }
  const apply = 'apply kyverno.yaml --resource=pods.yaml --policy-report --output-format=json'
  const script = `TIMEFORMAT='%R %U %S'; time kyverno ${apply}`
  const { stdout, stderr } = await workspace.run('bash', ['-c', script], { env })
  const [wall = 0, user = 0, system = 0] = (stderr.trim().split('\n').at(-1) ?? '')
    .split(' ')
    .map(Number)
  const results: { result: string; resources: { name: string }[] }[] = stdout
    .split('\n')
    .flatMap((line) => (line.startsWith('{') ? JSON.parse(line).results : []))
  if (results.length === 0)
    throw new Error(`kyverno gave no results: ${stderr}${stdout.slice(0, 2000)}`)
  const failed = results.filter(({ result }) => result !== 'pass')
  return {
    cpu: user + system,
    wall,
    failed: new Set(failed.map((each) => each.resources[0]?.name)).size,
  }
}
