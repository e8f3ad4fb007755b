import { describe, expect, test } from 'vitest'
import { CREATED, LISTS, needsOf, needsOfValidation, SIGNED } from './setup.ts'

describe('validations that an ImageReview decides', () => {
  test.each([
    `images.containers.all(image, ${SIGNED})`,
    'images.containers.map(image, verifyImageSignatures(image, [attestors.release])).all(e, e > 0)',
    `(images.containers + images.initContainers + images.ephemeralContainers).all(image, ${SIGNED})`,
    `images.all(name, images[name].all(image, ${SIGNED}))`,
    `[images.containers, images.initContainers].all(list, list.all(image, ${SIGNED}))`,
    `['containers', 'initContainers'].all(name, images[name].all(image, ${SIGNED}))`,
    `!images.containers.exists(image, image.startsWith('docker.io/'))`,
    `images.containers.filter(image, !(${SIGNED})).size() == 0`,
    `size(images.containers.filter(image, !(${SIGNED}))) < 1`,
    'images.containers.size() <= 10 && size(images.initContainers) < 3',
    `images.containers.all(image, images.initContainers.all(other, image != other))`,
    `!('registry.example/bad:1' in images.containers)`,
    `!has(object.spec.initContainers) || object.spec.initContainers.all(c, c.image.endsWith(':1'))`,
    `has(object.spec.initContainers) ? object.spec.initContainers.all(c, c.image != 'a') : true`,
    `object.spec.?ephemeralContainers.orValue([]).all(c, c.image != 'a')`,
    `(object.spec.containers + (has(object.spec.initContainers) ? object.spec.initContainers : [])).all(c, c.image != 'a')`,
    `request.object.spec.containers.map(c, c.image).all(image, ${SIGNED})`,
    `cel.bind(all, images.containers + images.initContainers, all.all(image, ${SIGNED}))`,
    `object != null && object.kind == 'Pod' && request.kind.kind == 'Pod' && has(object.spec.containers)`,
    `request.namespace == 'shop' || object.metadata.namespace == 'shop'`,
    `object.metadata.annotations[?'a.image-policy.k8s.io/b'].orValue('') == 'break-glass'`,
    `!object.metadata.annotations[?'a.image-policy.k8s.io/b'].hasValue()`,
    `object.metadata.annotations['mycluster.image-policy.k8s.io/ticket'] == 'break-glass'`,
    `!has(object.metadata.annotations) || !('a.image-policy.k8s.io/b' in object.metadata.annotations)`,
    `!(has(object.metadata.annotations) && 'a.image-policy.k8s.io/b' in object.metadata.annotations) || images.containers.size() < 3`,
    `object.metadata.?annotations[?'a.image-policy.k8s.io/b'].hasValue() || images.containers.size() < 3`,
    `object.metadata.?annotations.orValue({})[?'a.image-policy.k8s.io/b'].orValue('x') == 'x'`,
    `!has(object.spec.initContainers) || request.namespace == 'a' || object.spec.initContainers.size() < 3`,
    `object.spec.initContainers.all(c, c.image != 'a') || !has(object.spec.initContainers)`,
    `!(has(object.spec.initContainers) && object.spec.initContainers.exists(c, c.image == 'a'))`,
    `images.containers.all(i, i != 'a') && images.ephemeralContainers.all(i, i != 'b')`,
    `!images.containers.exists(i, i == 'a') && !(images.ephemeralContainers.exists(i, i == 'b') || images.initContainers.exists(i, i == 'c'))`,
    `images.map(name, images[name].size()).all(e, e < 5)`,
    `images.all(name, images[name].all(i, i != 'a') && images[name].size() < 3)`,
    `images.all(name, list, list.size() < 3)`,
    `images.map(name, images[name].all(i, i != 'a')).all(e, e)`,
    `[?object.spec.?initContainers, ?object.spec.?ephemeralContainers].flatten().all(c, c.image != 'a')`,
    `!has(object.spec.initContainers) || object.spec.?initContainers.value().all(c, c.image != 'a')`,
    `images.all(name, list, list.size() < 3 || list.all(i, i != 'a'))`,
    `(images.containers + images.ephemeralContainers).filter(i, i == 'a').size() == 0`,
    'size(images.containers) + size(images.initContainers) - 1 < 10',
    `[?images[?'containers'], images.initContainers].all(list, list.size() < 3)`,
    `'a' in exceptions.allowedValues || images.containers.all(i, !(i in exceptions.allowedImages))`,
    `object.metadata.?annotations[?'a.image-policy.k8s.io/b'].orValue('') == ''`,
    `images.containers.all(object, object.startsWith('registry.example/'))`,
    `json.unmarshal('{"a": 1}').a == 1`,
  ])('%s', async (expression) => {
    expect(await needsOfValidation(expression)).toEqual([])
  })
})

describe('validations that need what no ImageReview carries', () => {
  test.each([
    [`object.metadata.labels.app == 'web'`, 'object.metadata.labels'],
    [`has(object.metadata.labels)`, 'object.metadata.labels'],
    [`object.metadata.name == 'web'`, 'object.metadata.name'],
    [`object.metadata.?generateName.hasValue()`, 'object.metadata.generateName'],
    [`object['metadata']['labels']['app'] == 'web'`, 'object.metadata.labels'],
    [`object.spec.serviceAccountName == 'a'`, 'object.spec.serviceAccountName'],
    [`!has(object.spec.volumes)`, 'object.spec.volumes'],
    [
      `object.spec.containers.all(c, !has(c.securityContext))`,
      'object.spec.containers[…].securityContext',
    ],
    [`object.spec.containers.all(c, c.name != 'a')`, 'object.spec.containers[…].name'],
    [
      `object.spec.containers.filter(c, c.image != 'a').all(c, c.command.size() == 0)`,
      'object.spec.containers[…].command',
    ],
    [
      `cel.bind(spec, object.spec, spec.containers.all(c, c.name != 'a'))`,
      'object.spec.containers[…].name',
    ],
    [`object.spec.containers.all(c, dyn(c) != null)`, 'object.spec.containers[…] as a whole'],
    [`object.status.phase == 'Running'`, 'object.status'],
    [`object.metadata.annotations['owner'] == 'me'`, 'object.metadata.annotations.owner'],
    [`'owner' in object.metadata.annotations`, 'object.metadata.annotations.owner'],
    [
      `object.metadata.annotations['image-policy.k8s.io/x'] == '1'`,
      'object.metadata.annotations["image-policy.k8s.io/x"]',
    ],
    [`has(object.metadata.annotations)`, 'object.metadata.annotations'],
    [`object.metadata.annotations.all(key, key != 'a')`, 'object.metadata.annotations as a whole'],
    [
      `object.metadata.annotations[request.namespace] == 'a'`,
      'object.metadata.annotations as a whole',
    ],
    [`size(object.metadata) > 2`, 'object.metadata as a whole'],
    [`object == oldObject`, 'object as a whole'],
    [`oldObject == null`, 'oldObject'],
    [`request.operation == 'CREATE'`, 'request.operation'],
    [`request.userInfo.username != 'mallory'`, 'request.userInfo'],
    [`request.name != ''`, 'request.name'],
    [`!has(request.subResource)`, 'request.subResource'],
    [`request.dryRun`, 'request.dryRun'],
    [`request.oldObject == null`, 'request.oldObject'],
  ])('%s', async (expression, what) => {
    const needs = await needsOfValidation(expression)
    expect(needs).toContain(`spec.validations[0].expression: ${what}`)
  })
})

describe('validations that an image could pass by being named in another list', () => {
  test.each([
    `images.initContainers.exists(image, image.startsWith('scanner'))`,
    `images.initContainers.size() > 0`,
    `images.containers.size() == 1`,
    `images.containers[0].startsWith('registry.example/')`,
    `'registry.example/scanner:1' in images.initContainers`,
    `images.containers.exists_one(image, image == 'a')`,
    `!images.containers.all(image, image == 'a')`,
    `images.containers.all(image, images.initContainers.exists(other, image == other))`,
    `images.containers.all(image, image in images.initContainers)`,
    `images.containers == images.initContainers`,
    `images.containers.size() <= images.initContainers.size()`,
    `has(object.spec.initContainers)`,
    `has(object.spec.initContainers) ? true : images.containers.all(image, ${SIGNED})`,
    `images.initContainers.size() > 0 ? images.containers.size() < 3 : images.containers.size() < 2`,
    `string(images.containers.size()) != '0'`,
    `images.containers.map(i, i).filter(i, images.initContainers.exists(o, o == i)).size() > 0`,
    `[images.initContainers.map(i, 1)[0], 1].all(x, true)`,
    `[images.containers.all(i, i.split('/')[2] == 'a'), true].exists(ok, ok)`,
    `[images.containers.all(i, i.split('/')[2] == 'a')].size() == 1`,
    `['a', 'b'].map(n, images.containers.filter(i, i == n)[0]).size() == 2`,
  ])('%s', async (expression) => {
    expect(await needsOfValidation(expression)).toEqual([
      `spec.validations[0].expression: ${LISTS}`,
    ])
  })
})

describe('validations that are an error for a Pod without a field, which that of a review has', () => {
  const init = 'to know whether object.spec.initContainers is there'
  const annotations = 'to know whether object.metadata.annotations is there'
  test.each([
    [`object.spec.initContainers.all(c, c.image != 'a')`, init],
    [`object.spec['initContainers'].all(c, c.image != 'a')`, init],
    [
      `has(object.spec.containers) ? object.spec.initContainers.all(c, c.image != 'a') : true`,
      init,
    ],
    [
      `!has(object.spec.ephemeralContainers) || object.spec.initContainers.all(c, c.image != 'a')`,
      init,
    ],
    [`!has(object.spec.initContainers) && object.spec.initContainers.all(c, c.image != 'a')`, init],
    [`cel.bind(all, object.spec.initContainers, all.all(c, c.image != 'a'))`, init],
    [`!('a.image-policy.k8s.io/b' in object.metadata.annotations)`, annotations],
    [
      `(request.namespace == 'a' ? object.metadata.annotations : object.metadata.annotations).exists(k, true)`,
      'object.metadata.annotations as a whole',
    ],
    [
      `!has(object.metadata.annotations) || 'a.image-policy.k8s.io/b' in object.metadata.annotations`,
      annotations,
    ],
  ])('%s', async (expression, what) => {
    const needs = await needsOfValidation(expression)
    expect(needs).toContain(`spec.validations[0].expression: ${what}`)
  })

  test('through variables, unless they are used where it is there', async () => {
    const variables = [{ name: 'all', expression: 'object.spec.initContainers' }]
    const expression = `variables.all.all(c, c.image != 'a')`
    const guarded = `!has(object.spec.initContainers) || ${expression}`
    expect(await needsOf({ variables, validations: [{ expression: guarded }] })).toEqual([])
    expect(await needsOf({ variables, validations: [{ expression }] })).toEqual([
      `spec.validations[0].expression: ${init}`,
    ])
  })

  test('in extractors, conditions and exceptions', async () => {
    const expression = 'object.spec.initContainers.map(c, c.image)'
    const images = [{ name: 'own', expression }]
    expect(await needsOf({ images })).toEqual([`spec.images[0].expression: ${init}`])
    const matchConditions = [{ name: 'a', expression: `${expression}.size() > 0` }]
    expect(await needsOf({ ...CREATED, matchConditions })).toEqual([
      `spec.matchConditions[0].expression: ${init}`,
    ])
  })
})

describe('validations by which a stand-in could be let in', () => {
  const missing = (what: string) => [`spec.validations[0].expression: ${what}`]
  test.each([
    [
      'what stands for a list that is not there',
      `object.spec.?initContainers.orValue([{'image': 'a'}]).all(c, c.image != 'a')`,
      'object.spec.containers[…] as a whole',
    ],
    [
      'what stands for annotations',
      `object.metadata.?annotations.orValue({'a.image-policy.k8s.io/b': 'x'})[?'a.image-policy.k8s.io/b'].orValue('y') == 'y'`,
      'object.metadata.annotations as a whole',
    ],
    [
      'a list of what is there',
      `size([?object.metadata.?annotations]) == 1`,
      'to know whether object.metadata.annotations is there',
    ],
    ['numbers that overflow', 'size(images.containers) - 9223372036854775807 - 3 < 0', LISTS],
    [
      'a name that two things have',
      `size([dyn(object.metadata), dyn(images)][1].namespace) < 3`,
      'object.metadata as a whole',
    ],
  ])('%s', async (_, expression, what) => {
    expect(await needsOfValidation(expression)).toEqual(expect.arrayContaining(missing(what)))
  })

  test('the length of a list whose elements may be there', async () => {
    const matchConditions = [{ name: 'a', expression: 'size([?object.spec.?initContainers]) < 1' }]
    expect(await needsOf({ ...CREATED, matchConditions })).toContain(
      `spec.matchConditions[0].expression: ${LISTS}`,
    )
  })
})
