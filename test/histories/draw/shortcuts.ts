// The product saves work where it takes two policies, requests or entries for the same. A fault there
// shows only if two nearly equal ones meet, which features that are drawn one by one hardly ever do.
// So each of these short histories has such a pair, and draws how its two sides differ.
import type { Random } from '#test/generator/random.ts'
import type {
  Config,
  Document,
  History,
  ImagePolicy,
  Key,
  NameTest,
  Scope,
  Step,
  Workload,
} from '../history.ts'
import { CA_HOST } from '../names.ts'
import { AGENT, APP, maybe } from './policies.ts'

const RELEASE: Step[] = [{ do: 'deploy' }, { do: 'sync' }]
const FUNCTIONS_DOWN: Step[] = [{ do: 'outage', of: 'functions' }, { do: 'recover' }]
const DEFAULT_DENY: Document = { kind: 'default deny', name: 'default-deny' }

function createSigner(name: string, key: Key, repository = APP): ImagePolicy {
  return { kind: 'image policy', name, images: [`${repository}:*`], checks: [{ signedBy: [key] }] }
}

/** Both keys sign b1, and each signs one other build. `1.0` is b1 or b2, and `latest` is b1. */
function push(repository: string, version: 'b1' | 'b2' = 'b1'): Step[] {
  return [
    { do: 'sign', image: `${repository}@b1`, by: 'release' },
    { do: 'sign', image: `${repository}@b1`, by: 'second' },
    { do: 'sign', image: `${repository}@b2`, by: 'release' },
    { do: 'sign', image: `${repository}@b3`, by: 'second' },
    { do: 'tag', image: `${repository}:1.0`, build: version },
    { do: 'tag', image: `${repository}:latest`, build: 'b1' },
  ]
}

function apply(name: string, kind: Workload['kind'], image: string, more = {}): Step {
  return { do: 'apply', name, kind, containers: [image], ...more }
}

/** One image has two spellings: as written, and as a template or an earlier request has stored it. */
function drawSpellings(random: Random): History {
  const every: NameTest = {
    has: random.pick(['version', 'latest']),
    ...maybe(random, 0.25, { isNegated: true }),
  }
  const ways = ['by condition', 'by condition', 'by selector'] as const
  const label = maybe(random, 0.7, { ifStrict: random.pick(ways) })
  const signer = createSigner('signed', 'release')
  const documents = random.pick<Document[]>([
    [signer, { kind: 'rule', name: 'rule', every, ...label }],
    [signer, { kind: 'rule', name: 'rule', every, ...label }],
    [signer, { ...createSigner('named', 'second'), every, ...label }],
    // One validation of this policy sees the digest, and the other does not.
    [{ ...signer, every, checksOnly: { has: random.pick(['digest', 'b1'] as const) } }],
  ])
  const config: Config = {
    ...maybe(random, 0.8, { pin: 'workloads' }),
    ...maybe(random, 0.5, { isPlain: true }),
  }
  const steps = ['1.0', 'latest'].flatMap((tag, at): Step[] => [
    apply(`w${at + 1}`, random.pick(['Deployment', 'CronJob']), `${APP}:${tag}`, {
      isStrict: true,
    }),
    apply(`w${at + 3}`, 'Pod', `${APP}@b1`),
    apply(`w${at + 3}`, 'Pod', `${APP}:${tag}`),
    { do: 'relabel', name: `w${at + 3}` },
  ])
  return { files: { config, documents }, steps: [...push(APP), ...RELEASE, ...steps] }
}

const SCOPES: Partial<Scope>[] = [
  { ifStrict: 'by selector' },
  { ifStrict: 'by selector' },
  { ifStrict: 'by condition' },
  { leavesOut: 'debug' },
  { leavesOut: 'workloads' },
  { inShop: 'by name' },
  { inShop: 'by name' },
]

/** Workloads inside and outside of each scope, with the builds that lack one signature. */
function drawOnEachSide(repository: string, random: Random): Step[] {
  return [{}, { isStrict: true }, { inLab: true }].flatMap((where, at) => [
    apply(`w${2 * at + 2}`, random.pick(['Pod', 'Deployment']), `${repository}:1.0`, where),
    apply(`w${2 * at + 3}`, random.pick(['Pod', 'Database']), `${repository}@b3`, where),
  ])
}

/** Three signers have one repository. The first has a scope of its own, and the last another key. */
function drawSigners(random: Random): History {
  const repository = random.pick([APP, AGENT])
  const name = repository === AGENT ? 'agent' : repository
  const documents = [
    { ...createSigner('first', 'release', repository), ...random.pick(SCOPES) },
    createSigner('second', 'release', repository),
    createSigner('third', 'second', repository),
  ]
  const config: Config = {
    ...maybe(random, 0.7, { vendors: 6 }),
    ...maybe(random, 0.5, { isPlain: true }),
  }
  const steps: Step[] = [
    apply('w1', 'Pod', `${name}@b3`),
    ...RELEASE,
    { do: 'relabel', name: 'w1' },
    { do: 'debug', name: 'w1', image: `${name}:1.0` },
    ...drawOnEachSide(name, random),
  ]
  return { files: { config, documents }, steps: [...push(repository, 'b2'), ...steps] }
}

/** Until the sync, the webhooks name one signer, and the functions have another one too. */
function drawStaleWebhooks(random: Random): History {
  const first = {
    ...createSigner('first', 'release'),
    ...maybe(random, 0.25, { isOnTrial: true }),
  }
  const steps: Step[] = [
    ...push(APP, 'b2'),
    ...RELEASE,
    { do: 'edit', put: [{ ...createSigner('added', 'second'), ...random.pick([{}, ...SCOPES]) }] },
    { do: 'deploy' },
    ...drawOnEachSide(APP, random),
    { do: 'sync' },
  ]
  return { files: { config: maybe(random, 0.3, { vendors: 6 }), documents: [first] }, steps }
}

/** One image runs on both sides of a signer's selector, and a refresh verifies it for each. */
function drawEntries(random: Random): History {
  const inShop = random.chance(0.8) ? 'by name' : 'by label'
  const config: Config = { list: random.pick(['digests', 'tags']), hasApiLogin: true }
  const image = `${APP}:1.0${random.chance(0.85) ? '@b1' : ''}`
  const kind = random.pick(['Deployment', 'Database'] as const)
  const sides = [{}, { inLab: true }]
  if (random.chance(0.5)) sides.reverse()
  const steps: Step[] = [
    ...push(APP),
    ...sides.map((where, at) => apply(`w${at + 1}`, kind, image, where)),
    ...RELEASE,
    { do: 'audit' },
    { do: 'unsign', image: `${APP}@b1`, by: 'release' },
    { do: 'refresh' },
    ...FUNCTIONS_DOWN,
  ]
  const documents: Document[] = [DEFAULT_DENY, { ...createSigner('signed', 'release'), inShop }]
  return { files: { config, documents }, steps }
}

/** The signers change while a refresh cannot verify, so it has to know which entries still hold. */
function drawEditInOutage(random: Random): History {
  // With a timeout of their own, signers do not share the webhook of default deny.
  const apart = maybe(random, 0.75, { timeoutSeconds: 5 })
  const signer = { ...createSigner('signed', 'release'), ...apart }
  const documents: Document[] = [
    DEFAULT_DENY,
    signer,
    { ...createSigner('signed-too', 'second'), ...apart },
    { kind: 'exception', name: 'names', policies: ['signed-too'], images: [`${APP}:*`] },
  ]
  const edit = random.pick<Omit<Extract<Step, { do: 'edit' }>, 'do'>>([
    { remove: ['signed'] },
    { remove: ['signed'] },
    { remove: ['signed'] },
    { remove: ['names'] },
    { put: [{ ...signer, isOnTrial: true }] },
    { put: [{ ...signer, images: ['old.example.com/*'] }] },
    { put: [createSigner('vendor', 'second', AGENT)] },
  ])
  const steps: Step[] = [
    ...push(APP, 'b2'),
    ...RELEASE,
    apply('w1', 'Deployment', `${APP}:1.0`),
    apply('w2', 'Database', `${APP}:1.0@b2`),
    { do: 'refresh' },
    { do: 'outage', of: 'registry', host: APP.split('/')[0]!, how: 'answers 503' },
    { do: 'edit', ...edit },
    ...RELEASE,
    ...FUNCTIONS_DOWN,
  ]
  return { files: { config: { list: random.pick(['digests', 'tags']) }, documents }, steps }
}

/** A certificate is revoked while caches, seals and the list remember it, for a signer or a block list. */
function drawRevocation(random: Random): History {
  const checked: Config = {
    ...maybe(random, 0.6, { list: random.pick(['digests', 'tags'] as const) }),
    ...maybe(random, 0.3, { pin: 'workloads' }),
    ...maybe(random, 0.25, { hasBundle: true }),
  }
  const skips = random.chance(0.3)
  const signer = createSigner('signed', 'vendor')
  const blockList: ImagePolicy = { ...signer, name: 'banned', checks: [{ notSignedBy: 'vendor' }] }
  const documents = random.pick<Document[]>([
    [signer, DEFAULT_DENY],
    [{ ...signer, checks: [{ signedBy: ['vendor', 'second'] }] }],
    [createSigner('signed', 'release'), blockList],
    // Both policies have the same attestor, and only one may take a revoked signature for none.
    [{ ...signer, checks: [{ signedBy: ['vendor', 'release'] }] }, blockList],
  ])
  const image = `${APP}@${random.pick(['b2', 'b2', 'b1'])}`
  const revocation: Step[] = [
    { do: 'sign', image: `${APP}@b2`, by: 'vendor' },
    { do: 'revoke', image },
  ]
  const steps: Step[] = [
    ...push(APP, 'b2'),
    { do: 'sign', image: `${APP}@b1`, by: 'vendor' },
    // A block list admits the build until the vendor signs it.
    ...(documents.includes(blockList) ? [] : revocation.slice(0, 1)),
    { do: 'publish' },
    ...RELEASE,
    apply('w1', 'Deployment', `${APP}:1.0`),
    apply('w2', 'Database', `${APP}:1.0@b2`),
    apply('w3', 'Pod', `${APP}:latest`),
    { do: 'refresh' },
    ...revocation,
    { do: 'forge', name: 'w1', isBare: true },
    // Nobody publishes a bundle for the new config.
    ...(skips ? [{ do: 'edit' as const, config: checked }, ...RELEASE] : []),
    { do: 'refresh' },
    { do: 'audit' },
    ...FUNCTIONS_DOWN,
    { do: 'outage', of: 'registry', host: CA_HOST, ...maybe(random, 0.5, { how: 'answers 503' }) },
    { do: 'refresh' },
    ...FUNCTIONS_DOWN,
  ]
  const config: Config = { ...checked, ...(skips && { skipsRevocation: true }) }
  return { files: { config, documents }, steps }
}

export const SHORTCUTS = [
  drawSpellings,
  drawSigners,
  drawStaleWebhooks,
  drawEntries,
  drawEditInOutage,
  drawRevocation,
]
