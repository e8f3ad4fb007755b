import { parseGroupVersion } from '../../apiserver/api-version.ts'
import { stringAt } from '../../apiserver/fields.ts'
import type { InputObject } from '../../apiserver/source.ts'
import type { JsonObject } from '../../json.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import { getParamKinds } from './gather.ts'
import { DEFINITION, getKind, isAdmissionRule, isCustomGroup } from './kinds.ts'

/** Stand-ins for the CRDs of params that were given without one, as libraries often are. */
export function assumeDefinitions(
  given: readonly InputObject[],
  diagnostics: ScanDiagnostics,
): InputObject[] {
  const definitions = given.filter((each) => getKind(each) === DEFINITION)
  const known = definitions.length
  for (const { apiVersion, kind } of getParamKinds(given.filter(isAdmissionRule))) {
    const { group } = parseGroupVersion(apiVersion)
    const defines = ({ object: { spec } }: InputObject) =>
      stringAt(spec, 'group') === group && stringAt(spec, 'names', 'kind') === kind
    if (!isCustomGroup(group) || definitions.some(defines)) continue
    const params = given.filter(
      ({ object }) => object.apiVersion === apiVersion && object.kind === kind,
    )
    if (params.length === 0) continue
    const isNamespaced = params.some(
      ({ object }) => stringAt(object, 'metadata', 'namespace') !== '',
    )
    const scope = isNamespaced ? 'Namespaced' : 'Cluster'
    definitions.push({ object: getDefinition(apiVersion, kind, scope) })
    diagnostics.notice(
      'assumed',
      `the params of kind ${kind} have the scope ${scope} and are stored as written; give their CustomResourceDefinition to be sure`,
    )
  }
  return definitions.slice(known)
}

function getDefinition(apiVersion: string, kind: string, scope: string): JsonObject {
  const { group, version } = parseGroupVersion(apiVersion)
  const plural = `${kind.toLowerCase()}s`
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
  const versions = [{ name: version, served: true, storage: true, schema: { openAPIV3Schema } }]
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: DEFINITION,
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope, names: { plural, kind }, versions },
  }
}
