// The names of images and objects, as the rules read them.
import type { Registry, Request } from './attempt.ts'
import type { Build, NameTest, ObjectNameTest } from './history.ts'

export const [ORIGIN, CACHE] = ['shop.example.com/', 'cache.example.com/']

/** The vendor's CA has its CRL there. It can be down as a registry can. */
export const CA_HOST = 'ca.example.com'

/** Several spellings name one repository. */
export function parseName(name: string) {
  const [tagged = '', digest] = name.split('@') as [string, Build | undefined]
  const [, written = '', tag = 'latest'] = /^(.*?)(?::([\w.]+))?$/.exec(tagged)!
  const repository = (written.includes('/') ? written : `docker.io/library/${written}`)
    .toLowerCase()
    .replace(/^index\./, '')
    .replace(/:0*443\//, '/')
  return { repository, tag, digest }
}

export function resolveTag(name: string, { tags }: Registry): Build | undefined {
  const { repository, tag } = parseName(name)
  return tags[`${repository}:${tag}`]
}

/** A glob is about the repository and the tag, and never about the digest. */
export function matchesGlob(glob: string, name: string): boolean {
  const { repository, tag } = parseName(name)
  const pattern = glob.replaceAll('.', '\\.').replaceAll('*', '.*')
  return new RegExp(`^${pattern}$`).test(`${repository}:${tag}`)
}

const TESTS: Record<string, RegExp> = {
  shop: /^shop\.example\.com\//,
  latest: /:latest$/,
  version: /:[\d.]+$/,
  digest: /@/,
}

export function passesTest({ has, isNegated, ignoresDigest }: NameTest, name: string): boolean {
  const read = ignoresDigest ? name.split('@')[0]! : name
  return (TESTS[has]?.test(read) ?? read.endsWith(`@${has}`)) !== (isNegated === true)
}

export function isNamed(test: ObjectNameTest, { name }: Request): boolean {
  const { startsWith, isWhole, isNegated } = test
  return (isWhole ? name === startsWith : name.startsWith(startsWith)) !== (isNegated === true)
}
