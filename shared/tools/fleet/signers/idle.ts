import { findController } from '../../../admission/owner.ts'
import { isForbidden } from '../../../cluster/kube-client.ts'
import { fieldAt, objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { withoutBlankImages } from '../../pod-images.ts'
import { reportsPods } from '../audit/manifests.ts'
import { hasJobEnded } from '../audit/objects/stored.ts'
import { formatResource, type ObjectSource, WORKLOAD_RESOURCES } from '../audit/resources.ts'
import { getTemplate } from '../audit/templates/list.ts'

/**
 * Lists the next Pod of each workload that has no Pod now, such as a CronJob between runs or a
 * rendered manifest. `unlisted` has the resources that the login may not list.
 */
export async function listIdleTemplates(
  source: ObjectSource,
): Promise<{ templates: JsonObject[]; unlisted: string[] }> {
  const templates: JsonObject[] = []
  const unlisted: string[] = []
  for (const { group, resource, kind } of WORKLOAD_RESOURCES) {
    try {
      templates.push(
        ...(
          await source.list(kind, (each) => (isIdle({ ...each, kind }) ? [toPod(each)] : []))
        ).flat(),
      )
    } catch (thrown) {
      if (!isForbidden(thrown)) throw thrown
      unlisted.push(formatResource(group, resource))
    }
  }
  return { templates, unlisted }
}

/** An owned ReplicaSet or Job is its owner's history. A Job that has ended runs again only as a hook of Helm. */
function isIdle(workload: JsonObject): boolean {
  const isHook = fieldAt(workload, 'metadata', 'annotations', 'helm.sh/hook') !== undefined
  const isHistory =
    ['ReplicaSet', 'Job'].includes(stringAt(workload, 'kind')) &&
    findController(workload) !== undefined
  return !reportsPods(workload) && !isHistory && (isHook || !hasJobEnded(workload))
}

function toPod(workload: JsonObject): JsonObject {
  const namespace = stringAt(workload, 'metadata', 'namespace')
  return withoutBlankImages({
    metadata: { namespace },
    spec: objectAt(getTemplate(workload), 'spec'),
  })
}
