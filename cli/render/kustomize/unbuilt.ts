import { getName } from '#shared/json/fields.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import { leadsToPods } from '#shared/tools/scan/judge/coverage.ts'
import { readManifests } from '#shared/tools/scan/read/manifests.ts'
import { type KustomizationTree, listFiles, type Root } from './tree.ts'

/**
 * Describes an unbuilt kustomization for a baseline, so that the baseline accepts only today's
 * causes and hidden workloads, and not those that are added later.
 */
export class UnbuiltSources {
  readonly #tree: KustomizationTree
  readonly #read: (real: string) => ScanFile
  readonly #workloads = new Map<string, string[]>()

  constructor(tree: KustomizationTree, read: (real: string) => ScanFile) {
    this.#tree = tree
    this.#read = read
  }

  /**
   * Lists what keeps the root from being built, and the workloads and releases that go unscanned.
   */
  listSources(root: Root): string[] {
    const refused = root.parts.flatMap(({ refusals }) => refusals.map((each) => each.source ?? ''))
    const hidden = listFiles(this.#tree.listHiddenParts(root), 'resource')
    const causes = refused.length > 0 ? refused : ['']
    return [...new Set(causes), ...hidden.flatMap((real) => this.#listWorkloads(real))]
  }

  #listWorkloads(real: string): string[] {
    const names =
      this.#workloads.get(real) ??
      [...readManifests(this.#read(real))].flatMap((each) =>
        'object' in each && leadsToPods(each.object)
          ? `${each.object.kind} ${getName(each.object)}`
          : [],
      )
    this.#workloads.set(real, names)
    return names
  }
}
