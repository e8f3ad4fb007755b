import { WORKLOADS } from '#shared/admission/workloads.ts'
import { isReference, parseReference } from '#shared/image/reference.ts'
import { textAt } from '#shared/json/fields.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import type { MigratedAttestor, PolicyPlan } from './plan.ts'
import { layoutFiles } from './sample-images.ts'
import { ALWAYS, allOf, type RequestTerm, type SampleRequest, selectorTerm } from './terms.ts'

/**
 * Requests that `migrate` tries in search of one that a policy applies to. Their number doubles
 * with each condition; past this, the policy's test has fewer cases.
 */
const MAX_SAMPLE_REQUESTS = 2000

interface Case {
  request: SampleRequest
  image: string
  result: 'pass' | 'fail' | 'skip'
}

/** Collects the tests of the migrated policies. Every expected result is the source's. */
export class TestWriter {
  readonly #files = new Map<string, string>()
  /** Tags by the folder of their layout. */
  readonly #layouts = new Map<string, Set<string>>()

  /** Returns the number of expected results. `stem` is the file name without extension. */
  add(plan: PolicyPlan, stem: string, attestors: readonly MigratedAttestor[]): number {
    const cases = createCases(plan)
    if (cases.length === 0) return 0
    const sources = attestors.flatMap(
      ({ fields }) => textAt(fields, 'cosign', 'source', 'repository') ?? [],
    )
    for (const image of [...cases.map((each) => each.image), ...sources]) this.#hold(image)
    const labels = new Map(cases.map(({ request }) => [request.namespace, request.namespaceLabels]))
    const test = {
      apiVersion: 'cli.kyverno.io/v1alpha1',
      kind: 'Test',
      metadata: { name: stem },
      policies: [`../../policies/${stem}.yaml`],
      resources: ['resources.yaml'],
      values: { namespaceSelector: [...labels].map(([name, labels]) => ({ name, labels })) },
      results: cases.map(({ request: { kind, namespace, name }, result }) => ({
        policy: plan.name,
        isImageValidatingPolicy: true,
        kind,
        resources: [`${namespace}/${name}`],
        result,
      })),
    }
    const settings = {
      apiVersion: 'countersign.dev/v1',
      kind: 'TestSettings',
      registry: '../images',
    }
    this.#files.set(`${stem}/kyverno-test.yaml`, `${HEAD}${kubernetesYaml(test)}`)
    this.#files.set(`${stem}/countersign-test.yaml`, kubernetesYaml(settings))
    this.#files.set(
      `${stem}/resources.yaml`,
      cases.map(createWorkload).map(kubernetesYaml).join('---\n'),
    )
    return cases.length
  }

  /** Contents by path, relative to the folder of the tests. */
  files(): [string, string][] {
    const layouts = [...this.#layouts].flatMap(([folder, tags]) =>
      Object.entries(layoutFiles([...tags])).map(([name, text]): [string, string] => [
        `images/${folder}/${name}`,
        text,
      ]),
    )
    return [...this.#files, ...layouts]
  }

  #hold(image: string): void {
    if (!isReference(image)) return
    const { registry, repository, tag } = parseReference(image)
    const host = registry === 'index.docker.io' ? 'docker.io' : registry.replace(':', '_')
    const folder = `${host}/${repository}`
    // A reference may have dots for a component, which must not lead out of the folder.
    if (folder.split('/').some((part) => /^\.*$/.test(part))) return
    const tags = this.#layouts.get(folder) ?? new Set()
    this.#layouts.set(folder, tag === undefined ? tags : tags.add(tag))
  }
}

const HEAD = `# The results are those of the original policy. No image in ../images is signed.\n`

/** Each example where the policy applies, then the first denied one in other requests. */
function createCases(plan: PolicyPlan): Case[] {
  const { namespaceSelector: selector, examples, kinds } = plan
  const applies = allOf([
    selector === undefined ? ALWAYS : selectorTerm('namespaceLabels', selector),
    ...Object.values(plan.conditions),
  ])
  const base: SampleRequest = {
    kind: kinds[0] ?? 'Pod',
    name: '',
    namespace: plan.namespace ?? '',
    labels: {},
    annotations: {},
    namespaceLabels: {},
  }
  const hints = applies.hints.filter((hint) => !(plan.namespace && hint.namespace))
  const matching = search(base, hints, applies)
  const denied = examples.find(({ isAdmitted }) => !isAdmitted)
  const controllers = kinds.filter((kind) => kind === 'Deployment' || kind === 'CronJob')
  const others = [...hints, ...controllers.map((kind) => ({ kind }))].map((hint) =>
    changed(matching ?? base, hint),
  )
  const pairs = [
    ...(matching === undefined
      ? []
      : examples.map((example) => ({ ...example, sample: matching }))),
    ...(denied === undefined ? [] : [base, ...others].map((sample) => ({ ...denied, sample }))),
  ]
  const distinct = new Map(pairs.map((pair) => [JSON.stringify(pair), pair]))
  return consistent(
    [...distinct.values()].flatMap(({ sample, image, isAdmitted }, index): Case[] => {
      const request = named(sample, index + 1)
      const holds = applies.holds(request)
      if (holds === undefined) return []
      return [{ request, image, result: !holds ? 'skip' : isAdmitted ? 'pass' : 'fail' }]
    }),
  )
}

/** A request that the term holds for, made of as few hints as possible. */
function search(base: SampleRequest, hints: RequestTerm['hints'], term: RequestTerm) {
  const seen = new Map([[JSON.stringify(base), base]])
  for (const sample of seen.values()) {
    if (term.holds(named(sample, 0)) === true) return sample
    if (seen.size > MAX_SAMPLE_REQUESTS) continue
    for (const next of hints.map((hint) => changed(sample, hint)))
      seen.set(JSON.stringify(next), next)
  }
  return undefined
}

function changed(sample: SampleRequest, hint: Partial<SampleRequest>): SampleRequest {
  return {
    ...sample,
    ...hint,
    labels: { ...sample.labels, ...hint.labels },
    annotations: { ...sample.annotations, ...hint.annotations },
    namespaceLabels: { ...sample.namespaceLabels, ...hint.namespaceLabels },
  }
}

function named(sample: SampleRequest, number: number): SampleRequest {
  const { name, namespace } = sample
  return { ...sample, name: name || `case-${number}`, namespace: namespace || `sample-${number}` }
}

/** In one test, a name stands for one object and a namespace has one set of labels. */
function consistent(cases: readonly Case[]): Case[] {
  const kept: Case[] = []
  for (const each of cases) {
    const { kind, name, namespace, namespaceLabels } = each.request
    const clashes = ({ request }: Case) =>
      request.namespace === namespace &&
      ((request.kind === kind && request.name === name) ||
        JSON.stringify(request.namespaceLabels) !== JSON.stringify(namespaceLabels))
    if (!kept.some(clashes)) kept.push(each)
  }
  return kept
}

function createWorkload({ request, image }: Case): object {
  const { kind, name, namespace, labels, annotations } = request
  const marks = {
    ...(Object.keys(labels).length > 0 && { labels }),
    ...(Object.keys(annotations).length > 0 && { annotations }),
  }
  const pod = { containers: [{ name: 'app', image }] }
  const controller = { template: { metadata: marks, spec: pod } }
  const cronJob = { schedule: '@daily', jobTemplate: { spec: controller } }
  const group = WORKLOADS.find((each) => each.kind === kind)?.group
  return {
    apiVersion: group ? `${group}/v1` : 'v1',
    kind,
    metadata: { name, namespace, ...marks },
    spec: kind === 'Pod' ? pod : kind === 'CronJob' ? cronJob : controller,
  }
}
