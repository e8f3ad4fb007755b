import { stringify } from 'yaml'
import type { ScanReport } from '#shared/tools/scan/report.ts'

export const REPO_URL = 'https://git.example.com/team/shop.git'
export const OWN_SOURCE = { kind: 'GitRepository', name: 'flux-system', namespace: 'flux-system' }

export function manifest(apiVersion: string, kind: string, name: string, fields: object): string {
  const [own, namespace] = name.split('/').reverse()
  return stringify({ apiVersion, kind, metadata: { name: own, namespace }, ...fields })
}

/** Without another source, it installs the chart in `web`. */
export function helmRelease(spec: object, name = 'shop/blue'): string {
  const chart = 'chartRef' in spec ? undefined : { spec: { chart: './web', sourceRef: OWN_SOURCE } }
  return manifest('helm.toolkit.fluxcd.io/v2', 'HelmRelease', name, { spec: { chart, ...spec } })
}

export function fluxSource(kind: string, spec: object, name = 'shop/charts'): string {
  return manifest('source.toolkit.fluxcd.io/v1', kind, name, { spec })
}

export function application(source: object, more: object = {}, name = 'blue'): string {
  const spec = { source: { repoURL: REPO_URL, ...source }, destination: { namespace: 'shop' } }
  return manifest('argoproj.io/v1alpha1', 'Application', `argocd/${name}`, {
    spec: { ...spec, ...more },
  })
}

/** Each Application has the name of its namespace. */
export function applicationSet(generator: object, name: string, path: string, more = {}): string {
  const spec = { source: { repoURL: REPO_URL, path }, destination: { namespace: name } }
  return manifest('argoproj.io/v1alpha1', 'ApplicationSet', 'argocd/all', {
    spec: { generators: [generator], template: { metadata: { name }, spec }, ...more },
  })
}

/** `namespace/name verdict` of what releases install, and the reasons for what is not judged. */
export function summarize({ objects, coverage, faults }: ScanReport): string[] {
  const installed = objects
    .filter(({ kind, verdict }) => verdict !== 'skip' && !/^(Chart|Kustomization)$/.test(kind))
    .map(({ namespace, name, verdict }) => `${namespace}/${name} ${verdict}`)
  const reasons = coverage.reasons.map(({ reason }) => reason)
  return [...installed.sort(), ...reasons, ...faults.map(({ message }) => message)]
}
