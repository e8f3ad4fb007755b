import { describe, expect, test } from 'vitest'
import { POD_RULE } from '../../webhook/policies.ts'
import { DIGEST } from '../../webhook/verified-list/filter-setup.ts'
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

const IS_STRICT = "object.metadata.?labels.?tier.orValue('') == 'strict'"

describe("under a denying policy's match condition, the map may have", () => {
  // biome-ignore format: one row per line
  test.each<[string, string, unknown[]]>([
    ['none although the condition also wants a label', `${IS_STRICT} && ${IS_RELEASE}`, [RELEASE]],
    ['none if it is one of two alternatives', `${IS_STRICT} || ${IS_RELEASE}`, [RELEASE]],
    ['none if it negates a test for a digest', `!${HAS_DIGEST}`, TAGS],
    ['none if it reads the first container', `object.spec.containers[0].image${ENDS}`, [RELEASE]],
    ['none if it reads the request', `request.${IS_RELEASE}`, [RELEASE]],
    ['none if it reads init containers', `object.spec.?initContainers.orValue([]).all(c, c.?image.orValue('')${ENDS})`, [RELEASE]],
    ['none if it reads image volumes', `object.spec.volumes.exists(v, has(v.image) && v.image.reference${ENDS})`, [RELEASE]],
    ['none if it reads a list of the names', `${IMAGES}.exists(i, i${ENDS})`, [RELEASE]],
    ['none if it counts containers', `size(object.spec.containers.filter(c, c.image${ENDS})) > 0`, [RELEASE]],
    ['none if the name chooses a branch', any("c.image.contains('@') ? false : c.name == 'a'"), TAGS],
    ["none if it reads the name's length", any('size(c.image) < 50'), TAGS],
    ['every tag if it ignores the digest', any(`c.image.split('@')[0]${ENDS}`), NONE],
    ['every tag if it reads the start', any("c.name != 'proxy' && ['own.test/', 'b/'].exists(p, c.image.startsWith(p))"), NONE],
    ['every tag if it reads the starts in a list of the names', `${IMAGES}.exists(i, i.startsWith('own.test/'))`, NONE],
    ['every tag if a digest can only make it true', HAS_DIGEST, NONE],
    ['every tag if it reads no image', `${IS_STRICT} && size(object.spec.containers) > 1 && ${any('has(c.image)')}`, NONE],
    ['every tag if it compares specs only in an update', `${IS_STRICT} && (oldObject == null || object.spec != oldObject.spec)`, NONE],
    ['every tag of another namespace', `request.namespace.startsWith('team-') && ${IS_RELEASE}`, NONE],
    ['no such tag of its own namespace', `object.metadata.namespace == 'shop' && ${IS_RELEASE}`, [RELEASE]],
  ])('%s', async (_, expression, refused) => {
    expect(await listRefused([policy(withCondition(expression))])).toEqual(refused)
  })

  test.each([
    ['compares an image with an annotation', any('c.image == object.metadata.annotations.image')],
    [
      'compares two images',
      'object.spec.containers[0].image == object.spec.initContainers[0].image',
    ],
    [
      'selects by a name the container that it reads',
      `object.spec.containers.filter(c, c.image${ENDS})[0].image.startsWith('own')`,
    ],
    ['searches a list of the names', `'${RELEASE}' in ${IMAGES}`],
    [
      'joins an image to another text',
      "object.spec.containers.map(c, c.image + c.name).exists(i, i.contains('4web'))",
    ],
    ['compares optional values', any(`c.?image == optional.of('${RELEASE}')`)],
    ['ends in an error for the name', any("c.image.split('@')[1] == ''")],
  ])('no tag at all if nobody can tell, because it %s', async (_, expression) => {
    expect(await listRefused([policy(withCondition(expression))])).toEqual(TAGS)
  })
})

describe('the map may have', () => {
  const RELEASES = withCondition(IS_RELEASE)
  const selecting = (matchLabels: object) => ({
    ...RELEASES,
    matchConstraints: { resourceRules: [POD_RULE], namespaceSelector: { matchLabels } },
  })
  const ofTeam = (namespace: string) => ({
    ...policy(RELEASES),
    kind: 'NamespacedImageValidatingPolicy',
    metadata: { name: 'p', namespace },
  })

  // biome-ignore format: one row per line
  test.each<[string, object[], unknown[], object?]>([
    ['none whose digest does so by a negation', when(`!${IS_RELEASE}`), [RELEASE]],
    ['a tag whose digest can only end an exception', when(any(`c.image == '${RELEASE}'`)), NONE],
    ['a tag whose digest an exception spells out', when(any(`c.image.endsWith('${DIGEST}')`)), NONE],
    ["a tag outside an exception's namespace", when(`request.namespace == 'team' && ${HAS_DIGEST}`), NONE],
    ['a tag once the exception has expired', when(HAS_DIGEST, { expiresAt: '2026-01-01T00:00:00Z' }), NONE],
    ['a tag if the cluster lacks the exception', when(HAS_DIGEST), NONE, { exceptions: [] }],
    ['a tag that an extractor lists with it too', extracting(IMAGES), NONE],
    ['a tag under a policy that only audits', [policy({ ...RELEASES, validationActions: ['Audit'] })], NONE],
    ['no tag under a denying policy that fails open', [policy({ ...RELEASES, failurePolicy: 'Ignore' })], [RELEASE]],
    ['a tag if the policy selects another namespace by name', [policy(selecting({ 'kubernetes.io/metadata.name': 'team' }))], NONE],
    ['no tag if it selects by a label, which can change', [policy(selecting({ zone: 'prod' }))], [RELEASE]],
    ["a tag outside a namespaced policy's namespace", [ofTeam('team')], NONE],
    ['no tag inside of it', [ofTeam('shop')], [RELEASE]],
  ])('%s', async (_, documents, refused, cluster) => {
    expect(await listRefused(documents, cluster)).toEqual(refused)
  })
})
