// Compares the heap that parsed bodies take with the estimate that bounds reviews in flight, and
// exits with 1 if an estimate is too low. It needs node's --expose-gc.
import { estimateMemory } from '#functions/middleware/review-cost.ts'
import { parseJson } from '#shared/json.ts'
import { arrayOf, JSON_SHAPES } from '#test/fakes/json-shapes.ts'

const held: unknown[] = []

function heapUsed(): number {
  if (gc === undefined) throw new Error('run this with node --expose-gc')
  gc()
  gc()
  return process.memoryUsage().heapUsed
}

/** The bytes that a body's text and value take for each of its bytes. */
function measure(body: Buffer): number {
  held.length = 0
  const before = heapUsed()
  const text = body.toString()
  held.push(text, parseJson(text))
  return (heapUsed() - before) / body.length
}

for (const [name, item] of Object.entries(JSON_SHAPES)) {
  const chars = name.includes('numeric') ? 50_000 : 800_000
  const bodies = [false, true].map((isExact) => Buffer.from(arrayOf(item, chars, isExact)))
  const measured = bodies.map(measure)
  const estimate = Math.min(...bodies.map((body) => estimateMemory(`${body}`) / body.length))
  const [plain, exact] = measured.map((each) => each.toFixed(1))
  console.log(
    `${name}: ×${plain}, by the exact parser ×${exact}, estimated ×${estimate.toFixed(1)}`,
  )
  if (Math.max(...measured) > estimate) process.exitCode = 1
}
