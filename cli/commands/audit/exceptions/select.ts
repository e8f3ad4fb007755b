import { matchesName, prepareImagePolicies } from '#cli/common/matching.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { isPinned } from '#shared/image/pin.ts'
import { isReference } from '#shared/image/reference.ts'
import { namesSigner } from '#shared/policy/analysis/signers.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { isNamespace } from '#shared/policy/names.ts'
import type { PreparedPolicy } from '#shared/policy/prepare.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import { getRunningReference } from '#shared/tools/fleet/audit/pod.ts'
import type {
  AuditedWorkload,
  AuditFinding,
  AuditReport,
  RunningImage,
} from '#shared/tools/fleet/audit/report.ts'

/** An image of a workload that does not pass a default-deny policy. */
export interface Stranger {
  namespace: string
  /** As the workload names it. */
  image: string
  /** The same with the digest that runs, if that is known. */
  running: string
  policy: string
  /** Only the workload has this name, and its Pods pass without an exception for it. */
  isOfWorkload: boolean
  /** `Deployment/web`, after the cluster's name if there are several. */
  workload: string
}

/** An image that keeps its workload from passing, and gets no exception. */
export interface Withheld {
  namespace: string
  workload: string
  images: readonly string[]
  reason: string
  isUnknown: boolean
}

/** Some characters of a valid reference, such as the brackets of an IPv6 address, mean more in a glob. */
const GLOB_CHARACTERS = /[*?[\]{}\\]/

/** Returns the function that sorts an audit's findings into what may be exempted, and what may not. */
export async function createSelector(policies: readonly CompiledPolicy[]) {
  const prepared = await prepareImagePolicies(policies)
  const defaultDeny = new Set(policies.filter(isDefaultDeny).map(policyKey))
  const blocks = new Set(policies.filter(({ isBlock }) => isBlock).map(policyKey))
  const mayMatch = (policy: PreparedPolicy, image: RunningImage) =>
    [image.image, getRunningReference(image)].some((text) => matchesName(policy, text) !== false)

  function select(own: AuditedWorkload, workload: string, cluster: ClusterConfig | undefined) {
    const granted = prepared.filter(
      ({ policy }) => cluster?.policies?.includes(policyKey(policy)) ?? true,
    )
    const { namespace } = own
    const findings = own.findings.filter(isAboutImages)
    const others = findings.filter(({ policy = '' }) => !defaultDeny.has(policy))
    const withhold = ({ type, policy, message }: AuditFinding, images: readonly string[]) => ({
      namespace,
      workload,
      images,
      reason: policy === undefined ? message : `policy ${policy}: ${message}`,
      isUnknown: type === 'unknown',
    })
    // The findings of a block list do not tell which of a Pod's images is blocked.
    const isAbout = ({ policy, images }: AuditFinding, image: RunningImage) =>
      policy === undefined ||
      (blocks.has(policy) && images.some((each) => each.image === image.image)) ||
      granted.some((each) => policyKey(each.policy) === policy && mayMatch(each, image))
    const strangers: Stranger[] = []
    const withheld: Withheld[] = others.map((each) =>
      withhold(each, [...new Set(each.images.map(({ image }) => image))]),
    )
    for (const finding of findings.filter((each) => !others.includes(each))) {
      const { policy = '', isOfWorkload = false } = finding
      for (const each of finding.images) {
        const { image } = each
        const running = getRunningReference(each)
        if (others.some((other) => isAbout(other, each))) continue
        const refusal = explainUnprintable(namespace, [image, running])
        if (refusal !== undefined)
          withheld.push({ namespace, workload, images: [image], reason: refusal, isUnknown: false })
        else if (granted.some((signer) => namesSigner(signer.policy) && mayMatch(signer, each)))
          withheld.push(withhold(finding, [image]))
        else strangers.push({ namespace, image, running, policy, isOfWorkload, workload })
      }
    }
    return { strangers, withheld }
  }

  return ({ clusters }: AuditReport, configs: readonly ClusterConfig[]) => {
    const all = clusters.flatMap(({ name, workloads }) => {
      const config = configs.find((each) => each.name === name)
      const prefix = clusters.length > 1 ? `${name}: ` : ''
      return workloads.map((each) => select(each, `${prefix}${each.kind}/${each.name}`, config))
    })
    return {
      strangers: all.flatMap(({ strangers }) => strangers),
      withheld: all.flatMap(({ withheld }) => withheld),
    }
  }
}

/** True for a failure or an open result of an image policy, or of a whole Pod. */
function isAboutImages({ type, policyKind }: AuditFinding): boolean {
  return policyKind === undefined && type !== 'skip' && type !== 'not-covered'
}

/** Whoever can write a workload has written these texts, and an exception takes its images as globs. */
function explainUnprintable(namespace: string, images: readonly string[]): string | undefined {
  if (!isNamespace(namespace)) return 'its namespace has no valid name'
  if (!images.every(isReference)) return 'it is not a valid image reference'
  return images.some((image) => GLOB_CHARACTERS.test(image))
    ? 'an exception would read its name as a glob, so write that exception by hand, with a backslash before each bracket'
    : undefined
}

/** The next entry that could exempt the image: its name, or else the digest that its moved tag still runs. */
export function chooseEntry({ image, running }: Stranger, taken: ReadonlySet<string>) {
  if (!taken.has(image)) return image
  return isPinned(running) && !taken.has(running) ? running : undefined
}
