import { type KubeObject, type Metadata, type Spec, type Workload, workload } from '../objects.ts'

// Workloads that every built-in library admits under Deny.

export const NAMESPACE = 'shop'

/** The annotation that names the image which the test's injector adds to a Pod. */
export const INJECT = 'example.com/inject'

export function container(name: string, image: string) {
  return {
    name,
    image,
    resources: { requests: { cpu: '10m' }, limits: { memory: '16Mi' } },
    securityContext: {
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      readOnlyRootFilesystem: true,
    },
  }
}

function podSpecOf({ spec }: { spec: Spec }): Spec {
  const inner = spec.jobTemplate ?? spec.template
  return inner === undefined ? spec : podSpecOf(inner)
}

/** A workload with one container. `podSpec` has further members of its Pods' spec. */
export function hardened(
  kind: Workload,
  image: string,
  metadata: Metadata,
  { podSpec, ...spec }: Spec & { podSpec?: Spec } = {},
): KubeObject {
  const object = workload(kind, image, metadata, spec)
  Object.assign(podSpecOf(object), {
    automountServiceAccountToken: false,
    securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [container('app', image)],
    ...podSpec,
  })
  return object
}

/** An owner that does not exist, and of a kind that the garbage collector cannot look up. */
const MADE_UP = { apiVersion: 'example.com/v1', kind: 'Database', name: 'db', uid: 'db' }

let pods = 0

/** A Pod as an operator creates it. Each has a name of its own. */
export function owned(image: string, metadata: Metadata = {}, podSpec: Spec = {}): KubeObject {
  const ownerReferences = [{ ...MADE_UP, controller: true }]
  return hardened('Pod', image, { name: `db-${pods++}`, ownerReferences, ...metadata }, { podSpec })
}

/** A Pod without an owner. */
export function bare(image: string): KubeObject {
  return owned(image, { ownerReferences: [] })
}
