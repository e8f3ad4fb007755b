import { findController, type Owner, toOwner } from '../../../admission/owner.ts'
import { MIDDLE_OWNERS } from '../../../cluster/owners.ts'
import { objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ObjectSource } from './resources.ts'

/** What is needed to find a Pod's top owner. */
export interface Owned {
  namespace: string
  /** The Pod's controller, or else the Pod itself. */
  owner: Owner
  /** The label `pod-template-hash`, which only Deployments and their like set. */
  templateHash: string
}

export function readOwned(pod: JsonObject, namespace: string): Owned {
  const metadata = objectAt(pod, 'metadata')
  return {
    namespace,
    owner: findController(pod) ?? toOwner({ ...metadata, apiVersion: 'v1', kind: 'Pod' }),
    templateHash: stringAt(metadata, 'labels', 'pod-template-hash'),
  }
}

/**
 * Lists ReplicaSets and Jobs, and returns the function that finds a Pod's top owner. Any other
 * owner is known by its reference only, and counts as the top.
 */
export async function listOwners(source: ObjectSource): Promise<(pod: Owned) => Owner> {
  const known = new Map<string, { uid: string; controller: Owner | undefined }>()
  for (const { apiVersion, kind } of MIDDLE_OWNERS) {
    await source.list(kind, (object) => {
      const metadata = objectAt(object, 'metadata')
      const self = { apiVersion, kind, name: stringAt(metadata, 'name') }
      known.set(getOwnerKey(stringAt(metadata, 'namespace'), self), {
        uid: stringAt(metadata, 'uid'),
        controller: findController(object),
      })
    })
  }
  return (pod) => {
    const { namespace, owner } = pod
    const found = known.get(getOwnerKey(namespace, owner))
    if (found === undefined) return (source.isDump && inferDeployment(pod)) || owner
    // An object that was created again under the same name is not the owner.
    const isOther = found.uid !== '' && owner.uid !== undefined && found.uid !== owner.uid
    return (!isOther && found.controller) || owner
  }
}

/** Identifies an owner whatever the version of its API. */
export function getOwnerKey(namespace: string, { apiVersion, kind, name }: Owner): string {
  return JSON.stringify([namespace, kind, name, apiVersion.split('/').at(-2) ?? ''])
}

/** A dump of Pods alone has no ReplicaSets, but their names are `DEPLOYMENT-HASH`. */
function inferDeployment({ owner, templateHash }: Owned): Owner | undefined {
  const suffix = `-${templateHash}`
  if (owner.kind !== 'ReplicaSet' || templateHash === '' || !owner.name.endsWith(suffix))
    return undefined
  return { apiVersion: 'apps/v1', kind: 'Deployment', name: owner.name.slice(0, -suffix.length) }
}
