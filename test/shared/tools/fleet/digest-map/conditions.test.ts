import { describe, expect, test } from 'vitest'
import { withCondition } from '../../webhook/verified-list/setup.ts'
import {
  any,
  ENDS,
  extracting,
  HAS_DIGEST,
  IMAGES,
  IS_RELEASE,
  listRefused,
  NONE,
  policy,
  RELEASE,
  TAGS,
  when,
} from './conditions-fixtures.ts'

describe("under a denying policy's match condition, the map may have", () => {
  // biome-ignore format: one row per line
  test.each<[string, string, unknown[]]>([
    ['no tag whose digest makes it false', IS_RELEASE, [RELEASE]],
    ['every tag if it reads the tag', any("image(c.image).tag() == '1.4'"), NONE],
  ])('%s', async (_, expression, refused) => {
    expect(await listRefused([policy(withCondition(expression))])).toEqual(refused)
  })

  test.each([
    ['compares whole containers', 'object.spec.containers == object.spec.initContainers'],
  ])('no tag at all if nobody can tell, because it %s', async (_, expression) => {
    expect(await listRefused([policy(withCondition(expression))])).toEqual(TAGS)
  })
})

describe('the map may have', () => {
  // biome-ignore format: one row per line
  test.each<[string, object[], unknown[], object?]>([
    ['no tag whose digest begins an exception', when(HAS_DIGEST), TAGS],
    ['no tag that an extractor lists only without its digest', extracting(`${IMAGES}.filter(i, i${ENDS})`), [RELEASE]],
  ])('%s', async (_, documents, refused, cluster) => {
    expect(await listRefused(documents, cluster)).toEqual(refused)
  })
})
