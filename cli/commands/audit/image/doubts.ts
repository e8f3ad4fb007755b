import { replaceDigest } from '#shared/image/pin.ts'
import { isReference } from '#shared/image/reference.ts'
import { toRepositoryName } from '#shared/policy/analysis/other-names.ts'
import type { Answer } from './lookup.ts'
import type { Manifests } from './manifests.ts'
import type { FoundDigest, Gap } from './report.ts'
import type { Use } from './uses.ts'

type Tags = ReadonlyMap<string, Answer<string[]>>

/** What the search has found out. */
interface Known {
  digests: ReadonlyMap<string, FoundDigest>
  /** Where those digests were named or seen. */
  repositories: readonly string[]
  manifests: Manifests
  tags: Tags
  /** Why the layers of an image are not known, by the digest of its manifest. */
  unreadConfigs: ReadonlyMap<string, string>
}

/** Says why these uses may have the image, although none of their own digests is that image's. */
export function listDoubts(uses: readonly Use[], known: Known): Gap[] {
  const imported = uses.filter((use) => isOnlyOnNode(use, known.manifests))
  // The templates of an imported image name the same tag, which no registry needs to have.
  const localTags = new Set(
    imported.map(({ image }) => image).filter((tag) => known.tags.get(tag)?.isAbsent),
  )
  return uses.flatMap((use) => {
    const isImported = imported.includes(use)
    const doubts = [
      ...(localTags.has(use.image) ? [] : describeTag(use.image, known.tags)),
      ...describeDigests(isImported ? undefined : use.digest, use, known),
    ]
    if (use.state === 'runs' && !use.digest && !use.configDigest)
      doubts.push(`a node reports no digest for ${use.image}, so only its tag was looked up`)
    const isRollbackOnly = use.state === 'rollback' && { isRollbackOnly: true as const }
    const gaps = doubts.map((message): Gap => ({ message, ...isRollbackOnly }))
    if (hasUnknownConfig(use, known)) gaps.push(describeBareConfig(use))
    return isImported ? [...gaps, doubtImported(use, known)] : gaps
  })
}

/** True if a node has imported the image, and the repository of its tag lacks its digest. */
export function isOnlyOnNode({ isImported, digest = '' }: Use, { held }: Manifests): boolean {
  return isImported === true && held.get(digest)?.isAbsent === true
}

export function describeImported({ image, digest }: Use): Gap {
  const message = `a node has imported ${image} as ${digest}, which the registry does not have, so only its tag was looked up`
  return { message, isImported: true }
}

/** True if the node reports only a config, and the tag has moved on to images with other ones. */
function hasUnknownConfig({ image, configDigest }: Use, { manifests, tags }: Known): boolean {
  if (configDigest === undefined) return false
  const tagged = manifests.listPlatforms(tags.get(image)?.found ?? [])
  return tagged.length > 0 && tagged.every(({ config }) => config.digest !== configDigest)
}

function describeBareConfig({ image, configDigest }: Use): Gap {
  const message = `a node reports only the config ${configDigest} for ${image}, which is not that of its tag, so its layers are not known`
  return { message }
}

/** Another tag of the image's own repository may have pointed to the image when it was imported. */
function doubtImported(use: Use, { digests, repositories, tags }: Known): Gap {
  const gap = describeImported(use)
  const isFound = tags.get(use.image)?.found?.some((each) => digests.has(each))
  const isRelated = isReference(use.image) && repositories.includes(toRepositoryName(use.image))
  return isRelated && !isFound ? { message: gap.message } : gap
}

export function describeTag(image: string, tags: Tags): string[] {
  const error = tags.get(image)?.error
  return error === undefined ? [] : [`tag ${image} could not be resolved: ${error}`]
}

/** Names the digests, of the use and of its tag, whose content is not known. */
function describeDigests(own: string | undefined, { image }: Use, known: Known): string[] {
  const { digests, manifests, tags, unreadConfigs } = known
  return [...(own ? [own] : []), ...(tags.get(image)?.found ?? [])].flatMap((digest) => {
    if (digests.has(digest)) return []
    const name = replaceDigest(image, digest)
    const unread = manifests.held.get(digest)?.error
    if (unread !== undefined)
      return `${name} could not be read, and may be a copy of the image, or an index that holds it: ${unread}`
    const partly = manifests.configs.get(digest)?.error
    if (partly !== undefined)
      return `a platform of ${name} could not be read, and may be a copy of the image: ${partly}`
    return manifests
      .listPlatforms([digest])
      .flatMap((each) => unreadConfigs.get(each.digest) ?? [])
      .slice(0, 1)
      .map(
        (why) =>
          `the config of ${name} could not be read, so it may have the image's layers: ${why}`,
      )
  })
}
