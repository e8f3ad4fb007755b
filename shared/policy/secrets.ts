import type { Node } from '../cel/ast.ts'
import { type Chain, findAllChains } from '../cel/chains.ts'
import { type CelFault, type HostError, listHostErrors, toHostFault } from '../cel/fault.ts'
import type { Activation } from '../cel/run/frame.ts'
import type { CheckedExpression, Host, HostCall } from '../cel/types.ts'
import { AdmissionError, isOutage } from '../errors.ts'
import { truncate } from '../truncate.ts'
import { Dependencies } from './dependencies.ts'
import { type CompiledPolicy, type PlannedExpression, SECRET_RESOURCES } from './types.ts'

// Every text that a policy computes comes from one of its expressions: an error, a message or an
// audit annotation. What could quote a Secret is withheld here, before any response, log line,
// annotation, event or report is made of it. Searching a text for the values instead would miss
// what an expression has decoded or split.

const WITHHELD_MESSAGE = 'the message is left out, because it could quote the Secret'

/** How much of an expression its withheld error shows, characters: enough to find it in the policy. */
const MAX_SOURCE_CHARS = 80

/**
 * Wraps an expression. `instead` is for one that computes a text: the validation whose `message`
 * takes its place, or null for an audit annotation, which is left out.
 */
export type WithholdSecrets = (
  program: PlannedExpression,
  instead?: { message?: string } | null,
) => PlannedExpression

/** Returns the function that keeps the values of Secrets out of what a policy's expressions give. */
export function createSecretFilter(policy: CompiledPolicy): WithholdSecrets {
  const sourcesOf = traceSources(policy)
  return (program, instead) => {
    const { checked } = program
    const sources = sourcesOf(checked)
    if (sources.ofError.size === 0) return program
    const value = instead && (instead.message ?? WITHHELD_MESSAGE)
    return {
      checked,
      evaluate(activation, options = {}) {
        const calls = options.host && watch(options.host, activation)
        const result = program.evaluate(
          activation,
          calls ? { ...options, host: calls.host } : options,
        )
        const isReviewed = isAboutSecret(activation)
        const mayQuote = (names: ReadonlySet<string>) =>
          [...names].some((name) => (name === 'resource' ? calls?.hasSecret : isReviewed))
        if (result.kind === 'value')
          return value !== undefined && mayQuote(sources.ofValue) ? { ...result, value } : result
        if (result.code === 'cost' || !mayQuote(sources.ofError)) return result
        const answer = listHostErrors(result.fault).find((each) => calls?.safeErrors.has(each))
        const message = answer?.message ?? describeWithheld(checked)
        return {
          ...result,
          message,
          fault: answer ? { kind: 'host', answer } : keepOutage(result.fault, message),
          operands: undefined,
          variable: undefined,
        }
      },
    }
  }
}

/**
 * If a hidden error was an outage, returns a fault with only its code and `message`, so that the
 * denial can still tell the client to try again.
 */
function keepOutage(fault: CelFault | undefined, message: string): CelFault | undefined {
  const causes = listHostErrors(fault).flatMap((each) => each.causes ?? [])
  const [first] = causes
  return first && causes.every(isOutage)
    ? toHostFault(new AdmissionError(first.code, message))
    : undefined
}

function describeWithheld({ source }: CheckedExpression): string {
  const shown = truncate(source.replace(/\s+/g, ' ').trim(), MAX_SOURCE_CHARS)
  return `expression '${shown}' ended in an error, which is left out because it could quote a Secret`
}

/** Finds the CEL variables through which a Secret's values may reach an expression's result. */
function traceSources({ variables, attestors }: CompiledPolicy) {
  const names = ['object', 'oldObject', 'request', 'resource', 'attestors']
  const dependencies = new Dependencies(names, readsValues)
  for (const { name, expression } of variables) dependencies.variable(name, expression.ast)
  const ofAttestors = attestors
    .flatMap((each) => (each.kind === 'unresolved' ? each.expressions : []))
    .flatMap(({ expression }) => [...dependencies.of(expression.ast)])
  return ({ ast }: CheckedExpression) => {
    const ofValue = dependencies.of(ast)
    // An attestor gives nothing but a count, unless one of its own expressions fails.
    const usesAttestors = ofValue.delete('attestors')
    return { ofValue, ofError: new Set([...ofValue, ...(usesAttestors ? ofAttestors : [])]) }
  }
}

function readsValues(ast: Node, name: string): boolean {
  return findAllChains(ast, name).some((chain) => !isPublic(name, chain))
}

/** True for a presence test, and for the fields that anybody may see who can see an Event about a Secret. */
function isPublic(name: string, { steps, test }: Chain): boolean {
  if (name === 'resource' || name === 'attestors') return false
  const keys = steps.map(({ key }) => key)
  if (test && !keys.includes(undefined)) return true
  const root = name === 'request' ? keys.shift() : name
  if (root !== 'object' && root !== 'oldObject') return root !== undefined
  const [field, member, key] = keys
  if (field !== 'metadata') return ['apiVersion', 'kind', 'type', 'immutable'].includes(field ?? '')
  // kubectl keeps a copy of the whole Secret in an annotation.
  if (member === 'annotations') return key !== undefined && key !== LAST_APPLIED
  return member !== undefined
}

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'

function isAboutSecret({ request }: Activation): boolean {
  const { group, resource } = Object(Object(request).resource)
  return SECRET_RESOURCES.get(resource) === group
}

/** What the host has answered in one evaluation of a policy. */
interface HostCalls {
  host: Host
  hasSecret: boolean
  /** Errors about nothing that came from a Secret, such as a registry's outage. */
  safeErrors: Set<HostError>
}

/** The expressions of one evaluation share their host, as they share the values of variables. */
const watched = new WeakMap<Host, HostCalls>()

function watch(host: Host, activation: Activation): HostCalls {
  const calls: HostCalls = watched.get(host) ?? {
    hasSecret: false,
    safeErrors: new Set(),
    host: (call) => {
      const answer = host(call)
      if (answer.kind === 'value') calls.hasSecret ||= fetchesSecret(call) && answer.value !== null
      const isExposed = calls.hasSecret || isAboutSecret(activation)
      if (answer.kind === 'error' && (!isExposed || isAboutListedImage(call, activation)))
        calls.safeErrors.add(answer)
      return answer
    },
  }
  watched.set(host, calls)
  return calls
}

function fetchesSecret({ name, args: [apiVersion, resource] }: HostCall): boolean {
  return name.startsWith('resource.') && apiVersion === 'v1' && resource === 'secrets'
}

function isAboutListedImage({ args: [image] }: HostCall, { images }: Activation): boolean {
  return Object.values(Object(images)).flat().includes(image)
}
