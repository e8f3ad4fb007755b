import type { Revisions } from './etcd.ts'

/** What Kubernetes writes by itself, soon after its start or all the time. */
const OWN = [
  /^(masterleases|leases\/kube-system|ranges|flowschemas|prioritylevelconfigurations)\//,
  /^(servicecidrs|services\/specs\/default)\/kubernetes$|^ipaddresses\/10\.0\.0\.1$/,
  /^configmaps\/kube-system\/(extension-apiserver-authentication|kube-apiserver-[a-z-]+)$/,
  /^serviceaccounts\/(default|kube-[a-z-]+)\/default$/,
  /^serviceaccounts\/kube-system\/((?!countersign)[a-z-]+-controller|generic-garbage-collector)$/,
]

/** Beside the content of a new namespace, only these are known to leave no trace once they are gone. */
const ERASABLE =
  /^(namespaces|pods|events|clusterroles|clusterrolebindings|(mutating|validating)webhookconfigurations)\/|^validatingadmissionpolic\w+\/countersign-break-glass(-label|-pods)?$/

export interface Leftovers {
  /** Deleting these keys undoes what was written. */
  erasable: string[]
  /** Nothing undoes these for sure: they were changed or deleted, or are of another kind. */
  lasting: string[]
}

/** Compares what etcd holds with what it held in the new cluster. */
export function findLeftovers(first: Revisions, now: Revisions): Leftovers {
  const written = [...new Set([...first.keys(), ...now.keys()])].filter(
    (key) => first.get(key) !== now.get(key) && !OWN.some((pattern) => pattern.test(key)),
  )
  function isErasable(key: string): boolean {
    if (first.has(key)) return false
    const [, namespace] = /^(?:services\/)?[^/.]+\/([^/]+)\/[^/]+$/.exec(key) ?? []
    return ERASABLE.test(key) || (namespace !== undefined && !first.has(`namespaces/${namespace}`))
  }
  return {
    erasable: written.filter(isErasable),
    lasting: written.filter((key) => !isErasable(key)),
  }
}
