import { describe, expect, it } from 'vitest'
import { compile } from '../../../../shared/cel/compile/compile.ts'
import { mayTestTagOrDigest } from '../../../../shared/policy/analysis/name-tests.ts'
import { policyEnvironment } from '../../../../shared/policy/compile/environment.ts'

const environment = policyEnvironment(new Map([['it', 'dyn']]))

function check(source: string) {
  const result = compile(source, environment)
  if (!result.ok) throw new Error(`${source}: ${result.issues[0]?.message}`)
  return result.checked
}

const NAMES = 'object.spec.containers.map(c, c.image)'
const some = (test: string) => `object.spec.containers.exists(c, ${test})`

describe('an expression that may depend on a tag or a digest', () => {
  it.each([
    ...[
      "c.image.endsWith(':dev')",
      "c.image.contains('@')",
      "c.image.contains('debug')",
      "string(c.image).lowerAscii().endsWith(':dev')",
      "c.image.startsWith('ghcr.io/shop/api:')",
      "c.image.startsWith('nginx:1')",
      'c.image.startsWith(object.metadata.labels.app)',
      "['ghcr.io/', 'nginx:1'].exists(p, c.image.startsWith(p))",
      "'ghcr.io/shop/api'.startsWith(c.image)",
      "c.image == 'ghcr.io/shop/api'",
      "c.image in ['nginx:1']",
      "c.image in {'nginx:1': true}",
      'c.image in object.metadata.annotations',
      'c.image == namespaceObject.metadata.annotations.image',
      'c.image == object.spec.containers[0].image',
      'c.image == oldObject.metadata.annotations.image',
      "c.image in [oldObject.spec.containers[0].image, dyn('nginx:1')]",
      "c.image.split('@')[0] == oldObject.spec.containers[0].image.split('@')[0]",
      "c.image.split('@')[0].endsWith(':dev')",
      "c.image.split(':')[0] == 'nginx'",
      "c.image.split('/')[0] == 'nginx'",
      "c.image.matches('^ghcr.io/shop/[a-z]+$')",
      "c.image.matches('^ghcr.io/|:dev')",
      "c.image.matches('^ghcr.io/shop/api.+')",
      "c.image.matches('dev/?')",
      "c.image.matches('dev(/a)*')",
      "c.image.matches('dev[/]?')",
      "c.image.matches(request.name + '/')",
      'size(c.image) < 60',
      "(c.image + '/').startsWith('nginx/')",
      "(c.image + c.name).contains('/nginxa')",
      "dyn(c.image.reverse()).startsWith('ved')",
      "c.?image.orValue('').endsWith(':dev')",
      "c['image'].endsWith(':dev')",
      "c.exists(k, c[k] == 'nginx:1')",
      "c == {'name': 'a', 'image': 'nginx:1'}",
      "{'a': c.image}.a.endsWith(':dev')",
      "image(c.image).tag() == 'dev'",
      'image(c.image).containsDigest()',
      "image(c.image).digest() != ''",
      "image.GetMetadata(c.image).config.User == ''",
    ].map(some),
    `'nginx:1' in ${NAMES}`,
    `${NAMES}.distinct().size() > 1`,
    `${NAMES}.join(',').contains(':dev')`,
    `[${NAMES}].flatten().exists(i, i.endsWith(':dev'))`,
    `${NAMES}.filter(i, !i.contains('@'))`,
    `${NAMES}.map(i, i.split('@')[0])`,
    "object.spec.containers.exists(i, c, c.image.endsWith(':dev'))",
    "request.object.spec.initContainers[0].image.endsWith(':dev')",
    "oldObject.spec.ephemeralContainers[0].image.endsWith(':dev')",
    "object.spec.template.spec.containers[0].image.endsWith(':dev')",
    "object.spec.jobTemplate.spec.template.spec.containers[0].image.endsWith(':dev')",
    "object.spec.volumes.exists(v, v.?image.reference.orValue('').endsWith(':dev'))",
    "images.containers.exists(i, i.endsWith(':dev'))",
    "object.spec.steps.map(s, s.ref).filter(i, i.endsWith(':dev'))",
    "object.metadata.annotations.tools.split(',').filter(i, i.endsWith(':dev'))",
  ])('is found in %s', (source) => {
    expect(mayTestTagOrDigest(check(source))).toBe(true)
  })

  it.each([
    ...[
      "c.name.endsWith(':dev') && c.imagePullPolicy == 'Always'",
      "has(c.image) && 'image' in c && c.image != '' && c.image != null",
      "c.env.exists(e, e.name == 'image')",
      "c.image.startsWith('ghcr.io/shop/api')",
      "c.image.startsWith('localhost:5000/') || c.image.startsWith('registry.example.com:5000')",
      "['ghcr.io/', 'quay.io/'].exists(p, c.image.startsWith(p))",
      "c.image.startsWith('ghcr.io/' + request.namespace + '/')",
      "c.image.contains('/shop/')",
      "string(c.image).lowerAscii().startsWith('ghcr.io/')",
      "!c.image.contains('$(') && !c.image.contains('{{')",
      "c.image.matches('^ghcr.io/shop/.*$')",
      "c.image.matches('^ghcr.io')",
      "c.image.matches('^ghcr.io/shop/[a-z0-9-]+')",
      "c.image.matches(r'^(ghcr\\.io/|[0-9]+\\.dkr\\.ecr\\..*/)(api|web)')",
      "c.image.split('/')[0] in ['ghcr.io', 'localhost:5000']",
      "c.image.split('@')[0].split(':')[0] == 'nginx'",
      "isImage(c.image) && image(c.image).registry() == 'ghcr.io'",
      "parseImageReference(c.image).repository().endsWith('/api')",
      '!(c.image in oldObject.spec.containers.map(o, o.image))',
      'oldObject.spec.containers.all(o, o != c)',
    ].map(some),
    "request.operation == 'CREATE' && object.metadata.labels.image.endsWith(':dev')",
    'object != null && size(object.spec.containers) > 1 && object.spec.initContainers != []',
    "object.spec.?volumes.orValue([]).exists(v, has(v.image) && v.image.pullPolicy == 'Never')",
    'object.spec.?template.orValue(object.spec) != oldObject.spec.?template.orValue(oldObject.spec)',
    `${NAMES} != oldObject.spec.containers.map(c, c.image)`,
    "(object.spec.containers + object.spec.?initContainers.orValue([])).all(c, c.image.startsWith('a/'))",
    `${NAMES}.map(i, image(i)).exists(i, i.registry() == 'ghcr.io')`,
    `${NAMES}.filter(i, i.startsWith('ghcr.io/')).distinct()`,
    'object.spec.?volumes.orValue([]).filter(v, v.?image.reference.hasValue()).map(v, v.image.reference)',
    "object.spec.steps.filter(s, s.name != 'test' && s.ref != '').map(s, s.ref)",
    "[object.spec.repository + ':' + object.spec.tag, 'nginx:1']",
    "object.metadata.annotations.tools.split(',')",
  ])('is not found in %s', (source) => {
    expect(mayTestTagOrDigest(check(source))).toBe(false)
  })

  it.each([
    [NAMES, "variables.it.exists(i, i.endsWith(':dev'))", true],
    [NAMES, "variables.it.exists(i, i.startsWith('ghcr.io/'))", false],
    [some("c.image.endsWith(':dev')"), 'variables.it == true', true],
    [some("c.image.endsWith(':dev')"), 'object.spec.hostNetwork == true', false],
    ["['ghcr.io/']", some('variables.it.exists(p, c.image.startsWith(p))'), false],
  ])('is followed through the variable %s in %s', (variable, source, expected) => {
    const variables = [{ name: 'it', expression: check(variable) }]
    expect(mayTestTagOrDigest(check(source), variables)).toBe(expected)
  })

  it.each([
    ['[object.spec.ref]', "object.spec.ref.endsWith(':dev')", true],
    ['object.spec.refs', "'nginx:1' in object.spec.refs", true],
    ['[object.spec.ref]', 'object.spec.ref != oldObject.spec.ref', false],
    ['[object.spec.ref]', "object.spec.channel.endsWith(':dev')", false],
  ])('knows the images of the extractor %s in %s', (extractor, source, expected) => {
    const extractors = [{ name: 'own', expression: check(extractor) }]
    expect(mayTestTagOrDigest(check(source), [], extractors)).toBe(expected)
  })
})
