// Runs built functions on a list of calls: functions.mjs FOLDER CALLS.json ANSWERS.json. Their log goes to standard output.
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'

const [folder, calls, answers] = process.argv.slice(2)
const load = (file) => import(pathToFileURL(path.join(folder, file)).href)

const all = []
for (const {
  to,
  method = 'POST',
  path: rawPath,
  query = '',
  body,
  headers = {},
  bindings,
  event: direct,
} of JSON.parse(readFileSync(calls, 'utf8'))) {
  const text = body === undefined ? undefined : JSON.stringify(body)
  const sent = { 'content-type': 'application/json', ...headers }
  console.log(`@${all.length}`)
  try {
    if (to === 'worker') {
      const { default: worker } = await load('worker/index.mjs')
      const url = `https://admission.example.com${rawPath}${query && `?${query}`}`
      const request = new Request(url, {
        method,
        headers: { ...sent, 'cf-connecting-ip': '203.0.113.1' },
        body: text,
      })
      const env = bindings ? { ...process.env, ...bindings } : process.env
      const work = []
      const answer = await worker.fetch(request, env, { waitUntil: (each) => work.push(each) })
      // Otherwise its log lines could count for the next call.
      await Promise.all(work)
      all.push({
        status: answer.status,
        headers: Object.fromEntries(answer.headers),
        body: await answer.text(),
      })
    } else {
      const { handler } = await load(`lambda/${to}/index.mjs`)
      const requestContext = { stage: '$default', http: { method, sourceIp: '203.0.113.1' } }
      const event = {
        version: '2.0',
        rawPath,
        rawQueryString: query,
        headers: sent,
        requestContext,
        body: text,
      }
      // The templates' default timeouts of the controller and of mutate.
      const leftMs = to === 'controller' ? 600_000 : 15_000
      const context = { getRemainingTimeInMillis: () => leftMs }
      const answer = await handler(direct ?? event, context)
      all.push({ status: answer.statusCode, body: answer.body, result: answer })
    }
  } catch (thrown) {
    all.push({ error: String(thrown?.stack ?? thrown) })
  }
}
writeFileSync(answers, JSON.stringify(all))
// The write flushes the log, whose end an exit would drop.
process.stdout.write('', () => process.exit())
