import { createConditionFinder } from '#shared/tools/fleet/digest-map/conditions.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { covering, DIGEST, exempting, NOW } from '../../webhook/verified-list/filter-setup.ts'
import { subjectOf, withCondition } from '../../webhook/verified-list/setup.ts'

export const TAGS = ['own.test/web:1.4', 'own.test/web:edge']

export const [RELEASE] = TAGS

export const NONE: string[] = []

/** The tags that may not be mapped in `shop`, beside a policy that pins them all. */
export async function listRefused(documents: object[], cluster: object = {}): Promise<string[]> {
  const settings = { cluster: { replacements: { tags: true }, kubernetes: '1.37', ...cluster } }
  const subject = await subjectOf([covering(['*'], {}, 'pins'), ...documents], settings)
  const find = await createConditionFinder((await findVerifiedLists(subject)).lists, NOW)
  return TAGS.filter((tag) => find({ namespace: 'shop', tag, digest: DIGEST.slice(1) }))
}

export const policy = (spec: object = {}) => covering(['*'], spec)

export const any = (test: string) => `object.spec.containers.exists(c, ${test})`

export const IMAGES = 'object.spec.containers.map(c, c.image)'

export const ENDS = ".matches(':[0-9.]+$')"

export const IS_RELEASE = any(`c.image${ENDS}`)

export const HAS_DIGEST = any("c.image.contains('@')")

export const when = (expression: string, spec: object = {}) => [
  policy(),
  exempting(undefined, { ...withCondition(expression), ...spec }),
]

export const extracting = (expression: string) => [
  policy({ images: [{ name: 'own', expression }] }),
]
