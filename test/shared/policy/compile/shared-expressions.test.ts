import { expect, test } from 'vitest'
import { listVerifiedContainers } from '#shared/policy/analysis/image-volumes.ts'
import { isBlocked } from '#shared/policy/analysis/signature-counts.ts'
import { getSource } from '#shared/policy/digest-reads.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { keyAttestor, load, policyDocument } from '../documents.ts'

const COUNT = 'verifyImageSignatures(image, [attestors.a])'
const SIGNED = `images.containers.all(image, ${COUNT} > 0)`

/** Every policy has the same validation, and a variable of its own. */
function loadWithVariable(expression: string) {
  const spec = {
    attestors: [keyAttestor('a'), keyAttestor('b')],
    variables: [{ name: 'ok', expression }],
    validations: [{ expression: 'variables.ok' }],
  }
  return load([policyDocument(spec)])
}

async function compile(expression: string): Promise<CompiledPolicy> {
  const { policies, errors } = await loadWithVariable(expression)
  if (policies[0] === undefined) throw new Error(errors[0]?.message)
  return policies[0]
}

test('an expression that two policies have is compiled once', async () => {
  const [one, other] = [await compile(SIGNED), await compile('true')]
  expect(other.validations[0]?.expression).toBe(one.validations[0]?.expression)
})

test('an expression is checked again where a variable has another type', async () => {
  await compile(SIGNED)
  const { errors } = await loadWithVariable('1')
  expect(errors).toMatchObject([{ path: 'spec.validations[0].expression', code: 'CEL_CHECK' }])
})

test.each([
  ['a syntax error', '1 +', 'CEL_PARSE'],
  ['an undeclared attestor', SIGNED.replace('attestors.a', 'attestors.c'), 'CEL_CHECK'],
  ['an invalid pattern', '"a".matches("(")', expect.stringMatching(/^CEL_/)],
])('%s is reported for each policy that has it', async (_, expression, code) => {
  const { errors } = await loadWithVariable(expression)
  expect(errors.at(-1)).toMatchObject({ path: 'spec.variables[0].expression', code })
  expect((await loadWithVariable(expression)).errors).toEqual(errors)
})

test('what is known about a validation does not carry over to a policy with other variables', async () => {
  const blocking = `images.initContainers.all(image, ${COUNT} == 0)`
  const policies = [await compile(SIGNED), await compile(blocking)]
  const facts = policies.map((policy) => [
    policy.moreNeverHurts,
    ['a', 'b'].filter((name) => isBlocked(policy, { name })),
    listVerifiedContainers(policy),
    getSource(policy, 0),
  ])
  expect(facts).toEqual([
    [true, [], ['containers'], `variables.ok\n${SIGNED}`],
    [false, ['a'], ['initContainers'], `variables.ok\n${blocking}`],
  ])
})
