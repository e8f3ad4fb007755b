import { expect } from 'vitest'
import { stringify } from 'yaml'
import { Random } from '#test/generator/random.ts'
import { type Case, drawCase, drawImage, type Workload } from './draw.ts'
import { decide } from './oracle.ts'
import { deploy, Registry, start, toDocument } from './setup.ts'

/** What validate may answer. Where a key leaves the verdict open, it reports an error or that key. */
const ANSWERS: Record<Workload['verdict'], RegExp> = {
  admitted: /^admitted$/,
  denied: /^Policy written (failed|error): /,
  unknown: /^Policy written (error: |failed: image .* verification .*is (disabled|down))/,
  unproven: /^admitted$|^Policy written error: /,
}

/** The least share of the workloads that each sort must have, so that the test tries all of them. */
const SORTS: Record<string, [number, (workload: Workload) => boolean]> = {
  admitted: [0.15, ({ verdict, template }) => verdict === 'admitted' && template !== undefined],
  denied: [0.15, ({ verdict }) => verdict === 'denied'],
  'left open by an unreadable key': [0.02, ({ verdict }) => verdict === 'unknown'],
  'denied in spite of an unreadable key': [
    0.02,
    ({ verdict, asksUnreadable }) => verdict === 'denied' && asksUnreadable,
  ],
  'admitted in spite of an unreadable key': [
    0.02,
    ({ verdict, asksUnreadable }) => verdict === 'admitted' && asksUnreadable,
  ],
}

interface Options {
  images: number
  policies: number
  /** Also tries a seal from before the outage, and `outcomes.onMissing: deny`. */
  triesOtherSeals?: boolean
}

/** Draws and signs images, draws policies, and expects the oracle's verdicts of the functions. */
export async function compareWithOracle(seed: number, options: Options) {
  const random = new Random(seed)
  const images = Array.from({ length: options.images }, (_, at) => drawImage(random, `app${at}`))
  const cases = Array.from({ length: options.policies }, () => drawCase(random, images))
  const registry = new Registry()
  for (const image of images) await registry.push(image)
  const wrong: string[] = []
  for (const each of cases)
    for await (const report of findWrong(each, registry, options)) wrong.push(report)
  const [shortest] = wrong.toSorted((a, b) => a.length - b.length)
  if (shortest)
    expect.fail(`${wrong.length} wrong verdicts with seed ${seed}, such as:\n${shortest}`)
  const workloads = cases.flatMap((each) => each.workloads)
  for (const [sort, [least, isOfSort]] of Object.entries(SORTS)) {
    const share = workloads.filter(isOfSort).length / workloads.length
    expect(share, `the share that is ${sort}, with seed ${seed}`).toBeGreaterThan(least)
  }
}

async function* findWrong(
  drawn: Case,
  registry: Registry,
  options: Options,
): AsyncGenerator<string> {
  const { policy, outages, workloads } = drawn
  const { verify, deny } = await deploy(policy)
  const launch = (deployment = verify, down = outages) => start(deployment, registry, down)
  const warm = launch()
  for (const workload of workloads) {
    const { kind, template, verdict } = workload
    const pinned = registry.toObject(workload, 'digests')
    // The tags of a custom workload are never pinned, and `verifyDigest` would deny them.
    const written = kind === 'Rollout' ? pinned : registry.toObject(workload, 'tags')
    const sealed = await warm.mutate(written)
    const answers = {
      cold: await launch().validate(pinned),
      cached: await warm.validate(pinned),
      sealed: await launch().validate(sealed),
    }
    if (!Object.values(answers).every((answer) => ANSWERS[verdict].test(answer)))
      yield describe(drawn, workload, verdict, answers)
    if (!options.triesOtherSeals || kind !== 'Pod') continue
    // A seal knows only a part of what the keys would say, which must not admit any more.
    if (decide(policy, template!, [])?.verdict !== 'denied') continue
    const beforeOutage = await launch(deny, {}).mutate(written)
    const others = {
      'sealed before the outage': await launch().validate(beforeOutage),
      'by the seal alone': await launch(deny).validate(beforeOutage),
    }
    if (!Object.values(others).every((answer) => ANSWERS.denied.test(answer)))
      yield describe(drawn, workload, 'denied', others)
  }
}

function describe(
  { policy, outages }: Case,
  { kind, template }: Workload,
  expected: Workload['verdict'],
  answers: object,
): string {
  const { metadata, spec } = toDocument(policy)
  const { variables, validations, validationConfigurations } = spec
  const lists = Object.entries(template ?? {}).map(([list, images]) => [
    list,
    images.map(({ name, signatures }) => ({
      [name]: signatures.map(({ key, attestation, result, layout }) =>
        attestation
          ? `${key} attests ${attestation} ${result} (${layout})`
          : `${key} signs (${layout})`,
      ),
    })),
  ])
  const report = {
    policy: { metadata, spec: { validationConfigurations, variables, validations } },
    outages,
    [kind]: template ? Object.fromEntries(lists) : 'no template',
    expected,
    answers,
  }
  return stringify(report, { lineWidth: 0 })
}
