/** Apart from kyverno.ts, because every function loads these and few need its hash libraries. */

import type { Guard } from '../run/implementation.ts'
import { Opaque } from '../values.ts'

/**
 * The type names of Kyverno's receiver variables (`http` in `http.Get(…)`) and of their results.
 */
export const KYVERNO = {
  json: 'json.Json',
  yaml: 'yaml.Yaml',
  http: 'http.Context',
  resource: 'resource.Context',
  globalContext: 'globalcontext.Context',
  gvr: 'schema.GroupVersionResource',
  serviceAccount: 'user.ServiceAccount',
} as const

/**
 * The value of a receiver variable. It carries only its type and, after `http.Client`, a CA bundle.
 */
export class LibraryContext extends Opaque {
  readonly type: string
  /** The CA bundle as PEM; empty for the host's default. */
  readonly key: string
  constructor(type: string, key = '') {
    super()
    this.type = type
    this.key = key
  }
}

/** A guard for one receiver type, which distinguishes methods of the same name such as `Get`. */
export function createContextGuard(type: string): Guard<LibraryContext> {
  return (value): value is LibraryContext => value instanceof LibraryContext && value.type === type
}

/** The result of `resource.ToGVR`. */
export class GvrValue extends Opaque {
  readonly type = KYVERNO.gvr
  readonly apiVersion: string
  readonly resource: string
  constructor(apiVersion: string, resource: string) {
    super()
    this.apiVersion = apiVersion
    this.resource = resource
  }
  get key(): string {
    return `${this.apiVersion}/${this.resource}`
  }
}

/** The variables of Kyverno's libraries by name, for the activation. */
export const KYVERNO_CONTEXT_VALUES: Readonly<Record<string, LibraryContext>> = {
  json: new LibraryContext(KYVERNO.json),
  yaml: new LibraryContext(KYVERNO.yaml),
  http: new LibraryContext(KYVERNO.http),
  resource: new LibraryContext(KYVERNO.resource),
  globalContext: new LibraryContext(KYVERNO.globalContext),
}
