import type { ServedResource } from '../../apiserver/catalog.ts'
import type { ClusterState } from '../../apiserver/context.ts'
import { fieldAt, objectAt } from '../../apiserver/fields.ts'
import { getInVersion } from '../../apiserver/input/target.ts'
import { NAMESPACES } from '../../apiserver/match.ts'
import { givenNamespace } from '../../apiserver/server/cluster.ts'
import { resourceText } from '../../apiserver/status.ts'
import type { ClusterSession, Collection } from '../../cluster/types.ts'
import { AdmissionError } from '../../errors.ts'

/** Serves the lookups of image policies from the input, and throws if the input is insufficient. */
export function createLookups(cluster: ClusterState): ClusterSession {
  const { catalog, isComplete } = cluster
  const unserved = (what: string) =>
    refuse(
      isComplete
        ? `the cluster does not serve ${what}`
        : `${what} is not known: give its CustomResourceDefinition`,
    )
  const servedAt = ({ apiVersion, resource }: Collection): ServedResource => {
    const [version = '', group = ''] = apiVersion.split('/').reverse()
    return catalog.resource({ group, version, resource }) ?? unserved(`${apiVersion} ${resource}`)
  }
  const absent = (what: string) =>
    isComplete
      ? null
      : refuse(`${what} is not given: add it, or use --complete if it does not exist`)
  const namespace = async (name: string) =>
    givenNamespace(cluster, name) ?? absent(`Namespace ${name}`)
  return {
    namespace,
    async get(collection, name) {
      const served = servedAt(collection)
      if (resourceText(served.gvr) === NAMESPACES.resource) return namespace(name)
      const found = cluster.get(served.gvr, collection.namespace, name)
      if (found !== undefined) return getInVersion(served, found, catalog)
      return absent(
        `${served.kind.gvk.kind} ${collection.namespace && `${collection.namespace}/`}${name}`,
      )
    },
    async list(collection, labels) {
      const served = servedAt(collection)
      if (!isComplete)
        refuse(`there may be more ${resourceText(served.gvr)}: give all of them and use --complete`)
      const wanted = Object.entries(objectAt(labels))
      const items = cluster
        .list(served.gvr, collection.namespace || undefined)
        .filter((each) =>
          wanted.every(([key, value]) => fieldAt(each, 'metadata', 'labels', key) === value),
        )
        .map((each) => getInVersion(served, each, catalog))
      return {
        apiVersion: collection.apiVersion,
        kind: `${served.kind.gvk.kind}List`,
        metadata: {},
        items,
      }
    },
    resourceOf: async (apiVersion, kind) =>
      catalog.resourceOf(apiVersion, kind)?.gvr.resource ?? unserved(`${apiVersion} ${kind}`),
  }
}

function refuse(message: string): never {
  throw new AdmissionError('CLUSTER_REFUSED', message)
}
