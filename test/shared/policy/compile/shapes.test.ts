import { setFlagsFromString } from 'node:v8'
import { runInThisContext } from 'node:vm'
import { expect, onTestFinished, test } from 'vitest'
import { load, validatingDocument } from '../documents.ts'

test("like policies share V8's hidden class, which keeps loops over all of them fast", async () => {
  setFlagsFromString('--allow-natives-syntax')
  onTestFinished(() => setFlagsFromString('--no-allow-natives-syntax'))
  const haveSameClass = runInThisContext('(a, b) => %HaveSameMap(a, b)')
  const { policies } = await load(
    Array.from({ length: 20 }, (_, i) => validatingDocument({}, `rule-${i}`)),
  )
  const variants = policies.filter(({ autogen }) => autogen !== undefined)
  expect(variants.filter((each) => haveSameClass(each, variants[0])).length).toBe(40)
})
