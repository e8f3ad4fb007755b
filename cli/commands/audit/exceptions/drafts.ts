import type { Deployment } from '#shared/deployment/deployment.ts'
import { takeName } from '#shared/take-name.ts'
import type { DraftException } from './render.ts'
import { chooseEntry, type Stranger } from './select.ts'

const toKey = (namespace: string, isForTemplates: boolean) => `${namespace} ${isForTemplates}`

/** The exceptions so far: one for each namespace, and a second for the names that only its templates have. */
export class Drafts {
  readonly #byKey = new Map<string, DraftException>()
  readonly #takenNames: Set<string>
  readonly #central: string | undefined

  /** `ignored` has the keys of the exceptions that the config leaves out. Their names are taken too. */
  constructor({ config, policies, background = [] }: Deployment, ignored: readonly string[]) {
    const applied = [...policies, ...background].flatMap(({ exceptions }) =>
      exceptions.map(({ name }) => name),
    )
    const keys = [...applied, ...ignored]
    this.#takenNames = new Set(keys.map((key) => key.slice(key.indexOf('/') + 1)))
    this.#central = config.exceptions?.central
  }

  get all(): DraftException[] {
    return [...this.#byKey.keys()].sort().flatMap((each) => this.#byKey.get(each) ?? [])
  }

  /**
   * Returns false if there was nothing to add. The names of templates wait until no Pod needs
   * anything, because an exception for a Pod's image covers the templates with that name too.
   */
  add(strangers: readonly Stranger[]): boolean {
    const addAll = (ofWorkloads: boolean) =>
      this.#add(strangers.filter(({ isOfWorkload }) => isOfWorkload === ofWorkloads))
    return addAll(false) || addAll(true)
  }

  #add(strangers: readonly Stranger[]): boolean {
    const chosen = strangers.flatMap((stranger) => {
      const draft = this.#find(stranger)
      const taken = new Set(draft?.policies.has(stranger.policy) ? draft.images.keys() : [])
      const entry = chooseEntry(stranger, taken)
      return entry === undefined ? [] : [{ stranger, entry }]
    })
    for (const { stranger, entry } of chosen) {
      const draft = this.#find(stranger) ?? this.#start(stranger)
      draft.policies.add(stranger.policy)
      draft.images.set(entry, (draft.images.get(entry) ?? new Set()).add(stranger.workload))
    }
    return chosen.length > 0
  }

  #find({ namespace, isOfWorkload }: Stranger): DraftException | undefined {
    return this.#byKey.get(toKey(namespace, isOfWorkload))
  }

  #start({ namespace, policy, isOfWorkload: isForTemplates }: Stranger): DraftException {
    const wanted = `${policy}-${namespace}${isForTemplates ? '-templates' : ''}`
    const name = takeName(wanted, '-', this.#takenNames)
    const metadata = { name, namespace: this.#central ?? namespace }
    const draft: DraftException = {
      metadata,
      namespace,
      isForTemplates,
      policies: new Set(),
      images: new Map(),
    }
    this.#byKey.set(toKey(namespace, isForTemplates), draft)
    return draft
  }
}
