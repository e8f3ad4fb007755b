import { describe, expect, test } from 'vitest'
import { chartIn } from './charts.ts'
import { repositoryWith, unknownBecause } from './charts-setup.ts'
import { bad } from './samples.ts'

describe('without --render', () => {
  const PARTS = {
    ...chartIn('web/charts/db'),
    ...chartIn('common', 'type: library'),
    'web/templates/plain.yaml': bad('plain'),
    'web/templates/_helpers.tpl': '{{ define "a" }}{{ end }}',
    'web/values-prod.yaml': bad('values'),
    'web/ci/big-values.yaml': bad('ci'),
    'web/files/a.yaml': bad('{{ .Release.Name }}'),
  }

  test.each([
    '.',
    'web',
    'web/Chart.yaml',
    'web/values-prod.yaml',
    'web/templates/plain.yaml web/values.yaml',
    'web/templates/_helpers.tpl',
    'web/charts/db/templates/map.yaml',
    'web/charts/db',
  ])('"%s" leads to one unknown chart', async (line) => {
    const result = await repositoryWith(PARTS).unknown(line)
    expect(result).toEqual(unknownBecause('web/Chart.yaml unknown: '))
    expect(result.said[0]).toContain('--render')
  })

  test('--fix leaves templates and values alone', async () => {
    const { scan, read } = repositoryWith(PARTS)
    expect(await scan('. --fix')).toMatchObject({ code: 2 })
    for (const [name, text] of Object.entries(PARTS)) expect(read(name)).toBe(text)
  })

  test('a manifest beside Chart.yaml is scanned', async () => {
    const { said } = await repositoryWith({ 'web/beside.yaml': bad('beside') }).unknown('.')
    expect(said).toContain('web/beside.yaml fail: must be immutable')
  })

  test.each(['web', 'web/templates', 'Chart.yaml'])('--exclude %s leaves it out', async (name) => {
    expect(await repositoryWith({}).unknown(`. --exclude ${name}`)).toMatchObject({ code: 0 })
  })
})
