import { expect, vi } from 'vitest'
import type { Api } from './api.ts'

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'

/**
 * Waits until every CRD is established and in discovery, where kubectl looks for its kind.
 * `kubectl wait` fails for a CRD that has no conditions yet.
 */
export async function waitForCrds(api: Api): Promise<void> {
  const established = expect.objectContaining({ type: 'Established', status: 'True' })
  await vi.waitFor(async () => {
    const groups = await api('GET', '/apis')
    for (const { metadata, spec, status } of JSON.parse(await api('GET', CRDS)).items) {
      expect(status.conditions ?? [], metadata.name).toContainEqual(established)
      for (const { name, served } of spec.versions) {
        if (!served) continue
        const version = `${spec.group}/${name}`
        expect(groups).toContain(`"${version}"`)
        expect(await api('GET', `/apis/${version}`)).toContain(`"${spec.names.plural}"`)
      }
    }
  }, 120_000)
}
