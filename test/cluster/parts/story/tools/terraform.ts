import path from 'node:path'
import type { Stage } from '../../stage.ts'
import { setUpTofu } from '../../terraform.ts'
import { succeeded } from '../../workspace.ts'
import { renderManifest, renderTemplate, type Workload } from '../workloads.ts'
import { byEditingFiles, type Tool } from './tool.ts'

/** The exit code of `plan -detailed-exitcode` for a plan that is not empty. */
const HAS_CHANGES = 2

/** OpenTofu with one resource of each of the three types in which teams keep workloads. */
export async function openTerraform(
  { workspace }: Stage,
  [typed, manifest, job]: readonly Workload[],
): Promise<Tool> {
  const env = setUpTofu(workspace)

  function tofu(...args: string[]) {
    workspace.write('workloads/main.tf.json', {
      provider: { kubernetes: { config_path: path.join(workspace.folder, '.kube/config') } },
      // The story waits for the Pods by itself, and sooner than the provider would.
      resource: {
        kubernetes_deployment_v1: { main: { ...renderTyped(typed!), wait_for_rollout: false } },
        kubernetes_manifest: { main: { manifest: renderManifest(manifest!) } },
        kubernetes_job_v1: { main: { ...renderTyped(job!), wait_for_completion: false } },
      },
    })
    return workspace.run('tofu', ['-chdir=workloads', ...args], { env })
  }
  const apply = () => tofu('apply', '-auto-approve', '-concise')
  const plan = () => tofu('plan', '-detailed-exitcode', '-concise')

  succeeded(await tofu('init'))
  return {
    apply,
    async applyAgain() {
      // An apply is a plan and then its changes, so an empty plan is the whole of it.
      if ((await plan()).code === 0) return ''
      succeeded(await apply())
      const again = await plan()
      if (again.code === HAS_CHANGES) return again.stdout
      succeeded(again)
      return ''
    },
    ...byEditingFiles(apply),
  }
}

function renderTyped(each: Workload): object {
  const { name, namespace, annotations, image, kind, replicas } = each
  const container = [{ name: 'app', image, image_pull_policy: 'Always' }]
  const { metadata } = renderTemplate(each)
  const spec =
    kind === 'Job'
      ? { template: { metadata, spec: { container, restart_policy: 'Never' } } }
      : {
          replicas,
          selector: { match_labels: { app: name } },
          template: { metadata, spec: { container } },
        }
  return { metadata: { name, namespace, annotations }, spec }
}
