import { Random } from '#test/generator/random.ts'
import type { Config, Document, Files, History, Outage, Step } from '../history.ts'
import { isImagePolicy, listPolicies } from '../rules.ts'
import { drawEnding } from './endings.ts'
import { DrawnImages } from './images.ts'
import { maybe } from './policies.ts'
import { DrawnProject } from './project.ts'
import { SHORTCUTS } from './shortcuts.ts'
import { DrawnWorkloads } from './workloads.ts'

type Event =
  | 'release'
  | 'push'
  | 'rollout'
  | 'revocation'
  | 'workload'
  | 'outage'
  | 'wait'
  | 'refresh'
  | 'audit'

const EVENTS: Event[] = [
  'release',
  'release',
  'push',
  'push',
  'rollout',
  'revocation',
  'workload',
  'workload',
  'outage',
  'wait',
  'audit',
]
const WITH_LIST: Event[] = [...EVENTS, 'revocation', 'revocation', 'outage', 'refresh', 'audit']

/** One seed in this many aims at a shortcut, and at each of them in turn. */
const SHORTCUT_EVERY = 5

/** The same seed gives the same history. */
export function drawHistory(seed: number): History {
  const random = new Random(seed)
  if (seed % SHORTCUT_EVERY === 0)
    return SHORTCUTS.at((seed / SHORTCUT_EVERY) % SHORTCUTS.length)!(random)
  const project = new DrawnProject(random, new Random(seed ^ 0x2545f491))
  const { files } = project
  const events = Array.from({ length: 3 + random.below(4) }, () =>
    random.pick(files.config.list ? WITH_LIST : EVENTS),
  )
  // The images are drawn for what all versions of the files want.
  const edits = events.filter((each) => each === 'release').map(() => project.drawEdit())
  const change = project.drawChange()
  // A seal holds no config, so under `onMissing: deny` such a rule ends in an error.
  if (project.versions.some(({ config }) => config.onMissing))
    for (const each of project.versions.flatMap(listPolicies))
      if (each.kind === 'image policy') delete each.forbidsRoot
  // A further policy often finds nothing of what it wants.
  const added = change && 'add' in change && random.chance(0.5) && change.add
  const further = added ? [{ config: {}, documents: [added] }] : []
  const images = new DrawnImages(random, project.focus, [...project.versions, ...further])
  const workloads = new DrawnWorkloads(random, images, !project.versions.some(selectsByContainers))
  const selects = listPolicies(files).some(({ inShop, ifStrict }) => inShop ?? ifStrict)
  const steps: Step[] = [
    ...images.drawFirstPushes(),
    ...Array.from({ length: 1 + random.below(2) }, () => workloads.drawNew()),
    selects ? workloads.drawTwin() : workloads.drawNew(),
    ...(files.config.hasBundle ? [{ do: 'publish' as const }] : []),
    { do: 'deploy' },
    { do: 'sync' },
    ...(listPolicies(files).some(({ ifStrict }) => ifStrict) ? workloads.labelAll() : []),
    // No policy has seen the creation of the other workloads.
    workloads.drawNew(),
    ...(random.chance(0.3) ? workloads.replaceAll() : []),
    ...(files.config.list || change?.of === 'list' ? [{ do: 'audit' as const }] : []),
  ]
  if (JSON.stringify(files).includes('forbidsScaling')) steps.push(...workloads.scaleAll())
  /** What is under way ends after the next event or the one after it, so that events meet. */
  let ending: Step[] = []
  for (const event of events) {
    const due = random.chance(0.7) ? ending.splice(0) : []
    const [now, later] = drawEvent(event, {
      random,
      images,
      workloads,
      edits,
      config: files.config,
    })
    steps.push(...now, ...due)
    ending = [...ending, ...later]
  }
  if (ending.length > 0) steps.push(workloads.drawStep(), ...ending)
  // The list shows what it holds only while the functions are not asked.
  if (project.files.config.list || change?.of === 'list')
    steps.push(
      { do: 'outage', ...drawRegistryOutage(random, images) },
      { do: 'outage', ...drawOutage(random, images) },
      workloads.drawStep(),
      { do: 'wait', hours: random.pick([8, 20]) },
    )
  // Nothing but the registry's word says that a signature is absent.
  else if (JSON.stringify(project.files).includes('notSignedBy'))
    for (const how of FAULTS)
      steps.push({ do: 'outage', of: 'registry', host: images.hosts[0]!, how })
  steps.push(...drawEnding(project.files, random))
  const edited = steps.flatMap((step) => (step.do === 'edit' && step.put) || [])
  drawListings([...files.documents, ...edited], new Random(seed ^ 0x5bd1e995))
  return { files, steps, ...(change && { change }) }
}

/**
 * The API server calls mutate again only if it has called it before. So nothing pins a Pod whose
 * policy begins to apply with a sidecar that is injected late, and the product does not get round that.
 */
const selectsByContainers = (files: Files) =>
  listPolicies(files).some((each) => isImagePolicy(each) && each.ifAny)

/** This has random numbers of its own, so that it changes nothing else of what a seed draws. */
function drawListings(documents: readonly Document[], random: Random): void {
  for (const each of documents) {
    if (each.kind !== 'exception' || each.namespace) continue
    if (random.chance(0.3)) each.listed = 'by its namespace'
    // One that expires would begin to load in the middle of the history.
    else if (!each.endsAfterHours && random.chance(0.08)) each.listed = 'nowhere'
  }
}

interface Supply {
  random: Random
  images: DrawnImages
  workloads: DrawnWorkloads
  edits: Step[]
  /** That of the first files. */
  config: Config
}

/** The steps of an event, and those that end it later. */
function drawEvent(
  event: Event,
  { random, images, workloads, edits, config }: Supply,
): [now: Step[], later: Step[]] {
  if (event === 'release') {
    const [now, later] = drawRelease(edits.shift()!, config, random)
    // The seal of a Pod that has just started outlives the policies that it was made for.
    const [start = [], copy = []] = random.chance(0.4) ? workloads.drawReplay() : []
    const during = later.length > 0 ? [workloads.drawStep()] : []
    return [[start, now, copy, during].flat(), later]
  }
  if (event === 'push' && random.chance(0.3))
    return [images.drawBreakAndRepair().flatMap((step) => [step, { do: 'wait', hours: 0 }]), []]
  if (event === 'push')
    return [
      [...images.drawPush(), ...random.several(1, () => ({ do: 'wait' as const, hours: 0 }))],
      [random.pick([workloads.drawStep(), { do: 'refresh' }, { do: 'wait', hours: 1 }])],
    ]
  if (event === 'rollout') {
    const push = images.drawHastyPush()
    return [[{ do: 'wait', hours: 0 }, push, workloads.drawRollout(push.image)], []]
  }
  // Seals, caches and the entries of the list all remember a build that has stopped passing.
  if (event === 'revocation') {
    const ends: Step[] = [{ do: 'refresh' }, { do: 'refresh' }, { do: 'wait', hours: 26 }]
    const end = config.list ? [random.pick(ends)] : []
    return [
      [...workloads.replaceAll(), ...images.drawBreak(), ...workloads.drawCopies(), ...end],
      [],
    ]
  }
  if (event === 'workload') return [[workloads.drawStep(), workloads.drawStep()], []]
  if (event === 'outage') {
    const during = random.pick<Step[]>([[], [workloads.drawStep()], [{ do: 'refresh' }]])
    return [[{ do: 'outage', ...drawOutage(random, images) }, ...during], [{ do: 'recover' }]]
  }
  if (event === 'wait') return [[{ do: 'wait', hours: random.pick([3, 8, 20, 30, 160]) }], []]
  return [[{ do: event }], []]
}

function drawRelease(
  edit: Step,
  { hasBundle }: Config,
  random: Random,
): [now: Step[], later: Step[]] {
  const [deploy, sync, publish] = [{ do: 'deploy' }, { do: 'sync' }, { do: 'publish' }] as const
  const checked = { do: 'deploy', isChecked: true } as const
  const whatIf = { do: 'what-if', ...maybe(random, 0.5, { isInPlace: true }) } as const
  const half = { do: 'deploy', only: random.pick(['mutate', 'validate'] as const) } as const
  const withBundle: [Step[], Step[]][] = [
    [[whatIf, publish, deploy, sync], []],
    [[checked, publish, sync], []],
    [
      [checked, sync],
      [publish, sync],
    ],
    [[checked, sync], []],
    [[deploy], [publish, sync]],
    [[publish], [checked, sync]],
    [
      [publish, sync],
      [deploy, sync],
    ],
    [[half], [publish, deploy, sync]],
  ]
  const without: [Step[], Step[]][] = [
    [[whatIf, deploy, sync], []],
    [[checked, sync], []],
    [[deploy, sync], []],
    [[deploy], [sync]],
    [[deploy], [sync]],
    [[deploy, { do: 'refresh' }], [sync]],
    [[sync], [deploy, sync]],
    [[half], [deploy, sync]],
    [[half], [deploy, sync]],
    [[half, deploy], [sync]],
  ]
  const [now, later] = random.pick(hasBundle ? withBundle : without)
  return [[edit, ...now], later]
}

const FAULTS = [
  'answers 503',
  'answers 429',
  'shows a web page',
  'denies access',
  'hides all',
] as const

function drawOutage(random: Random, images: DrawnImages): Outage {
  if (random.chance(0.25)) return drawRegistryOutage(random, images)
  const of = random.pick([
    'functions',
    'functions',
    'functions',
    'mutate',
    'validate',
    'KMS',
  ] as const)
  return of === 'KMS' ? { of } : { of, ...maybe(random, 0.6, { how: 'hang' }) }
}

function drawRegistryOutage(random: Random, { hosts }: DrawnImages): Outage {
  const how = random.pick(FAULTS)
  return {
    of: 'registry',
    host: random.pick(hosts),
    ...maybe(random, 0.6, { how }),
    // A registry that hides only the signatures is one that has none.
    ...maybe(random, how === 'hides all' ? 0 : 0.3, { onlySignatures: true }),
  }
}
