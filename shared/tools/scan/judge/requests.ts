import { getName, objectAt, stringAt, withMetadata } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { DecodeError } from '../../../schema/types.ts'
import { getTypeMeta } from '../../apiserver/api-version.ts'
import type { Catalog, ServedResource } from '../../apiserver/catalog.ts'
import { describeTooLarge } from '../../apiserver/input/client-side.ts'
import { getIdentity, placed } from '../../apiserver/input/cluster.ts'
import { createRequest } from '../../apiserver/input/request.ts'
import { getNamespace, servedAs, UnknownKind, Unsendable } from '../../apiserver/input/target.ts'
import { userNamed } from '../../apiserver/input/user.ts'
import { hasLastApplied, withLastApplied } from '../../apiserver/merge/last-applied.ts'
import type { InputObject } from '../../apiserver/source.ts'
import { StatusError } from '../../apiserver/status.ts'
import { getGroupVersionKind, mayBeCustom } from '../cluster/custom-kinds.ts'
import { listObjects } from '../cluster/gather.ts'
import type { ScanCluster } from '../cluster/load.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanInput, ScanManifest } from '../input.ts'
import type { FluxSubstitution } from '../read/flux.ts'
import { fillPlaceholders } from '../read/placeholders.ts'
import { sendAs } from './apply-method.ts'
import { Placeholders } from './placeholders.ts'
import type { ScanRequest } from './server.ts'

/** Turns manifests into the requests that kubectl, or their controller, would send. */
export class ScanClient {
  readonly #input: ScanInput
  #catalog: Catalog
  readonly #diagnostics: ScanDiagnostics
  readonly #flux: FluxSubstitution | undefined
  readonly #old = new Map<string, JsonObject>()
  readonly #anybody = userNamed()
  #hasUsedOld = false

  constructor(input: ScanInput, { chain, live, flux }: ScanCluster, diagnostics: ScanDiagnostics) {
    this.#input = input
    this.#flux = flux
    this.#catalog = chain.cluster.catalog
    this.#diagnostics = diagnostics
    for (const each of listObjects(input.old ?? [], diagnostics)) this.#addOld(each)
    for (const { object } of live) {
      const identity = getIdentity(this.#inScope(object))
      if (!this.#old.has(identity)) this.#old.set(identity, object)
    }
  }

  /** The stored versions, with their namespaces. */
  listOld(): Iterable<JsonObject> {
    return this.#old.values()
  }

  /** Switches to the CRDs of another apply. */
  useCatalog(catalog: Catalog): void {
    this.#catalog = catalog
  }

  /** Undefined, and an error, if the manifest cannot be sent. */
  requestOf(
    manifest: ScanManifest,
    isFromHelm: boolean,
    assumed?: Catalog,
  ): ScanRequest | undefined {
    const { object, input } = manifest
    try {
      const request = this.#request(manifest, isFromHelm, assumed)
      return manifest.applier ? request : this.#checkSize(request, input)
    } catch (thrown) {
      const hasPath = thrown instanceof Unsendable || thrown instanceof DecodeError
      if (!hasPath && !(thrown instanceof StatusError)) throw thrown
      const isKind = hasPath && thrown.path === 'kind'
      this.#diagnostics.addError(
        isKind ? this.#explainKind(object, thrown) : thrown.message,
        input.locate?.(hasPath ? thrown.path : ''),
      )
      return undefined
    }
  }

  finish(): void {
    if (this.#hasUsedOld || !this.#input.old?.length) return
    this.#diagnostics.notice(
      'assumed',
      'every object is new, as none has the kind, namespace and name of one in --old',
    )
  }

  /** Only a custom kind can be skipped without a built-in one, and only together with its group. */
  #explainKind(object: JsonObject, error: Error): string {
    const { group, kind } = getGroupVersionKind(object)
    if (mayBeCustom(object, this.#catalog))
      return `${error.message}, or leave it out with --skip-kind ${kind}.${group}`
    return (error instanceof UnknownKind ? new UnknownKind(object, false) : error).message
  }

  #request(
    { object: manifest, unknownValues, renderedFrom, applier }: ScanManifest,
    isFromHelm: boolean,
    assumed: Catalog | undefined,
  ): ScanRequest {
    const { operation, user } = this.#input
    const resource = servedAs(manifest, assumed ?? this.#catalog)
    const { kind } = resource
    const fill = (object: JsonObject) =>
      fillPlaceholders(object, { flux: this.#flux, unknownValues, kind })
    const { object: written, placeholders: found } = fill(manifest)
    const placeholders = found.length > 0 ? new Placeholders(found) : undefined
    // Unlike kubectl, Helm and releases let an object name another namespace than the command line does.
    const own =
      isFromHelm || renderedFrom?.release ? stringAt(written, 'metadata', 'namespace') : ''
    const namespace = resource.isNamespaced
      ? own || getNamespace(written, this.#input.namespace)
      : ''
    const previous = this.#oldOf(written, resource)
    const old = previous && fill(previous).object
    const isOldKnown = old !== undefined || operation !== 'UPDATE'
    const stored = isOldKnown ? old : this.#inScope(written)
    const target = { resource, parent: resource, namespace, name: getName(written), stored }
    const settings = { manifests: [], cluster: [], operation, user: user ?? this.#anybody }
    const sent = createRequest({ object: written }, target, settings)
    const hasUnknownOwners =
      sent.patch && old && stringAt(old, 'metadata', 'uid') !== '' && !hasLastApplied(old)
    const afresh = hasUnknownOwners
      ? createRequest({ object: written }, target, { ...settings, operation: 'CREATE' })
      : undefined
    const request = {
      sent,
      afresh,
      assumed,
      written,
      placeholders,
      isUserKnown: user !== undefined,
      isOldKnown,
    }
    return applier ? sendAs(applier, request, kind, found) : request
  }

  /** An object that client-side apply cannot write is taken to be written in another way. */
  #checkSize(request: ScanRequest, { locate }: InputObject): ScanRequest {
    const { sent, written } = request
    const tooLarge = sent.operation !== 'DELETE' && describeTooLarge(written, sent.namespace ?? '')
    if (!tooLarge) return request
    this.#diagnostics.notice('assumed', tooLarge, locate?.('metadata.name'))
    // A stored object with the annotation shows that client-side apply is in use.
    if (!sent.patch || hasLastApplied(sent.stored ?? {})) return request
    const body = withLastApplied(objectAt(sent.patch.body), undefined)
    return { ...request, sent: { ...sent, patch: { ...sent.patch, body } } }
  }

  #addOld({ object: written, locate }: InputObject): void {
    const object = this.#inScope(written)
    const identity = getIdentity(object)
    if (getName(object) === '') return
    if (isJsonEqual(this.#old.get(identity) ?? object, object)) this.#old.set(identity, object)
    else
      this.#diagnostics.addError(
        `--old has two different versions of ${getName(object)}`,
        locate?.('metadata.name'),
      )
  }

  #oldOf(written: JsonObject, resource: ServedResource): JsonObject | undefined {
    const old = this.#old.size > 0 && this.#old.get(getIdentity(this.#inScope(written)))
    if (!old) return undefined
    this.#hasUsedOld = true
    if (old.apiVersion === written.apiVersion) return old
    // Without a CRD there is no schema to convert by.
    if (!this.#catalog.resource(resource.gvr)) return { ...old, ...getTypeMeta(resource.kind.gvk) }
    const { kind } = servedAs(old, this.#catalog)
    return this.#catalog.convert(kind.withDefaults(kind.decode(old).object), kind, resource.kind)
  }

  #inScope(object: JsonObject): JsonObject {
    const served = this.#catalog.resourceOf(
      stringAt(object, 'apiVersion'),
      stringAt(object, 'kind'),
    )
    return served?.isNamespaced === false
      ? withMetadata(object, { namespace: undefined })
      : placed(object, this.#input.namespace)
  }
}
