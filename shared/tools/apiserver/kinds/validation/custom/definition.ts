import { dns1035Label } from '../../../../../cel/library/named-formats.ts'
import type { ChainContext } from '../../../context.ts'
import { checkClientConfig, checkReviewVersions } from '../client-config.ts'
import type { KindCheck, ObjectField } from '../field.ts'
import { dnsSubdomainErrors, kindErrors } from '../names.ts'
import { joined } from '../values.ts'
import { checkDefinedSchema } from './keywords.ts'
import {
  checkColumn,
  checkEach,
  checkRootForStatus,
  checkScale,
  checkSelectable,
  checkVersions,
} from './versions.ts'

const APPROVAL = 'api-approved.kubernetes.io'
const labelErrors = joined(dns1035Label)

export const checkDefinition: KindCheck = (definition, old, context) => {
  const [metadata, spec] = [definition.at('metadata'), definition.at('spec')]
  const [group, names] = [spec.at('group'), spec.at('names')]
  for (const name of old.isSet ? [] : [metadata.at('generateName'), metadata.at('name')])
    if (name.text !== `${names.at('plural').text}.${group.text}`)
      name.ifFilled?.invalid('must be spec.names.plural+"."+spec.group')
  const isDomain = group.passes(() => group.require()?.satisfies(joined(dnsSubdomainErrors)))
  if (isDomain && !group.text.includes('.'))
    group.invalid('should be a domain with at least one dot')
  spec.at('scope').require()?.oneOf('Cluster', 'Namespaced')
  checkVersions(spec.at('versions'))
  checkNames(names)
  if (old.isSet) checkUpdate(definition, old)
  checkServed(spec.at('versions').items, old.at('spec').at('versions').items, context)
  checkConversion(spec.at('conversion'))
  const stored = definition.at('status').at('storedVersions')
  if (!stored.isFilled) stored.invalid('must have at least one stored version')
  if (!old.isSet && /(^|\.)(k8s|kubernetes)\.io$/.test(group.text))
    checkApproval(metadata.at('annotations').key(APPROVAL))
  if (!old.at('spec').has('preserveUnknownFields'))
    spec
      .at('preserveUnknownFields')
      .ifFilled?.invalid(
        'cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead',
      )
}

function checkServed(
  versions: readonly ObjectField[],
  stored: readonly ObjectField[],
  context: ChainContext,
): void {
  checkEach(versions, 'schema', (schema, owners) => {
    const root = schema.at('openAPIV3Schema')
    if (owners.some((owner) => owner.at('subresources').has('status'))) checkRootForStatus(root)
    // A stored schema may be older than these checks, and the API server lets it stay.
    const isStored = stored.some((version) => version.at('schema').equals(schema))
    if (root.isSet && !isStored) checkDefinedSchema(root, context)
  })
  checkEach(versions, 'subresources', (each) => checkScale(each.at('scale')))
  checkEach(versions, 'additionalPrinterColumns', ({ items }) => items.forEach(checkColumn))
  checkEach(versions, 'selectableFields', checkSelectable)
}

/** The API server reports the webhook's members where v1beta1 had them. */
function checkConversion(conversion: ObjectField): void {
  const [strategy, webhook] = [
    conversion.at('strategy'),
    conversion.at('webhook').movedTo(conversion.path),
  ]
  const [config, versions] = [
    webhook.at('clientConfig', 'webhookClientConfig'),
    webhook.at('conversionReviewVersions'),
  ]
  strategy.require()?.oneOf('None', 'Webhook')
  if (strategy.text !== 'Webhook') {
    for (const field of [config.ifSet, versions.ifFilled])
      field?.forbidden('should not be set when strategy is not set to Webhook')
    return
  }
  if (config.isSet) checkClientConfig(config)
  else config.missing('required when strategy is set to Webhook')
  if (versions.require()) checkReviewVersions(versions)
}

function checkApproval(approval: ObjectField): void {
  const rule = `protected groups must have approval annotation "${APPROVAL}"`
  const link = 'see https://github.com/kubernetes/enhancements/pull/1111'
  if (
    approval.require(`${rule}, ${link}`) &&
    !/^(unapproved|[a-z][-+.a-z\d]*:\/\/[^/ ]+(\/|$))/i.test(approval.text)
  )
    approval.invalid(`${rule} with either a URL or a reason starting with "unapproved", ${link}`)
}

function checkNames(names: ObjectField): void {
  names.requireAll('plural', 'singular', 'kind', 'listKind')
  for (const name of ['plural', 'singular']) names.at(name).ifFilled?.satisfies(labelErrors)
  for (const name of ['kind', 'listKind']) names.at(name).ifFilled?.satisfies(kindErrors)
  for (const name of names.at('shortNames').items) name.satisfies(labelErrors)
  if (names.at('listKind').equals(names.at('kind')))
    names.at('listKind').ifFilled?.invalid('kind and listKind may not be the same')
  for (const name of names.at('categories').items) name.satisfies(labelErrors)
}

function checkUpdate(definition: ObjectField, old: ObjectField): void {
  const [spec, before] = [definition.at('spec'), old.at('spec')]
  spec.at('scope').immutable(before.at('scope'))
  spec.at('names').at('kind').immutable(before.at('names').at('kind'))
  spec.at('group').immutable(before.at('group'))
  spec.at('names').at('plural').immutable(before.at('names').at('plural'))
  const served = spec.at('versions').column('name')
  for (const stored of definition.at('status').at('storedVersions').items) {
    const name = stored.text
    if (served.has(name)) continue
    stored.invalid(
      `missing from spec.versions; ${name} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in ${name} and removes ${name} from status.storedVersions`,
    )
  }
}
