import { prepareImagePolicies } from '#cli/common/matching.ts'
import { toPodCreation } from '#shared/admission/creation.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { lazy } from '#shared/lazy.ts'
import { mayMatchImage } from '#shared/policy/images.ts'
import { matchesPodCreation } from '#shared/policy/match.ts'
import type { PreparedPolicy } from '#shared/policy/prepare.ts'
import { createView } from '#shared/policy/request-view.ts'
import { isOnTrial } from '#shared/policy/trial.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { maySelectBoth } from '#shared/tools/webhook/selectors.ts'
import { fillGlob, splitTag } from './suggest.ts'

/** A project may have a thousand vendors, so a rule is tried on the images of only this many globs. */
const MAX_GLOBS = 8

/** An image policy that adds digests to Pods. */
export interface Pinner {
  policy: CompiledPolicy
  /** Says when it will start to add them, as in "once it denies". Absent if it does today. */
  later?: string
}

/** The pins that the Pods of one ValidatingPolicy can get. */
export interface Pins {
  /** Lists images that get a digest, first those that contain one of the texts. */
  listExamples(texts: readonly string[]): string[]
  /** Finds a policy that pins the image, if possible one that does so today. */
  find(image: string): Promise<Pinner | undefined>
}

type Cluster = Pick<ClusterConfig, 'name' | 'mode'> & {
  has(policy: CompiledPolicy): boolean
}

/** Returns the function that finds the pins for a ValidatingPolicy. It returns undefined if there are none. */
export function createPinFinder(
  imagePolicies: readonly CompiledPolicy[],
  configs: readonly ClusterConfig[] | undefined,
): (validating: CompiledPolicy) => Pins | undefined {
  const pinning = imagePolicies.filter(
    (each) => each.mutateDigest && matchesPodCreation(each.matchConstraints),
  )
  const clusters = listClusters(configs)
  const prepare = lazy(async () => {
    const prepared = await prepareImagePolicies(pinning)
    return new Map(prepared.map((each) => [each.policy, each]))
  })
  return (validating) => {
    const own = clusters.filter((each) => each.has(validating))
    const all = pinning
      .filter((each) => maySharePods(each, validating))
      .flatMap((policy) =>
        own.filter((each) => each.has(policy)).map((each) => toPinner(policy, each)),
      )
    if (all.length === 0) return undefined
    const groups = [all.filter(({ later }) => !later), all.filter(({ later }) => later)]
    const pinners = groups.flat()
    const known = new Map<string, Pinner | undefined>()
    return {
      listExamples: (texts) => groups.flatMap((each) => listExamples(each, texts)),
      async find(image) {
        if (!known.has(image)) known.set(image, findPinner(image, pinners, await prepare()))
        return known.get(image)
      },
    }
  }
}

function findPinner(
  image: string,
  pinners: readonly Pinner[],
  prepared: ReadonlyMap<CompiledPolicy, PreparedPolicy>,
): Pinner | undefined {
  // One view keeps the image's spellings for all policies.
  const view = createView(toPodCreation({ name: '', namespace: '', object: {} }))
  return pinners.find(({ policy }) => {
    const each = prepared.get(policy)
    return each !== undefined && mayMatchImage(each, view, image)
  })
}

/** Lists one of each group of clusters that pin alike. Without a config, every policy pins. */
function listClusters(configs: readonly ClusterConfig[] | undefined): Cluster[] {
  if (configs === undefined) return [{ name: '', has: () => true }]
  return groupsOf(configs, ({ policies, mode }) => JSON.stringify([policies, mode])).map(
    ([cluster]) => {
      const keys = cluster.policies && new Set(cluster.policies)
      return { ...cluster, has: (policy) => keys?.has(policyKey(policy)) ?? true }
    },
  )
}

function maySharePods(one: CompiledPolicy, other: CompiledPolicy): boolean {
  const isApart = one.namespace && other.namespace && one.namespace !== other.namespace
  return !isApart && maySelectBoth(getSelectors(one), getSelectors(other))
}

function getSelectors({ matchConstraints: { namespaceSelector, objectSelector } }: CompiledPolicy) {
  return { namespaceSelector, objectSelector }
}

function toPinner(policy: CompiledPolicy, cluster: Cluster): Pinner {
  if (cluster.mode === 'audit')
    return { policy, later: `once cluster ${cluster.name} is out of audit mode` }
  return isOnTrial(policy) ? { policy, later: 'once it denies' } : { policy }
}

function listExamples(pinners: readonly Pinner[], texts: readonly string[]): string[] {
  const globs = pinners
    .flatMap(({ policy }) => policy.matchImageReferences)
    .flatMap((each) => ('glob' in each ? each.glob : []))
  const images = globs.map(fillGlob)
  // An example has a tag of its own. Every image contains a text such as a slash.
  const telling = texts.map((text) => splitTag(text)[0]).filter((name) => /\w{3}/.test(name))
  const named = images.filter((image) => telling.some((name) => image.includes(name)))
  // A glob for a whole folder also covers a name of which the rule gives only the end.
  const ofFolder = globs.filter((glob) => /(^|\/)\*+$/.test(splitTag(glob)[0])).slice(0, 1)
  const first = named.slice(0, MAX_GLOBS - 1)
  return [...new Set([...first, ...ofFolder.map(fillGlob), ...images])].slice(0, MAX_GLOBS)
}
