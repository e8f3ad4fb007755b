import { measureFirstAnswers } from '#cli/commands/build/first-answer.ts'

/** Milliseconds to the first answer. The build's budgets are looser, so that noise fails no build. */
const TARGETS = { 'lambda/validate': 50, 'lambda/mutate': 90 } as const

/** Prints the cold starts of the Lambda bundles, and returns whether they meet their targets. */
export async function printColdStarts(): Promise<boolean> {
  const names = ['lambda/validate', 'lambda/mutate'] as const
  const measured = await measureFirstAnswers(names)
  console.log('\nCold start, from the import to the first answer, scaled by the yardstick')
  const met = names.map((name) => {
    const ms = measured[name]!
    const isMet = ms <= TARGETS[name]
    console.log(`  ${name} ≤ ${TARGETS[name]} ms: ${ms.toFixed(1)} ms, ${isMet ? 'met' : 'MISSED'}`)
    return isMet
  })
  return met.every(Boolean)
}
