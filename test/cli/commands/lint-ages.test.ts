import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { writeAuditProject } from '#test/fakes/running.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

const folder = await mkdtemp(path.join(tmpdir(), 'ages-'))
afterAll(() => rm(folder, { recursive: true }))

const DATE = 'timestamp(getImageData(i).config.created)'
const AGE = `time.now() - ${DATE}`

test.each<[string, string, boolean, string?]>([
  ['warns of an age below validHours', `${AGE} < duration('12h')`, true],
  ['warns of an age of just validHours', `${DATE} + duration('24h') >= time.now()`, true],
  ['warns of a limit in a variable', `${DATE} > variables.oldest`, true],
  ['warns of a negated comparison', `!(${AGE} > duration('12h'))`, true],
  ['warns of a filter for old images', `size([i].filter(i, ${AGE} > duration('12h'))) == 0`, true],
  ['accepts a week', `${AGE} < duration('168h')`, false],
  ['accepts a least age', `${AGE} > duration('1h')`, false],
  ['accepts a limit on dates in the future', `${DATE} < time.now() + duration('5m')`, false],
])('lint %s', async (_, check, warns) => {
  const policy = policyDocument({
    variables: [{ name: 'oldest', expression: "time.now() - duration('90m')" }],
    validations: [{ expression: `images.containers.all(i, ${check})` }],
  })
  const clusters = [{ name: 'prod', replacements: { validHours: 24 } }]
  const config = await writeAuditProject(
    folder,
    'registry.test',
    [JSON.stringify(policy)],
    clusters,
  )
  const { code, out } = await countersign(['lint', '--config', config])
  expect([code, /warning: .*No scan is young enough.*\n {2}→ Allow an age/.test(out)], out).toEqual(
    [0, warns],
  )
})
