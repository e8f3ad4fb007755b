import { expect, test } from 'vitest'
import { loadDeployment } from '#cli/common/deployment.ts'
import { toAdmissionError } from '#shared/errors.ts'
import type { Files } from '#test/cli/commands/simulate/scratch.ts'
import { EXCEPTION, IGNORING, project, rule, TESTS } from './folders.ts'

/** The names of the policies and exceptions, or else the errors. */
export async function load(files: Files, keys = ''): Promise<string[]> {
  const { at } = project(files, keys)
  try {
    const { deployment } = await loadDeployment(at('countersign.yaml'), () => undefined)
    const all = deployment.policies.flatMap((each) => [each, ...each.exceptions])
    return [...new Set(all.map(({ name }) => name))]
  } catch (thrown) {
    return toAdmissionError(thrown, 'loading').errors.map(({ path, message }) =>
      `${path} ${message}`.replaceAll(at('/'), ''),
    )
  }
}

export const A = { 'a.yaml': [rule('a')] }
export const LEGACY = { apiVersion: 'kyverno.io/v1', kind: 'ClusterPolicy', spec: { rules: [] } }
export const NAMESPACE = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } }

export const OF_TEST =
  /^policies\/tests\/fixture.yaml has an exception that the test policies\/tests\/\w+-test/
export const RENDER =
  /The folder policies differs .* run `kustomize build policies > rendered-policies.yaml`.* again after each change$/
export const omitted = (file: string, by = '') =>
  new RegExp(`^policies/${file} is left out by policies/${by}kustomization.yaml`)

export const withSpec = (more: object) => ({ ...EXCEPTION, spec: { ...EXCEPTION.spec, ...more } })

export function testNotHidden(rows: [string, Files[string], RegExp][]): void {
  test.each(rows)('a test does not hide %s', async (_, content, error) => {
    expect((await load({ ...A, ...TESTS, 'tests/pod.yaml': content })).join('\n')).toMatch(error)
  })
}

export function testDifferent(rows: [string, Files, RegExp[]][]): void {
  test.each(rows)('a folder with %s is refused, whatever is ignored', async (_, files, errors) => {
    // The advice on rendering is part of the one error.
    const expected = [expect.stringMatching(errors.map(({ source }) => source).join('.*'))]
    expect(await load(files)).toEqual(expected)
    expect(await load(files, IGNORING)).toEqual(expected)
  })
}
