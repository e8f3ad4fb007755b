import { CONTROLLERS } from '../../admission/workloads.ts'
import { NOT_MARKED } from '../apiserver/verified-list.ts'
import { keepDigestsName } from './names.ts'
import { skipsOnlyOwnRequests } from './own-requests.ts'
import { notOwned } from './owned.ts'
import type { Webhook } from './types.ts'
import { NOT_LISTED } from './verified-list/conditions.ts'
import { matchesWorkload, PODS } from './workloads.ts'

function getPodSpec(root: string): string {
  return `${root}.spec.?jobTemplate.spec.template.spec.or(${root}.spec.?template.spec).orValue(${root}.spec)`
}

const LOSES_DIGEST = 'countersign.dev/loses-digest'

const CONTAINER_LOSES_DIGEST =
  `['containers', 'initContainers'].exists(key, ${getPodSpec('object')}[?key].orValue([]).exists(now, ` +
  `${getPodSpec('oldObject')}[?key].orValue([]).exists(old, old.name == now.name && old.image.startsWith(now.image + '@'))))`

const VOLUME_LOSES_DIGEST =
  `${getPodSpec('object')}.?volumes.orValue([]).exists(now, now.?image.reference.hasValue() && ` +
  `${getPodSpec('oldObject')}.?volumes.orValue([]).exists(old, old.name == now.name && old.?image.reference.orValue('').startsWith(now.image.reference + '@')))`

const WITH_VOLUMES = `${CONTAINER_LOSES_DIGEST} || ${VOLUME_LOSES_DIGEST}`

/**
 * An extra webhook for a mutating webhook that pins workloads on CREATE but may miss their updates.
 * It matches only updates that remove a digest. Without it, applying the same manifest twice
 * restarts Pods, and is rejected for a Job. It fails open, since it enforces nothing. Only a
 * policy with an extractor or the list `imageVolumes` can pin an image volume.
 */
export async function keepDigestsWebhooks(
  webhook: Webhook,
  baseName: string,
  { hasExtractors }: { hasExtractors: boolean },
): Promise<Webhook[]> {
  const { name, rules } = webhook
  const left = [PODS, ...CONTROLLERS].filter(
    (each) =>
      matchesWorkload(rules, each, ['CREATE']) &&
      (maySkipImageChanges(webhook) || !matchesWorkload(rules, each, ['UPDATE'])),
  )
  if (left.length === 0) return []
  const owned = notOwned(left.filter((each) => each !== PODS))
  const loses = {
    name: LOSES_DIGEST,
    expression: hasExtractors ? WITH_VOLUMES : CONTAINER_LOSES_DIGEST,
  }
  return [
    {
      ...webhook,
      name: await keepDigestsName(name, baseName),
      rules: [...new Set(left.map(({ group }) => group))].map((group) => ({
        apiGroups: [group],
        apiVersions: ['v1'],
        operations: ['UPDATE'],
        resources: left.filter((each) => each.group === group).map(({ resource }) => resource),
        scope: 'Namespaced',
      })),
      failurePolicy: 'Ignore',
      matchConditions: owned === undefined ? [loses] : [loses, owned],
    },
  ]
}

/**
 * True if a condition reads the operation, the user or the old object. Comparing specs is exempt,
 * as that never skips an image change. A false positive costs one call.
 */
function maySkipImageChanges({ matchConditions = [] }: Webhook): boolean {
  return matchConditions
    .filter((each) => !skipsOnlyOwnRequests(each) && ![NOT_LISTED, NOT_MARKED].includes(each.name))
    .some(
      ({ expression }) =>
        /operation|userInfo/.test(expression) ||
        (expression.includes('oldObject') && !expression.includes('!= oldObject.spec')),
    )
}

/** True for a webhook that only keeps digests: it evaluates no policy and writes no outcome. */
export function keepsDigestsOnly({ matchConditions }: Pick<Webhook, 'matchConditions'>): boolean {
  return [CONTAINER_LOSES_DIGEST, WITH_VOLUMES].includes(matchConditions?.[0]?.expression ?? '')
}
