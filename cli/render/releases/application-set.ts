import { getName, objectAt, objectsAt, stringAt, stringsAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject } from '#shared/json.ts'
import { matchesLabels } from '#shared/policy/selector.ts'
import { mergePatch } from '#shared/tools/apiserver/merge/merge-patch.ts'
import { parseDocuments, Refusal } from '../kustomize/files.ts'
import { planApplication } from './application.ts'
import type { ReleaseContext } from './context.ts'
import { runGitGenerator } from './git-generator.ts'
import { attempt, type Planned, Skipped } from './install.ts'
import { fillTags, flatten } from './templates.ts'

/** Applications of one generator. A matrix of two short lists can ask for millions. */
const MAX_APPLICATIONS = 5000

const OPERATORS = ['In', 'NotIn', 'Exists', 'DoesNotExist'] as const

/** Says what Argo CD installs for the Applications that an ApplicationSet generates. */
export async function planApplicationSet(
  object: JsonObject,
  context: ReleaseContext,
): Promise<Planned[]> {
  const spec = objectAt(object, 'spec')
  const generators = new Generators(spec, context)
  const planned: Planned[][] = []
  for (const generator of objectsAt(spec, 'generators'))
    planned.push(await attempt(() => generators.plan(generator)))
  for (const source of new Set(generators.unmatched)) {
    const message = `the path ${source} of the git generator matches nothing; correct or remove it`
    planned.push([{ skipped: { reason: 'missing-path', message, source } }])
  }
  if (planned.every(({ length }) => length === 0))
    context.checkout.assumptions.add(`ApplicationSet ${getName(object)} generates no Application`)
  return planned.flat()
}

class Generators {
  /** The paths of git generators that match nothing. */
  readonly unmatched: string[] = []
  readonly #spec: JsonObject
  readonly #context: ReleaseContext
  readonly #isGo: boolean

  constructor(spec: JsonObject, context: ReleaseContext) {
    this.#spec = spec
    this.#context = context
    this.#isGo = spec.goTemplate === true
  }

  async plan(generator: JsonObject): Promise<Planned[]> {
    const own = withoutEmptyTexts(objectAt(generator, getType(generator), 'template'))
    const template = mergePatch(objectAt(this.#spec, 'template'), own)
    const patch = stringAt(this.#spec, 'templatePatch')
    const planned: Planned[] = []
    for (const filled of await this.#fill({ template, patch }, await this.#list(generator))) {
      const [changes] = parseDocuments('templatePatch', stringAt(filled, 'patch'))
      const application = mergePatch(objectAt(filled, 'template'), objectAt(changes))
      for (const each of await planApplication(application, this.#context))
        planned.push('source' in each ? { ...each, application: getName(application) } : each)
    }
    return planned
  }

  async #fill(template: JsonObject, all: readonly JsonObject[]): Promise<JsonObject[]> {
    if (this.#isGo) return this.#context.templates.fill(template, all)
    return all.map((params) => fillTags(template, params))
  }

  /** Lists the params of each Application. */
  async #list(generator: JsonObject): Promise<JsonObject[]> {
    const type = getType(generator)
    const all = await this.#generate(type, objectAt(generator, type))
    checkCount(all)
    return all.filter((params) => isSelected(objectAt(generator, 'selector'), params))
  }

  async #generate(type: string, settings: JsonObject): Promise<JsonObject[]> {
    if (type === 'git') return this.#generateGit(settings)
    if (type === 'matrix') return this.#generateMatrix(settings)
    if (type !== 'list')
      throw new Skipped('unsupported-source', `the scan does not run the ${type} generator`)
    const [more] = parseDocuments('elementsYaml', stringAt(settings, 'elementsYaml'))
    return [...objectsAt(settings, 'elements'), ...objectsAt(more)]
  }

  async #generateGit(settings: JsonObject): Promise<JsonObject[]> {
    const { params: all, unmatched } = runGitGenerator(settings, this.#isGo, this.#context.checkout)
    this.unmatched.push(...unmatched)
    if (!settings.values) return all
    const values = await this.#fill(objectAt(settings, 'values'), all)
    return all.map((params, at) => ({ ...params, values: values[at] ?? {} }))
  }

  /** The second generator may use the params of the first, which win over its own. */
  async #generateMatrix(settings: JsonObject): Promise<JsonObject[]> {
    const [first, second, third] = objectsAt(settings, 'generators')
    if (!first || !second || third) throw new Refusal('has a matrix without exactly two generators')
    const rows = await this.#list(first)
    const all: JsonObject[] = []
    const before = this.unmatched.length
    for (const [at, generator] of (await this.#fill(second, rows)).entries()) {
      for (const params of await this.#list(generator)) all.push(mergePatch(params, rows[at] ?? {}))
      checkCount(all)
    }
    // A path that is built from the first generator's params often exists for only some of them. So
    // it counts as unmatched only if nothing was generated at all.
    const written = JSON.stringify(second)
    const added = this.unmatched.splice(before)
    this.unmatched.push(...added.filter((each) => all.length === 0 || written.includes(each)))
    return all
  }
}

function getType(generator: JsonObject): string {
  return Object.keys(generator).find((key) => key !== 'selector') ?? 'empty'
}

function checkCount({ length }: readonly unknown[]): void {
  if (length > MAX_APPLICATIONS)
    throw new Refusal(`generates more than ${MAX_APPLICATIONS} Applications`)
}

/** The template of a generator must have some fields, and overrides only with those that are set. */
function withoutEmptyTexts(object: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(object)
      .filter(([, value]) => value !== '' && value !== null)
      .map(([key, value]) => [key, isJsonObject(value) ? withoutEmptyTexts(value) : value]),
  )
}

function isSelected(selector: JsonObject, params: JsonObject): boolean {
  const matchExpressions = objectsAt(selector, 'matchExpressions').map((term) => {
    const operator = OPERATORS.find((each) => each === term.operator)
    if (operator === undefined) throw new Refusal('has a selector with an unknown operator')
    return { key: stringAt(term, 'key'), operator, values: stringsAt(term, 'values') }
  })
  const matchLabels = Object.fromEntries(flatten(objectAt(selector, 'matchLabels')))
  return matchesLabels({ matchLabels, matchExpressions }, Object.fromEntries(flatten(params)))
}
