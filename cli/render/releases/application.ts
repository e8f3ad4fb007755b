import { findKustomizationFiles } from '#cli/common/gitops/kustomizations.ts'
import { toDiskPath } from '#cli/files/paths.ts'
import { fieldAt, getName, objectAt, objectsAt, stringAt, stringsAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, mapStrings } from '#shared/json.ts'
import { mergePatch } from '#shared/tools/apiserver/merge/merge-patch.ts'
import type { Parameter, Release, ValuesFile } from '../helm/release.ts'
import { parseDocuments, Refusal, toYaml } from '../kustomize/files.ts'
import type { RemoteChart } from '../remote/store.ts'
import type { ReleaseContext } from './context.ts'
import type { LocalFolder } from './install.ts'
import { attempt, type Install, type Planned, readVersion, Skipped } from './install.ts'

/** Says what Argo CD installs for each source of an Application. */
export async function planApplication(
  object: JsonObject,
  context: ReleaseContext,
): Promise<Planned[]> {
  const spec = objectAt(object, 'spec')
  const listed = objectsAt(spec, 'sources')
  const single = objectAt(spec.source ?? fieldAt(spec, 'sourceHydrator', 'drySource'))
  const sources = listed.length > 0 ? listed : [single]
  const namespace = stringAt(spec, 'destination', 'namespace') || 'default'
  const syncOptions = stringsAt(spec, 'syncPolicy', 'syncOptions')
  const applier = { kind: 'Application', syncOptions } as const
  const isCreated = syncOptions.includes('CreateNamespace=true')
  const namespaceMetadata = isCreated
    ? objectAt(spec, 'syncPolicy', 'managedNamespaceMetadata')
    : undefined
  const reader = new SourceReader({ name: getName(object), namespace, sources }, context)
  const planned = sources
    .filter(({ ref, path, chart }) => !ref || path || chart)
    .map((each) =>
      attempt(() => [{ source: reader.read(each), applier, namespace, namespaceMetadata }]),
    )
  return (await Promise.all(planned)).flat()
}

interface Application {
  name: string
  /** That of its destination. */
  namespace: string
  sources: readonly JsonObject[]
}

class SourceReader {
  readonly #application: Application
  readonly #context: ReleaseContext

  constructor(application: Application, context: ReleaseContext) {
    this.#application = application
    this.#context = context
  }

  /** Throws `Skipped` or `Refusal`. */
  read(written: JsonObject): Install['source'] {
    refusePlugin(written)
    const remote = toRemoteChart(written)
    if (remote) return { helm: this.#toRelease(objectAt(written, 'helm'), remote) }
    const { checkout } = this.#context
    const path = stringAt(written, 'path')
    const local = checkout.enter(this.#findTop(written, path), path)
    const source = this.#withOverrideFiles(written, local)
    refusePlugin(source)
    const named = ['helm', 'kustomize', 'directory'].filter((type) => isSet(source, type))
    if (named.length > 1)
      throw new Refusal(
        `sets ${named.join(' and ')} in one source, which Argo CD rejects; keep one`,
      )
    const tool = named[0] ?? this.#discoverTool(local)
    if (tool === 'helm') return { helm: this.#toRelease(objectAt(source, 'helm'), local) }
    if (tool === 'kustomize')
      return { ...local, kustomize: this.#expandOverrides(objectAt(source, 'kustomize')) }
    return { ...local, directory: objectAt(source, 'directory') }
  }

  /** Argo CD prefers a kustomization to a chart beside it. */
  #discoverTool(local: LocalFolder): string {
    if (findKustomizationFiles(local.folder.real).length > 0) return 'kustomize'
    return this.#context.checkout.has(local, 'Chart.yaml') ? 'helm' : 'directory'
  }

  #findTop(source: JsonObject, path: string): LocalFolder {
    const [url, revision] = [stringAt(source, 'repoURL'), readVersion(source.targetRevision)]
    return this.#context.checkout.findTop({ url, revision }, path)
  }

  /** Image Updater, among others, writes its changes into these files. */
  #withOverrideFiles(source: JsonObject, local: LocalFolder): JsonObject {
    const { checkout } = this.#context
    return ['.argocd-source.yaml', `.argocd-source-${this.#application.name}.yaml`]
      .filter((name) => checkout.has(local, name))
      .flatMap((name) => parseDocuments(name, checkout.read(local, name).text))
      .filter(isJsonObject)
      .reduce((merged, each) => mergePatch(merged, each), source)
  }

  #expandOverrides(kustomize: JsonObject): JsonObject {
    const fields = [
      'images',
      'commonLabels',
      kustomize.commonAnnotationsEnvsubst && 'commonAnnotations',
    ]
    return mapStrings(kustomize, (text, [field]) =>
      fields.includes(String(field)) ? this.#expand(text) : text,
    )
  }

  #toRelease(helm: JsonObject, chart: LocalFolder | RemoteChart): Release {
    const isOptional = helm.ignoreMissingValueFiles === true
    const inline = helm.valuesObject ? toYaml(helm.valuesObject) : stringAt(helm, 'values')
    const fromFiles = objectsAt(helm, 'fileParameters').map((each) => ({
      ...this.#readFile(stringAt(each, 'path'), chart, false),
      path: stringAt(each, 'name'),
    }))
    return {
      chart,
      name: stringAt(helm, 'releaseName') || this.#application.name,
      namespace: stringAt(helm, 'namespace') || this.#application.namespace,
      values: [
        ...stringsAt(helm, 'valueFiles').map((each) => this.#readFile(each, chart, isOptional)),
        { name: 'helm.values', text: inline },
      ],
      parameters: [
        ...objectsAt(helm, 'parameters').map((it) => this.#toParameter(it)),
        ...fromFiles,
      ],
      // Argo CD never runs a chart's tests.
      skips: {
        crds: helm.skipCrds === true,
        schema: helm.skipSchemaValidation === true,
        tests: true,
      },
      kubeVersion: stringAt(helm, 'kubeVersion'),
      apiVersions: stringsAt(helm, 'apiVersions'),
    }
  }

  #toParameter(parameter: JsonObject): Parameter {
    const written = parameter.value ?? ''
    const text = typeof written === 'string' ? this.#expand(written) : toYaml(written)
    // Only a list in braces keeps its commas as separators.
    const value = /^\{.*\}$/s.test(text) ? text : text.replaceAll(/(?<!\\),/g, '\\,')
    return { path: stringAt(parameter, 'name'), value, isString: parameter.forceString === true }
  }

  #readFile(written: string, chart: LocalFolder | RemoteChart, isOptional: boolean): ValuesFile {
    const { checkout, variables } = this.#context
    const [, ref, rest = written] = /^\$([\w-]+)\/(.*)/s.exec(written) ?? []
    const source = this.#application.sources.find((each) => ref && each.ref === ref)
    if (ref && !source && !ref.startsWith('ARGOCD_'))
      throw new Refusal(`names $${ref}, but none of its sources has that ref`)
    const name = this.#expand(source ? rest : written)
    if (/^[\w+-]+:\/\/|[*?[]/.test(name) || variables.findReason(name))
      throw new Skipped('unsupported-source', 'a values file is a URL, a pattern or a variable')
    // An optional file may be missing, so its first folder has to show that the source is here.
    const local = source ? this.#findTop(source, name.replace(/(?<=\w)\/.*/s, '')) : chart
    if (!('folder' in local)) return { name, isOptional }
    const start = name.startsWith('/') ? { ...local, folder: toDiskPath(local.repository) } : local
    if (isOptional && !checkout.has(start, name)) return { name, text: '' }
    const file = checkout.read(start, name)
    return { ...file, text: variables.maskEncrypted(file.text) }
  }

  /** Fills in Argo CD's build environment, in which every other variable is empty. */
  #expand(text: string): string {
    return text.replaceAll(/\$(?:\$|(\w+)|\{(\w+)\})/g, (_, bare, braced) => {
      const name: string | undefined = bare ?? braced
      if (name === undefined) return '$'
      if (name === 'ARGOCD_APP_NAME') return this.#application.name
      if (name === 'ARGOCD_APP_NAMESPACE') return this.#application.namespace
      const reason = `it depends on $${name}, which only Argo CD knows`
      return /^(ARGOCD_APP|KUBE)_/.test(name) ? this.#context.variables.add(name, reason) : ''
    })
  }
}

/** Argo CD drops a block in which nothing is set, such as `directory: { recurse: false }`. */
function isSet(source: JsonObject, type: string): boolean {
  return Object.values(objectAt(source, type)).some(
    (each) => each && (typeof each !== 'object' || Object.keys(each).length > 0),
  )
}

function refusePlugin({ plugin }: JsonObject): void {
  if (plugin) throw new Skipped('unsupported-source', 'the scan does not run Argo CD plugins')
}

function toRemoteChart(source: JsonObject): RemoteChart | undefined {
  const [url, name] = [stringAt(source, 'repoURL'), stringAt(source, 'chart')]
  const version = readVersion(source.targetRevision)
  if (url.startsWith('oci://')) {
    if (version.startsWith('sha256:')) return { type: 'artifact', url, digest: version }
    return {
      type: 'artifact',
      url,
      [/^[\w.+-]*$(?<!\.x)/.test(version) ? 'tag' : 'semver']: version,
    }
  }
  if (name === '') return undefined
  return { type: 'repository', url: url.includes('://') ? url : `oci://${url}`, name, version }
}
