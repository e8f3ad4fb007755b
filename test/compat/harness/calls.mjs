// Checks the answers of built functions against the recorded ones.
import { check, shorten } from './checks.mjs'
import { callFunctions } from './workspace.mjs'

/** `rows` has, by name, a call and what is kept of its answer. `compare` gets the name and what is kept. */
export async function checkCalls(build, rows, compare, env) {
  const calls = Object.values(rows).map(([call]) => call)
  const ran = await callFunctions(build, calls, env).catch((thrown) => thrown)
  if (ran instanceof Error) return check('functions: they start', () => [shorten(ran.message)])
  for (const [index, [name, [, keep]]] of Object.entries(rows).entries()) {
    const answer = ran.answers[index]
    await check(`functions: ${name}`, () =>
      answer.error ? [shorten(answer.error)] : compare(name, keep(answer)),
    )
  }
}
