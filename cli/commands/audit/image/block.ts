import { badInput } from '#cli/common/errors.ts'
import { matchesName, prepareImagePolicies } from '#cli/common/matching.ts'
import { type Block, renderBlock } from '#cli/common/sample-policies/block.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { pinnedDigest } from '#shared/image/pin.ts'
import { counted } from '#shared/numbers.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import { takeName } from '#shared/take-name.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { ImageReport } from './report.ts'
import { followRepositories, type Repositories } from './rewrites.ts'
import type { Found } from './search.ts'
import { describeDerived, describeDigest, summarize } from './text.ts'

export interface DraftBlock extends Pick<Block, 'name' | 'digests' | 'repositories'> {
  text: string
  /** What the text compiles to. */
  policies: readonly CompiledPolicy[]
  /** The values and found images for which the block has no digest. */
  missed: readonly string[]
  unknownRewrites: Repositories['unknown']
}

/** Throws `CommandError` if the search has found no digest. `used` are the images of the clusters. */
export async function draftBlock(
  report: ImageReport,
  { hits, withoutDigests }: Found,
  { config, policies, background = [] }: Deployment,
  used: readonly string[],
): Promise<DraftBlock> {
  const digests = report.digests.map(({ digest }) => digest)
  const [first] = digests
  if (first === undefined)
    throw badInput(
      `no digest is known for ${report.images.join(', ')}, so no block is printed: use --image REPOSITORY@DIGEST`,
    )
  const taken = new Set([...policies, ...background].map(policyKey))
  const name = takeName(`block-${first.replace('sha256:', '').slice(0, 12)}`, '-', taken)
  const { all: repositories, unknown: unknownRewrites } = await followRepositories(
    report.repositories,
    [...report.images, ...used],
    config.registries.copies ?? [],
    policies,
  )
  const images = [...hits.keys()].map(({ image }) => image)
  const credentials = await collectCredentials(policies, [...repositories, ...images])
  const comments = report.digests.map(describeDigest)
  const text = renderBlock({ name, digests, repositories, comments, credentials })
  const loaded = await loadPolicies([{ name: 'the printed block', text }])
  const [error] = loaded.errors
  if (error !== undefined)
    throw badInput(`the block would not load: ${error.message}. Name fewer images at a time`)
  const unblocked = [...hits].flatMap(([{ image }, hit]) =>
    digests.includes(pinnedDigest(image) ?? hit.digest ?? '') ? [] : image,
  )
  const missed = [...new Set([...withoutDigests, ...unblocked])]
  return { name, digests, repositories, text, policies: loaded.policies, missed, unknownRewrites }
}

/** The block resolves tags, so it needs the logins of the cluster-wide policies for these images. */
async function collectCredentials(
  policies: readonly CompiledPolicy[],
  images: readonly string[],
): Promise<Block['credentials']> {
  const prepared = await prepareImagePolicies(
    policies.filter(({ credentials, namespace }) => credentials && namespace === undefined),
  )
  const logins = [...new Set(images)].map((image) =>
    prepared.flatMap((each) => (matchesName(each, image) && each.policy.credentials) || []),
  )
  const named = logins.flat()
  if (named.length === 0) return undefined
  const providers = new Set(named.flatMap((each) => each.providers))
  if (logins.some(({ length }) => length === 0)) providers.add('default')
  return { secrets: [...new Set(named.flatMap((each) => each.secrets))], providers: [...providers] }
}

/** Says what the block stops, and what it cannot. */
export function describeBlock(
  { name, digests, repositories, missed, unknownRewrites }: DraftBlock,
  report: ImageReport,
  { config, policies }: Deployment,
): string[] {
  const mayPinExempt =
    repositories.length > 0 &&
    policies.some(({ exceptions }) => exceptions.some(({ images = [] }) => images.length > 0))
  const named = report.digests.filter(({ relation }) => relation === 'named')
  const needs = repositories.length > 0 ? `, and needs a digest in ${repositories.join(', ')}` : ''
  return [
    `policy ${name} denies ${counted(digests.length, 'digest')} under any name${needs}`,
    `it stops no running Pod. ${summarize(report)}`,
    `it cannot stop a tag ${needs && 'of another repository '}that is admitted without a digest, such as an exempt one, a copy or an index with a digest that this search has not seen, or a Pod that the webhooks leave out`,
    ...report.derived.map(describeDerived),
    ...missed.map(
      (image) =>
        `it may not stop ${image}, because it lacks that digest: add --image REPOSITORY@DIGEST`,
    ),
    ...[...unknownRewrites].map(
      ([policy, why]) =>
        `the names that MutatingPolicy ${policy} gives these repositories are not known, because ${why}. If it renames one, good releases are denied until the block has the new name: add the glob 'NEW_REPOSITORY:*' to its matchImageReferences`,
    ),
    ...[...grouped(named, ({ of }) => of)].flatMap(([value, { length }]) =>
      length > 1
        ? `${value} stands for ${length} digests, and all are blocked: if one of them is good, name the others by digest instead`
        : [],
    ),
    ...(config.policyBundle
      ? [
          'the functions take their policies from a bundle: publish one with the block before you sync',
        ]
      : []),
    ...config.clusters.flatMap((cluster) => [
      ...(mayPinExempt && cluster.pin === 'workloads' && cluster.mode !== 'audit'
        ? [
            `cluster ${cluster.name} has pin: workloads, so an exempt tag of the block's repositories gets pinned in templates, and such a workload gets no new Pod once its tag moves: write the digest into the workload and its exception, or set pin: pods first`,
          ]
        : []),
      ...(cluster.policies
        ? [`cluster ${cluster.name} lists its policies: add ${name} to that list in the config`]
        : []),
      ...(cluster.imageReview
        ? [
            `cluster ${cluster.name} has imageReview, which cannot apply a block, so only its webhooks do: make sure that imageReview.policies is set, and leaves ${name} out`,
          ]
        : []),
      ...(cluster.mode === 'audit'
        ? [`cluster ${cluster.name} has mode: audit, so the block denies nothing there`]
        : []),
    ]),
  ]
}
