import { findController, type Owner } from '../../../admission/owner.ts'
import { readContainerImages } from '../../../admission/rewritten-images.ts'
import { toImageReviewCluster } from '../../../deployment/image-review-policies.ts'
import { getName, objectAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import type { Labels } from '../../../policy/selector.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { getAnnotation } from '../../../seal/annotation.ts'
import { grouped } from '../../grouped.ts'
import { listPlacedImages, undoRewrites } from '../../pod-images.ts'
import { openNativePolicies } from '../native/open.ts'
import { MUTATING_KIND } from '../native/read.ts'
import { AttestorTally } from './attestors.ts'
import { type AuditTarget, getAddedTerms, openSource } from './fleet.ts'
import { type Listing, type ListingPorts, listCluster } from './listing.ts'
import { PODS, readObject } from './objects/stored.ts'
import { getOwnerKey } from './owners.ts'
import { hasSameImages, listAddedDigests, type PinningInForce } from './pinning/forms.ts'
import { type AskedForms, createCheckPinner } from './pinning/new-pods.ts'
import { validateNextPod, validatesImageNames } from './pinning/validating.ts'
import { createPlanner } from './plans.ts'
import { dropDebugContainers, getRunningReference, readPod, toCreateRequest } from './pod.ts'
import type { ListedPod } from './pod-groups.ts'
import type { PodFinding } from './report.ts'
import { formatResource, type ObjectSource, WORKLOAD_RESOURCES } from './resources.ts'
import { listRestartImages } from './restart.ts'
import { type AuditRun, type ClusterOptions, startRun } from './run.ts'
import { getTemplate } from './templates/list.ts'
import { createPodMutator, leaveUnmutated } from './templates/mutations.ts'
import { evaluatePods, evaluateTemplates } from './verdicts.ts'
import { ignoreBackground } from './what-if.ts'

/** A Pod that a cluster may be asked to admit, and what the what-if has found about it. */
export interface NewPod extends AskedForms {
  /** The top owner, or the Pod itself. */
  owner: Owner
  namespace: { name: string; labels: Labels }
  /** The Pod after the MutatingPolicies have run, and with its digests if a policy may read them. */
  object: JsonObject
  /** It is made from a template, and is not the copy of a running Pod. */
  isTemplate: boolean
  /**
   * Its owner will create a container that no template has, as for an operator's Pod or an injected
   * sidecar. That container's image is known only as admission has left it.
   */
  lacksTemplate?: boolean
  /**
   * Other forms of this Pod, which the deployed MutatingPolicies may produce: the template's Pod
   * without mutations (`written`), and a copy of a running Pod (`running`).
   */
  alternatives: { written?: JsonObject; running?: JsonObject }
  findings: readonly PodFinding[]
  /** The findings about the Job that a CronJob has to create first. */
  jobFindings: readonly PodFinding[]
  /** The keys of the image policies that have passed it. */
  passed: readonly string[]
  /**
   * The verdict, which is compared only by identity. All Pods that the image policies cannot tell
   * apart share one object, even across clusters.
   */
  verdict: object
}

export interface NewPods {
  pods: NewPod[]
  /** Why some workloads could not be listed. */
  gaps: string[]
  /** What the caller's `findNotes` has found. */
  notes?: string[] | undefined
}

/** Looks at the same listing, so that the cluster is read once. */
type FindNotes = (listing: Listing, ports: ListingPorts) => Promise<string[]>

type NewPodOptions = Omit<ClusterOptions, 'getPlan' | 'tally'>

/**
 * Returns the function that runs the what-if of these policies in one cluster, and gives its result
 * for each Pod that runs or that a template would make. That function throws if Pods cannot be listed.
 */
export function createNewPodLister(
  policies: readonly CompiledPolicy[],
  ports: NewPodOptions,
): (target: AuditTarget, findNotes?: FindNotes, inForce?: PinningInForce) => Promise<NewPods> {
  // The list of current policies is empty, because only the running functions know which are
  // deployed.
  const getPlan = createPlanner(policies.map(ignoreBackground), [])
  const options = { ...ports, getPlan, tally: new AttestorTally() }
  return async (target, findNotes, inForce) => {
    const { cluster } = target
    const { source, findStored } = recordListedPods(await openSource(target))
    const reviewed = cluster.imageReview && toImageReviewCluster(cluster)
    const addedTerms = getAddedTerms(target, policies)
    // The functions get a Pod only after the cluster's own policies have changed it.
    const native = await openNativePolicies(source, [MUTATING_KIND], cluster.kubernetes)
    const listing = await listCluster({ ...cluster, reviewed, addedTerms }, source, options, native)
    const run = await startRun(listing, { ...options, inForce })
    const templates = await listTemplates(listing, run, findStored)
    const running = await listRunning(listing, run, findStored, templates)
    const resources = WORKLOAD_RESOURCES.map((each) => formatResource(each.group, each.resource))
    const gaps = listing.contents.unlisted.filter(
      ({ type, resource }) => type === 'unknown' && resources.includes(resource),
    )
    return {
      pods: [...templates, ...running],
      notes: await findNotes?.(listing, options),
      gaps: gaps.map(({ resource, message }) => `${resource}: ${message}`),
    }
  }
}

type FindStored = (pod: Pick<ListedPod, 'namespace' | 'name'>) => JsonObject | undefined

/**
 * Wraps a source so that it keeps one Pod for each controller and set of images. The audit's own
 * groups are too coarse: the deployed policies may distinguish Pods that the proposed policies
 * cannot tell apart.
 */
function recordListedPods(given: ObjectSource): { source: ObjectSource; findStored: FindStored } {
  const byContent = new Map<string, JsonObject>()
  const byName = new Map<string, JsonObject>()
  const keepPod = (stored: JsonObject) => {
    const pod = readPod(stored)
    // A kubelet runs a static Pod whether or not its mirror is admitted.
    if (pod === undefined || getAnnotation(stored, 'kubernetes.io/config.mirror')) return
    const { name, namespace, containers } = pod
    const owner = findController(stored) ?? name
    const key = JSON.stringify([namespace, owner, containers.map(getRunningReference)])
    if (!byContent.has(key)) byContent.set(key, stored)
    byName.set(`${namespace}/${name}`, byContent.get(key) ?? stored)
  }
  const list: ObjectSource['list'] = (kind, keep) =>
    given.list(kind, (object) => {
      if (kind === 'Pod') keepPod(object)
      return keep(object)
    })
  return {
    source: { ...given, list },
    findStored: ({ namespace, name }) => byName.get(`${namespace}/${name}`),
  }
}

/**
 * Lists each running Pod with the digests that it runs, and also its replacement if that would have
 * other images.
 */
async function listRunning(
  listing: Listing,
  run: AuditRun,
  findStored: FindStored,
  templates: readonly NewPod[],
) {
  const { contents, shared } = listing
  const mutate = createPodMutator(shared.mutations, shared, run.ports)
  const pin = createCheckPinner(run)
  const readsNames = validatesImageNames(shared)
  const inTemplates = grouped(templates, ({ namespace, owner }) =>
    getOwnerKey(namespace.name, owner),
  )
  const isInTemplate = createTemplateMatcher(listing)
  const evaluated = await evaluatePods(contents, run)
  const lists = evaluated.map(async (each): Promise<NewPod[]> => {
    const stored = findStored(each)
    if (stored === undefined || getName(stored) !== each.name) return []
    const { owner, group, verdict, validated } = each
    // A finding that is not new is about a digest that only the running Pod has or lacks.
    const ofValidating = validated?.findings.filter(({ isNew }) => isNew !== false) ?? []
    const findings = [...verdict.findings, ...ofValidating]
    const common = {
      ...{ owner, namespace: getNamespace(listing, each.namespace), isTemplate: false },
      ...{ alternatives: {}, jobFindings: [], passed: verdict.passed, verdict },
      lacksTemplate: findController(stored) !== undefined && !isInTemplate(each, stored),
    }
    const [running, restarted] = [toCreated(stored), toCreated(stored, group)]
    const addedDigests = [...listAddedDigests(restarted, running), ...(group.addedDigests ?? [])]
    const asRunning = { object: running, addedDigests }
    const alternatives = { running }
    const known = inTemplates.get(getOwnerKey(each.namespace, owner)) ?? []
    const pods: NewPod[] = []
    if (isJsonEqual(running, restarted)) pods.push({ ...common, ...asRunning, findings })
    else {
      const ofImages = verdict.findings.filter(({ type }) => type !== 'cannot-restart')
      // A rule may test for the running digests, which nobody sends.
      const ofRunning = readsNames ? ofImages : [...ofImages, ...ofValidating]
      // An earlier build of an exempt tag is no finding, but would be denied if it were sent.
      const isRebuilt = verdict.warnings?.some(({ type }) => type === 'rebuilt-tag')
      if (!isRebuilt) pods.push({ ...common, ...asRunning, findings: ofRunning })
      const written = known.map(({ alternatives }) => alternatives.written ?? {})
      const isKnown = [...known.map(({ object }) => object), ...written].some((pod) =>
        hasSameImages(pod, restarted),
      )
      if (!isKnown) {
        const origin = { running: stored, own: written.flatMap(listPlacedImages) }
        const next =
          readsNames && validated
            ? (await validateNextPod(readObject(restarted, PODS), origin, run)).findings
            : ofValidating
        const found = [...verdict.findings.map(markImageFailureUnknown), ...next]
        pods.push({
          ...common,
          alternatives,
          findings: found,
          ...(await pin(restarted, found, origin)),
        })
      }
    }
    // No template has an operator's Pod or an injected sidecar, so in these cases the
    // MutatingPolicies are applied to a copy of the running Pod.
    const names = known.flatMap(({ object }) => [...readContainerImages(object).keys()])
    const isShown = [...readContainerImages(running).keys()].every((name) => names.includes(name))
    const original = undoRewrites(restarted)
    if ((!mutate && original === restarted) || isShown || !findController(stored)) return pods
    const { pod: object, verdict: mutated } = await (mutate ?? leaveUnmutated)(
      { pod: original },
      owner.kind,
    )
    const found = object === restarted ? mutated.findings : [...mutated.findings, NOT_EVALUATED]
    return [...pods, { ...common, object, alternatives, findings: found, verdict: mutated }]
  })
  return (await Promise.all(lists)).flat()
}

/** Returns a test of whether a template of a Pod's owner has each of its containers. */
function createTemplateMatcher({ contents }: Listing) {
  const byOwner = grouped(contents.templates, ({ namespace, owner }) =>
    getOwnerKey(namespace, owner),
  )
  return ({ namespace, owner }: Pick<ListedPod, 'namespace' | 'owner'>, pod: JsonObject) => {
    const templates = byOwner.get(getOwnerKey(namespace, owner)) ?? []
    const shown = templates.map(({ object }) => readContainerImages(getTemplate(object)))
    return [...readContainerImages(pod).keys()].every((name) =>
      shown.some((each) => each.has(name)),
    )
  }
}

const NOT_EVALUATED: PodFinding = {
  type: 'unknown',
  message: 'the MutatingPolicies change the Pod',
  images: [],
  reasons: [],
}

/**
 * Turns an image policy's failure into `unknown`. The running digest has failed, but the tag may
 * point to another digest now.
 */
function markImageFailureUnknown(finding: PodFinding): PodFinding {
  return finding.type === 'fail' ? { ...finding, type: 'unknown' } : finding
}

async function listTemplates(listing: Listing, run: AuditRun, findStored: FindStored) {
  const pin = createCheckPinner(run)
  const evaluated = await evaluateTemplates(listing.contents.templates, run)
  const mutate = createPodMutator(listing.shared.mutations, listing.shared, run.ports)
  const pods = evaluated.flatMap(({ template, verdict, validated, next }) => {
    // `next` is absent if a running Pod has the template's images and has passed. `listRunning`
    // returns that Pod.
    if (next === undefined) return []
    const { owner, namespace, sample } = template
    const stored = sample && findStored(sample)
    const listFindings = (kind: string) =>
      validated.flatMap((each) => (each.kind === kind ? each.verdict.findings : []))
    const pod: NewPod = {
      owner,
      namespace: getNamespace(listing, namespace),
      object: next.pod,
      isTemplate: true,
      alternatives: { written: next.current, ...(stored && { running: toCreated(stored) }) },
      findings: [...verdict.findings, ...listFindings('Pod')],
      jobFindings: listFindings('Job'),
      passed: verdict.passed,
      verdict,
    }
    const origin = { running: stored, own: listPlacedImages(next.pod) }
    const addInjected = async (own: NewPod): Promise<NewPod[]> => {
      if (!mutate || !template.finished) return [own]
      const { pod: object, verdict: mutated } = await mutate({ pod: next.pod }, owner.kind)
      if (hasSameImages(object, next.pod)) return [own]
      const findings = [...mutated.findings, NOT_EVALUATED]
      return [own, { ...pod, object, findings, jobFindings: [], verdict: mutated }]
    }
    return pin(next.pod, pod.findings, origin).then((asked) => addInjected({ ...pod, ...asked }))
  })
  return (await Promise.all(pods)).flat()
}

/**
 * Returns a stored Pod as a webhook would receive it at creation. It has the digests that it runs
 * or, with `replacement`, the images that a new Pod would have.
 */
function toCreated(stored: JsonObject, replacement?: ListedPod['group']): JsonObject {
  const read = readPod(stored)
  if (read === undefined) return stored
  const pod = dropDebugContainers(read)
  const images = replacement
    ? listRestartImages(pod, replacement)
    : pod.containers.map(getRunningReference)
  return objectAt(toCreateRequest(pod, images).object)
}

function getNamespace({ contents }: Listing, name: string): NewPod['namespace'] {
  return { name, labels: contents.namespaces.getLabelsWithoutBreakGlass(name) ?? {} }
}
