import type { Stage } from '../../stage.ts'
import { succeeded } from '../../workspace.ts'
import { locate, renderManifest, type Workload } from '../workloads.ts'
import { byEditingFiles, markFiles, type Tool } from './tool.ts'

/** Helm 4 sometimes logs this when it ends its own watch of a hook. It is no warning of the API server. */
const ENDED_WATCH = /^.* reflector\.go:\d+\] "Warning: watch ended with error".*\n/gm

/** The name of the Job that a release runs before each upgrade. */
export const nameMigration = ({ name }: Workload) => `${name}-migrate`

/** A release of one Deployment with a restart annotation, and a migration Job of the same image as a hook. */
export function openHelm(stage: Stage, program: 'helm' | 'helm3', release: Workload): Tool {
  const { workspace, plane } = stage
  const { name, namespace } = release
  const chart = writeChart(stage, release)
  async function helm(...args: string[]) {
    const result = await workspace.run(program, [`--namespace=${namespace}`, ...args])
    return { ...result, stderr: result.stderr.replace(ENDED_WATCH, '') }
  }
  const upgrade = (...flags: string[]) => {
    const values = `--set-string=image=${release.image},restarts=${release.restarts}`
    return helm('upgrade', '--install', name, chart, values, ...flags)
  }
  const readGeneration = async (): Promise<number> =>
    JSON.parse(await plane.api('GET', locate(release))).metadata.generation

  /** Helm has no diff, so the Deployment's generation tells. A hook would run with every upgrade. */
  async function isChangedByUpgrade(): Promise<boolean> {
    const before = await readGeneration()
    succeeded(await upgrade('--no-hooks'))
    return (await readGeneration()) !== before
  }

  return {
    apply: upgrade,
    applyAgain: async () =>
      (await isChangedByUpgrade()) && (await isChangedByUpgrade())
        ? `each upgrade changes the Deployment ${name}`
        : '',
    restart: byEditingFiles(upgrade).restart,
    async mark() {
      const revert = markFiles([release])
      const { version } = JSON.parse(succeeded(await helm('status', name, '-o', 'json')).stdout)
      return () => {
        revert()
        return helm('rollback', name, String(version))
      }
    },
  }
}

function writeChart({ workspace }: Stage, release: Workload): string {
  const folder = `charts/${release.name}`
  const { injected, ...plain } = { ...release, image: '{{ .Values.image }}' }
  const deployment = JSON.stringify(renderManifest({ ...release, image: plain.image }))
  const annotations = { 'helm.sh/hook': 'pre-install,pre-upgrade' }
  workspace.write(`${folder}/Chart.yaml`, {
    apiVersion: 'v2',
    name: release.name,
    version: '1.0.0',
  })
  workspace.write(
    `${folder}/templates/deployment.yaml`,
    deployment.replace('/restart":"0"', '/restart":"{{ .Values.restarts }}"'),
  )
  workspace.write(
    `${folder}/templates/migration.yaml`,
    renderManifest({ ...plain, kind: 'Job', name: nameMigration(release), annotations }),
  )
  return `./${folder}`
}
