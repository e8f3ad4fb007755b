import { createHash } from 'node:crypto'
import {
  fieldAt,
  getName,
  objectAt,
  objectsAt,
  stringAt,
  stringsAt,
  textAt,
} from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Release } from '../helm/release.ts'
import { OWN_SOURCE } from '../kustomize/flux.ts'
import type { ReleaseContext } from './context.ts'
import { type Install, readVersion, Skipped } from './install.ts'
import { readValues } from './values-from.ts'

/** Helm's limit. Flux ends a longer name with a hash. */
const MAX_NAME_CHARS = 53

/** Stands for a commit or digest in a chart's version. It is fixed, so that baselines match. */
const REVISION = 'abcdef012345'

type ChartSource = Pick<Release, 'chart' | 'build' | 'values' | 'replacesValues'>

/** Says what Flux installs for a HelmRelease. Throws `Skipped` or `Refusal`. */
export function planHelmRelease(object: JsonObject, context: ReleaseContext): Install {
  const spec = objectAt(object, 'spec')
  const target = stringAt(spec, 'targetNamespace')
  const namespace = target || context.namespace
  const source = findChart(spec, context)
  const { missingValues, ...values } = readValues(spec, source.values, context)
  const install = objectAt(spec, 'install')
  const helm: Release = {
    ...source,
    ...values,
    name: shorten(stringAt(spec, 'releaseName') || `${target && `${target}-`}${getName(object)}`),
    namespace,
    skips: {
      crds: install.crds === 'Skip' || install.skipCRDs === true,
      tests: fieldAt(spec, 'test', 'enable') !== true,
      hooks: install.disableHooks === true && fieldAt(spec, 'upgrade', 'disableHooks') === true,
      schema: install.disableSchemaValidation === true,
    },
    postRenderers: objectsAt(spec, 'postRenderers').map((each) => objectAt(each, 'kustomize')),
    postRendersHooks: spec.postRenderStrategy
      ? spec.postRenderStrategy !== 'nohooks'
      : !context.hasHelm3Defaults,
  }
  const labels = {
    ...objectAt(spec, 'commonMetadata', 'labels'),
    'app.kubernetes.io/managed-by': 'Helm',
    'helm.toolkit.fluxcd.io/name': getName(object),
    'helm.toolkit.fluxcd.io/namespace': context.namespace,
  }
  const annotations = {
    ...objectAt(spec, 'commonMetadata', 'annotations'),
    'meta.helm.sh/release-name': helm.name,
    'meta.helm.sh/release-namespace': namespace,
  }
  return {
    source: { helm, missingValues },
    applier: { kind: 'HelmRelease', isServerSide: isServerSide(object, context) },
    namespace,
    metadata: { labels, annotations },
    namespaceMetadata: install.createNamespace === true ? {} : undefined,
  }
}

/** True if the install or the upgrade uses server-side apply, since the release must pass both. */
function isServerSide({ apiVersion, spec }: JsonObject, context: ReleaseContext): boolean {
  if (fieldAt(spec, 'upgrade', 'serverSideApply') === 'enabled') return true
  // No Flux that has Helm 4 serves the beta versions.
  const isDefault = !context.hasHelm3Defaults && !String(apiVersion).includes('beta')
  return (fieldAt(spec, 'install', 'serverSideApply') ?? isDefault) !== false
}

function shorten(name: string): string {
  if (name.length <= MAX_NAME_CHARS) return name
  const end = `-${createHash('sha256').update(name).digest('hex').slice(0, 12)}`
  return name.slice(0, MAX_NAME_CHARS - end.length) + end
}

function findChart(spec: JsonObject, context: ReleaseContext): ChartSource {
  const reference = objectAt(spec, 'chartRef')
  if (!spec.chartRef) return readChartSpec(objectAt(spec, 'chart', 'spec'), context)
  if (reference.kind === 'HelmChart') {
    const namespace = stringAt(reference, 'namespace') || context.namespace
    return readChartSpec(getSpec(reference, context), { ...context, namespace })
  }
  if (reference.kind !== 'OCIRepository') throw createKindError(reference)
  const source = getSpec(reference, context)
  const chart = {
    type: 'artifact' as const,
    url: stringAt(source, 'url'),
    tag: textAt(source, 'ref', 'tag'),
    digest: textAt(source, 'ref', 'digest'),
    semver: textAt(source, 'ref', 'semver'),
    semverFilter: textAt(source, 'ref', 'semverFilter'),
    mediaType: textAt(source, 'layerSelector', 'mediaType'),
  }
  return { chart, values: [], build: context.tracksDigests ? REVISION : '' }
}

/** Reads the spec of a HelmChart, or its template in a release. */
function readChartSpec(spec: JsonObject, context: ReleaseContext): ChartSource {
  const reference = objectAt(spec, 'sourceRef')
  const name = stringAt(spec, 'chart')
  const files = [textAt(spec, 'valuesFile') ?? [], stringsAt(spec, 'valuesFiles')].flat()
  const [isOptional, replacesValues] = [spec.ignoreMissingValuesFiles === true, files.length > 0]
  const hasRevision = reference.kind === 'GitRepository' && spec.reconcileStrategy === 'Revision'
  // With values files, Flux adds the generation of the HelmChart.
  const build = [hasRevision && REVISION, replacesValues && '1'].filter(Boolean).join('.')
  if (reference.kind === 'HelmRepository') {
    const url = stringAt(getSpec(reference, context), 'url')
    const chart = { type: 'repository' as const, url, name, version: readVersion(spec.version) }
    return {
      chart,
      values: files.map((file) => ({ name: file, isOptional })),
      replacesValues,
      build,
    }
  }
  if (reference.kind !== 'GitRepository') throw createKindError(reference)
  const { checkout } = context
  const source = findSpec(reference, context)
  const title = `${reference.kind}/${stringAt(reference, 'name')}`
  const revision = Object.values(objectAt(source, 'ref')).join(' ')
  const top = checkout.findTop(
    { url: stringAt(source, 'url'), title, revision, isOwn: title === OWN_SOURCE },
    name,
  )
  const values = files
    .filter((file) => !isOptional || checkout.has(top, file))
    .map((file) => checkout.read(top, file))
  return { chart: checkout.enter(top, name), values, replacesValues: values.length > 0, build }
}

function findSpec(reference: JsonObject, context: ReleaseContext) {
  const namespace = stringAt(reference, 'namespace') || context.namespace
  const [kind, name] = [stringAt(reference, 'kind'), stringAt(reference, 'name')]
  const { objects, variables, manifest } = context
  const found = objects.find(
    kind,
    variables.unmaskText(namespace),
    variables.unmaskText(name),
    manifest,
  )
  return typeof found === 'string' ? found : objectAt(variables.mask(found), 'spec')
}

function getSpec(reference: JsonObject, context: ReleaseContext): JsonObject {
  const spec = findSpec(reference, context)
  if (typeof spec !== 'string') return spec
  const why =
    spec === 'missing'
      ? 'is not among the files; add it to the paths or to --policies'
      : 'has several versions among the files; scan each cluster by itself'
  throw new Skipped('remote-chart', `the chart is remote, and its ${reference.kind} ${why}`)
}

function createKindError(reference: JsonObject): Skipped {
  const kind = stringAt(reference, 'kind')
  const message = kind
    ? `the scan cannot read a chart from a source of kind ${JSON.stringify(kind)}`
    : 'it names no source of a chart; if it is a patch, render the kustomization that applies it'
  return new Skipped('unsupported-source', message)
}
