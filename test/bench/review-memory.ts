// Compares the heap that parsed bodies take with the estimate that bounds reviews in flight, and
// exits with 1 if an estimate is too low. It needs node's --expose-gc.

import { toListItem } from '#shared/cluster/list.ts'
import { measureMemory } from '#shared/json/measure.ts'
import { estimateMemory, type JsonObject, parseJson } from '#shared/json.ts'
import { arrayOf, JSON_SHAPES } from '#test/fakes/json-shapes.ts'
import { ordinaryIngress, ordinaryPod } from '#test/fakes/listed-objects.ts'

/** The heap also moves by what V8 compiles meanwhile, and the estimate for long strings has no room to spare. */
const HEAP_NOISE_BYTES = 16 * 1024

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
  if (Math.max(...measured) > estimate + HEAP_NOISE_BYTES / chars) process.exitCode = 1
}

/** The bytes that 10,000 listed objects take, and what they are counted at. */
function measureList(make: (name: string) => JsonObject): number[] {
  const objects = Array.from({ length: 10_000 }, (_, at) => make(`app-${at}`))
  const body = Buffer.from(JSON.stringify(objects))
  held.length = 0
  const before = heapUsed()
  const read = () => (parseJson(`${body}`) as JsonObject[]).map((item) => toListItem(item))
  const items = read()
  // Otherwise the text stays alive as the last input of a regular expression.
  parseJson('1.0')
  const measured = heapUsed() - before
  held.push(objects)
  return [body.length, measured, measureMemory(items)]
}

for (const [name, make] of Object.entries({ Ingresses: ordinaryIngress, Pods: ordinaryPod })) {
  const [sent = 0, measured = 0, counted = 0] = measureList(make).map((each) =>
    Math.round(each / 2 ** 20),
  )
  console.log(`10,000 ${name}: ${sent} MiB sent, ${measured} MiB held, counted at ${counted} MiB`)
  if (measured > counted) process.exitCode = 1
}
