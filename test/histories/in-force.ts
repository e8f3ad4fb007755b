// Which files are in force under a policy bundle and for an ImageReview, and which do not load.
import type { Document, Exception, Files, Policy } from './history.ts'
import { CENTRAL, getHome, isImagePolicy, listPolicies } from './rules.ts'

/** The entries of `exceptions.clusterWide`. */
export function listClusterWide(files: Files): string[] {
  const entries = files.documents
    .filter((each) => each.kind === 'exception')
    .filter(({ namespace, listed }) => !namespace && listed !== 'nowhere')
    .map(({ name, listed }) => (listed ? 'shop' : `shop/${name}`))
  return [...new Set(entries)]
}

export const hasCentral = ({ documents }: Files) => documents.some((each) => 'isCentral' in each)

/** True if the exception applies in every namespace, and the config of these files does not list it. */
export function isUnlisted({ name, namespace }: Exception, files: Files): boolean {
  const entries = listClusterWide(files)
  return !namespace && !entries.includes('shop') && !entries.includes(`shop/${name}`)
}

/**
 * A bundle holds policies and exceptions, and the deployed config decides. So an exception leaves the
 * namespace in which it is kept only if that config allows it.
 */
export function bringUnder(deployed: Files, bundle: Files): Files {
  // These two members stand for documents.
  const { vendors: _, isPlain: __, ...config } = deployed.config
  const { vendors, isPlain } = bundle.config
  const keepInside = (each: Document): Document => {
    if (each.kind !== 'exception') return each
    if (getHome(each) === CENTRAL && !hasCentral(deployed)) return { ...each, policies: [] }
    const { isCentral: _, ...kept } = each
    return isUnlisted(each, deployed) ? { ...kept, namespace: 'shop', listed: 'nowhere' } : each
  }
  return {
    config: { ...config, ...(vendors && { vendors }), ...(isPlain && { isPlain }) },
    documents: bundle.documents.map(keepInside),
  }
}

/** The name by which the config lists a policy. */
export const getKey = ({ name, inShop }: Policy) =>
  inShop === 'namespaced' ? `shop/${name}` : name

/** An ImageReview is about every namespace, and about every policy that the config does not leave out. */
export function selectReviewed({ config: { excludes: _, ...config }, documents }: Files): Files {
  const { reviews } = config
  const isLeftOut = (each: Document) =>
    each.kind !== 'exception' && Array.isArray(reviews) && !reviews.includes(getKey(each))
  return { config, documents: documents.filter((each) => !isLeftOut(each)) }
}

/** True if the policy and its exceptions read only what an ImageReview has. */
export function isReviewable(policy: Policy, { documents }: Files): boolean {
  const readsMore = (each: Document) =>
    ['ifStrict', 'ifAny', 'ifEvery', 'ifNamed', 'extracts'].some((member) => member in each)
  const exceptions = documents.filter(
    (each) => each.kind === 'exception' && each.policies.includes(policy.name),
  )
  return (
    ['image policy', 'default deny'].includes(policy.kind) &&
    policy.inShop !== 'by label' &&
    ![policy, ...exceptions].some(readsMore)
  )
}

/** True if a policy that denies chooses its requests or its images by a tag or a digest. */
export function selectsByTag(files: Files): boolean {
  return listPolicies(files).some(
    (policy) =>
      !policy.isOnTrial &&
      isImagePolicy(policy) &&
      [policy.ifAny, 'extracts' in policy && policy.extracts].some(
        (test) => test && test.has !== 'shop',
      ),
  )
}
