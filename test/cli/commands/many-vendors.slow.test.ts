import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { closedPort } from '#test/cluster/parts/ports.ts'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import type { Files } from './deploy/fleet/files.ts'
import { openFleet } from './deploy/fleet/fleet.ts'
import { useRegistries } from './deploy/fleet/registries.ts'
import { WEB } from './deploy/fleet/rows.ts'

useRegistries()

/** Half of them sign without a key, and a note is printed once only if more than ten policies get it. */
const VENDORS = 22

/** A summary that names or locates no more vendors than this does not grow with them. */
const MAX_NAMED = 10

const endpoint = `https://127.0.0.1:${await closedPort()}`

function toFiles(vendors: number, action: 'Deny' | 'Audit'): Files {
  const policies = renderVendorPolicies(vendors, action).map(({ text }) => parse(text))
  return {
    config: { endpoint },
    spec: '  matchImageReferences: [{ glob: "*/both:*" }]',
    more: [policyDocument({ attestors: [] }, 'default-deny'), ...policies],
  }
}

const countNamed = (text: string) => new Set(text.match(/(?<=signed-vendor-)\d+/g)).size

function expectSummary(said: string, count: RegExp): void {
  expect(said).toMatch(count)
  expect(countNamed(said), said).toBeLessThanOrEqual(MAX_NAMED)
  expect(said.split('\n').length, said).toBeLessThan(VENDORS)
}

test('with vendors on trial, each summary counts them and names a few, and JSON names all', async () => {
  const fleet = await openFleet(toFiles(VENDORS, 'Audit'), { east: [WEB] })
  for (const [command, count] of [
    ['lint', /default-deny denies the images of .*\n +The same goes for 21 more places/],
    ['status', /The same goes for 21 more policies.*do not deny: .* and 17 more/s],
    ['audit', /22 policies cover nothing.*and 22 more policies, 22 of them without/s],
  ] as const) {
    const { out, err } = await fleet.run(command)
    expectSummary(out + err, count)
    expect(countNamed((await fleet.run(`${command} -o json`)).out), command).toBe(VENDORS)
  }
  expect(countNamed((await fleet.run('audit --verbose')).out)).toBe(VENDORS)
  for (const format of ['text', 'yaml']) {
    const { out, err } = await fleet.run(`webhooks --cluster east --token-placeholder -o ${format}`)
    const notes = format === 'text' ? out.slice(out.indexOf('\nnotes')) : err
    expectSummary(notes, /and 21 more {2}match condition.*and 17 more fail open/s)
    expect(countNamed(out), format).toBeLessThanOrEqual(MAX_NAMED)
  }
})

test('the check of a deployment that adds many vendors counts them, and lists each new signer', async () => {
  const fleet = await openFleet(toFiles(0, 'Deny'), { east: [WEB] })
  await fleet.edit(toFiles(VENDORS, 'Deny'))
  const { code, said } = await fleet.deploy()
  const letsIn = /^ {2}lets in {2}new signer .*\n/gm
  expect(said.match(letsIn)).toHaveLength(VENDORS)
  const rest = said.replace(letsIn, '')
  expectSummary(rest, /22 policies were not checked with a real image.*changes 17 more policies/s)
  expect(code).toBe(0)
})
