import { stripVTControlCharacters } from 'node:util'
import { describe, expect, test } from 'vitest'
import {
  BROKEN,
  BY_USER,
  check,
  mixed,
  NO_LATEST,
  NO_PRIVILEGE,
  PRIVILEGED,
  pod,
  rendered,
  SUPPRESSION,
  sample,
  UNUSED,
} from './samples.ts'

const everything = await mixed()
const numbered = (count: number, text: (index: number) => string) =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`${index}.yaml`, text(index)]))

test('findings at one place share an excerpt, and each names its field or fix and its policy', async () => {
  const policies = [
    NO_PRIVILEGE,
    check('probed', 'object.spec.containers.all(c, has(c.livenessProbe))', 'add a probe'),
    check('rooted', 'object.spec.containers.all(c, has(c.workingDir))', 'name a folder'),
  ]
  const text = await rendered('text', await sample(pod('web', PRIVILEGED), policies))
  expect(text.split('== Notices')[0]).toBe(`== app.yaml

app.yaml:6:7: Pod shop/web
      4 | spec:
      5 |   containers:
      6 |     - name: app
        |       ^^^^^^^^^
   fail add a probe
        field: spec.containers[0].livenessProbe (not set)
        policy: probed, validations[0]
   fail name a folder
        field: spec.containers[0].workingDir (not set)
        policy: rooted, validations[0]

app.yaml:9:9: Pod shop/web
      6 |     - name: app
      8 |       securityContext:
      9 |         privileged: true
        |         ^^^^^^^^^^^^^^^^
   fail containers must not be privileged
        fix: set spec.containers[0].securityContext.privileged to false
        policy: no-privilege (C-0057), validations[0]

`)
  expect(text).toContain('\nA fix is known for 1 finding; --fix applies it where that is safe.\n')
})

test.each([
  ['Passed: no failures (exit code 0).', pod('a'), [NO_PRIVILEGE], {}],
  ['Passed: no failures, 1 warning (exit code 0).', pod('a'), NO_LATEST, {}],
  [
    'Passed: no blocking failures, 1 waived finding (exit code 0).',
    SUPPRESSION + pod('a', PRIVILEGED),
    [NO_PRIVILEGE],
    {},
  ],
  ['Nothing checked: no policy applies to any object (exit code 0).', pod('a'), [UNUSED], {}],
  [
    'Nothing checked: no policy applies to any object, 1 warning (exit code 0).',
    pod('a', '      env: [{name: A}, {name: A}]'),
    [UNUSED],
    {},
  ],
  ['Failed: 1 failure (exit code 1).', pod('a', PRIVILEGED), [NO_PRIVILEGE], {}],
  [
    'Failed: 1 warning under --fail-on-warn (exit code 1).',
    pod('a'),
    NO_LATEST,
    { failsOnWarnings: true },
  ],
  [
    'Failed: 1 notice under --strict, 1 warning (exit code 1).',
    pod('a'),
    [...NO_LATEST, UNUSED],
    { isStrict: true },
  ],
  ['Incomplete: 1 undecided check (exit code 2).', pod('a'), [BY_USER], {}],
  ['Incomplete: 1 input error (exit code 2).', pod('a'), [], {}],
])('the last line is "%s"', async (line, text, policies, more) => {
  const lines = (await rendered('text', await sample(text, policies, more))).split('\n')
  expect(lines.slice(-2)).toEqual([line, ''])
})

test.each([
  ['unknown', (index: number) => pod(`p${index}`)],
  ['error', () => BROKEN],
])('the same %s is told once, with a few places or with all', async (label, textOf) => {
  const scan = await sample({ ...numbered(9, textOf), 'z.yaml': pod('z') }, [BY_USER])
  const [normal, verbose] = [
    await rendered('text', scan),
    await rendered('text', scan, { detail: 'verbose' }),
  ]
  expect(normal.match(new RegExp(`^ *${label} `, 'gm'))).toHaveLength(1)
  expect([normal, verbose].map((text) => text.match(/^ +\d\.yaml:/gm)?.length)).toEqual([5, 9])
  expect(normal).toMatch(/… \d more \(--verbose\)/)
})

test.each([
  [false, 5],
  [true, 8],
])('with strict %s, %i of 8 notices are shown', async (isStrict, count) => {
  const policies = Array.from({ length: 8 }, (_, index) =>
    check(`idle-${index}`, 'true', 'm', 'services'),
  )
  const text = await rendered('text', await sample(pod('a'), policies, { isStrict }))
  expect(text.match(/idle-\d/g)).toHaveLength(count)
})

describe('settings', () => {
  test('quiet has a line for each finding and error, and none for a pass', async () => {
    const lines = (await rendered('text', everything, { detail: 'quiet' })).trimEnd().split('\n')
    expect(
      lines
        .map((line) => line.split(': ')[1])
        .sort()
        .join(' '),
    ).toBe('error fail unknown unknown unknown warn warn warn')
    expect(
      await rendered('text', await sample(pod('a'), [NO_PRIVILEGE]), { detail: 'quiet' }),
    ).toBe('')
  })

  test.each([
    / pass no-privilege/,
    / skip unused: \w+/,
    /waived by comment at lab\/gpu.yaml:1:\d until 2026-06-30: needs the GPU/,
  ])('only verbose has %s', async (pattern) => {
    expect(await rendered('text', everything, { detail: 'verbose' })).toMatch(pattern)
    expect(await rendered('text', everything)).not.toMatch(pattern)
  })

  test('colour changes no word', async () => {
    const coloured = await rendered('text', everything, { hasColor: true })
    expect(coloured).toContain('\u001b[31m')
    expect(stripVTControlCharacters(coloured)).toBe(await rendered('text', everything))
  })

  test('wrapping breaks no link, and starts no workflow command', async () => {
    const link = `https://example.com/${'a'.repeat(40)}`
    const scan = await sample(pod('a'), [check('p', 'false', `see ${link} ::error::x`)])
    expect(await rendered('text', scan, { columns: 40 })).toContain(
      `fail see\n        ${link}\n        \\u003a:error::x\n`,
    )
  })
})
