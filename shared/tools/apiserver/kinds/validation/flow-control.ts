import type { ChainContext } from '../../context.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { dnsLabelErrors, dnsSubdomainErrors } from './names.ts'
import { internal } from './printed.ts'
import { messagesIf } from './values.ts'

const MAX_PRECEDENCE = 10_000
const MAX_QUEUES = 10_000_000
/** A hand of queues is dealt from one hash of this size. */
const HASH_BITS = 60
const VERBS = 'create delete deletecollection get list patch proxy update watch'.split(' ')
const SUBJECTS = { ServiceAccount: 'serviceAccount', User: 'user', Group: 'group' }

function assumeUnchanged(object: ObjectField, context: ChainContext): void {
  const name = object.at('metadata').at('name').text
  if (name === 'exempt' || name === 'catch-all')
    context.assumeValid(`the ${object.at('kind').text} ${name} keeps the spec that is built in`)
}

export const checkFlowSchema: KindCheck = (schema, _, context) => {
  assumeUnchanged(schema, context)
  const spec = schema.at('spec')
  const precedence = spec.at('matchingPrecedence')
  if (precedence.number <= 0) precedence.invalid('must be a positive value')
  if (precedence.number > MAX_PRECEDENCE)
    precedence.invalid(`must not be greater than ${MAX_PRECEDENCE}`)
  if (precedence.number === 1 && schema.at('metadata').at('name').text !== 'exempt')
    precedence.invalid("only the schema named 'exempt' may have matchingPrecedence 1")
  const [method, methods] = [spec.at('distinguisherMethod'), ['ByNamespace', 'ByUser']]
  if (method.isSet && !methods.includes(method.at('type').text))
    method.at('type').unsupported(methods, internal(method.value, { Type: '' }))
  const level = spec.at('priorityLevelConfiguration').at('name')
  level.require('must reference a priority level')?.satisfies(dnsSubdomainErrors)
  for (const rule of spec.at('rules').items) {
    rule
      .at('subjects')
      .require('subjects must contain at least one value')
      ?.items.forEach(checkSubject)
    if (!rule.has('resourceRules') && !rule.has('nonResourceRules'))
      rule.missing('at least one of resourceRules and nonResourceRules has to be non-empty')
    rule.at('resourceRules').items.forEach(checkResourceRule)
    rule.at('nonResourceRules').items.forEach(checkUrlRule)
  }
}

function checkSubject(subject: ObjectField): void {
  const kind = subject.at('kind')
  const own = Object.entries(SUBJECTS).find(([each]) => each === kind.text)?.[1]
  kind.oneOf('Group', 'ServiceAccount', 'User')
  if (own === undefined) return
  const named = subject.at(own)
  const name = named.require(`${own} is required when subject kind is '${kind.text}'`)?.at('name')
  if (name?.require() && own === 'serviceAccount' && name.text !== '*')
    name.satisfies(dnsSubdomainErrors)
  if (name && own === 'serviceAccount')
    named
      .at('namespace')
      .require('must specify namespace for service account')
      ?.satisfies(dnsLabelErrors)
  for (const [other, key] of Object.entries(SUBJECTS))
    if (key !== own)
      subject.at(key).ifSet?.forbidden(`${key} is forbidden when subject kind is not '${other}'`)
}

/** The items of a list that has no `*`, which has to stand alone. */
function getNamed(list: ObjectField | undefined, what: string): ObjectField[] {
  if (!list?.texts.includes('*')) return list?.items ?? []
  if (list.size > 1) list.invalid(`if '*' is present, must not specify other ${what}`)
  return []
}

function checkVerbs(verbs: ObjectField): void {
  const named = getNamed(verbs.require('verbs must contain at least one value'), 'verbs')
  if (named.some(({ text }) => !VERBS.includes(text))) verbs.unsupported(VERBS)
}

function checkResourceRule(rule: ObjectField): void {
  checkVerbs(rule.at('verbs'))
  for (const [key, noun] of Object.entries({ apiGroups: 'api group', resources: 'resource' }))
    getNamed(rule.at(key).require(`resource rules must supply at least one ${noun}`), `${noun}s`)
  const namespaces = rule.at('namespaces')
  if (!rule.at('clusterScope').isFilled)
    namespaces.require(
      'resource rules that are not cluster scoped must supply at least one namespace',
    )
  for (const name of getNamed(namespaces, 'namespaces'))
    for (const error of dnsLabelErrors(name.text))
      name.invalid(`each member of this list must be '*' or a DNS-1123 label; ${error}`)
}

function checkUrlRule(rule: ObjectField): void {
  checkVerbs(rule.at('verbs'))
  const urls = rule.at('nonResourceURLs').require('nonResourceURLs must contain at least one value')
  for (const url of getNamed(urls, 'non-resource URLs')) url.satisfies(urlErrors)
}

function urlErrors(path: string): string[] {
  return messagesIf(
    [path === '', 'must not be empty'],
    [!path.startsWith('/'), 'must start with slash'],
    [path.includes(' '), 'must not contain white-space'],
    [path.includes('//'), 'must not contain double slash'],
    [path.replace(/\/\*$/, '').includes('*'), 'wildcard can only do suffix matching'],
  ).slice(0, 1)
}

export const checkPriorityLevel: KindCheck = (level, _, context) => {
  assumeUnchanged(level, context)
  const spec = level.at('spec')
  const [type, limited] = [spec.at('type'), spec.at('limited')]
  if ((level.at('metadata').at('name').text === 'exempt') !== (type.text === 'Exempt'))
    type.invalid("must be 'Exempt' if and only if `name` is 'exempt'")
  type.oneOf('Exempt', 'Limited')
  if (type.text === 'Exempt') {
    limited.ifSet?.forbidden('must be nil if the type is not Limited')
    checkShares(spec.at('exempt'))
  } else if (type.text === 'Limited') {
    spec.at('exempt').ifSet?.forbidden('must be nil if the type is Limited')
    if (!limited.require('must not be empty when type is Limited')) return
    checkShares(limited)
    checkResponse(limited.at('limitResponse'))
  }
}

function checkShares(level: ObjectField): void {
  const [shares, borrowed] = [
    level.at('nominalConcurrencyShares'),
    level.at('borrowingLimitPercent'),
  ]
  if (shares.number < 0) shares.invalid('must be a non-negative integer')
  level.at('lendablePercent').between(0, 100)
  if (borrowed.number < 0) borrowed.invalid('if specified, must be a non-negative integer')
}

function checkResponse(response: ObjectField): void {
  const [type, queuing] = [response.at('type'), response.at('queuing')]
  type.oneOf('Queue', 'Reject')
  // The API server does say `Limited` where it means `Queue`.
  const condition = 'if limited.limitResponse.type is'
  if (type.text === 'Reject') queuing.ifSet?.forbidden(`must be nil ${condition} not Limited`)
  if (type.text !== 'Queue' || !queuing.require(`must not be empty ${condition} Limited`)) return
  const [queues, hand] = [queuing.at('queues'), queuing.at('handSize')]
  for (const count of [queuing.at('queueLengthLimit'), queues, hand])
    if (count.number <= 0) count.invalid('must be positive')
  if (queues.number > MAX_QUEUES) queues.invalid(`must not be greater than ${MAX_QUEUES}`)
  if (hand.number > Math.max(queues.number, 0))
    hand.invalid(`should not be greater than queues (${queues.number})`)
  else if (Math.log2(queues.number) * hand.number > HASH_BITS)
    hand.invalid(
      `required entropy bits of deckSize ${queues.number} and handSize ${hand.number} should not be greater than ${HASH_BITS}`,
    )
}
