import type { KubeClient } from '../../../cluster/kube-client.ts'
import { fieldAt, getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { labelsIn } from '../../../policy/selector.ts'
import { compareTexts } from '../../../policy/types.ts'

/**
 * The install manifests and the Helm charts of both tools put this label on their workloads. Their
 * Pods do not always have it.
 */
const PART_OF = 'app.kubernetes.io/part-of'

const TOOLS = new Map([
  ['flux', 'Flux'],
  ['argocd', 'Argo CD'],
])

const KINDS = { Deployment: 'deployments', StatefulSet: 'statefulsets' }

/** A workload that says it is part of a GitOps tool. Any tenant can say so. */
export interface GitOpsWorkload {
  tool: string
  namespace: string
  name: string
  object: JsonObject
}

/** Lists the workloads of Flux and Argo CD that have replicas. Throws as `KubeClient` does. */
export async function listGitOpsWorkloads(client: KubeClient): Promise<GitOpsWorkload[]> {
  const apiVersion = 'apps/v1'
  const labelSelector = `${PART_OF} in (${[...TOOLS.keys()].join(',')})`
  const lists = Object.entries(KINDS).map(([kind, resource]) =>
    client.list(
      { apiVersion, resource, namespace: '' },
      (item) => readWorkload({ ...item, apiVersion, kind }),
      { labelSelector },
    ),
  )
  return (await Promise.all(lists))
    .flat(2)
    .sort((a, b) => compareTexts(a.namespace, b.namespace) || compareTexts(a.name, b.name))
}

function readWorkload(object: JsonObject): GitOpsWorkload[] {
  const tool = TOOLS.get(labelsIn(object)[PART_OF] ?? '')
  if (tool === undefined || fieldAt(object, 'spec', 'replicas') === 0) return []
  const namespace = stringAt(object, 'metadata', 'namespace')
  return [{ tool, namespace, name: getName(object), object }]
}
