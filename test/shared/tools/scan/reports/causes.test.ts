import { describe, expect, test } from 'vitest'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { causesOf, pods, rated } from './causes-fixtures.ts'
import { check, NO_LATEST, pod, rendered, sample } from './samples.ts'

describe('causes', () => {
  test("the API server's errors come first, one cause for each field", async () => {
    const broken = (index: number) => pod(`p${index}`, '  restartPolicy: Maybe')
    const texts = `${pods(2, broken)}---\n${pod('a', '  dnsPolicy: Any')}---\n${pod('b')}`
    const causes = await causesOf(await sample(texts, [rated('worst', 'critical', 'false')]))
    expect(causes?.match(/(?<=^ +fail ).*/gm)).toEqual([
      'API server: 2 findings',
      'API server: 1 finding',
      '[critical] worst: 1 finding',
    ])
  })

  test('each image of a finding is at its own place', async () => {
    const text = pod('a', '    - name: b\n      image: redis:latest')
    const scan = await sample(text, [...NO_LATEST, rated('other', 'low', 'false')])
    expect((await causesOf(scan))?.match(/\w+:latest at \S+/g)).toEqual([
      'nginx:latest at app.yaml:7:7:',
      'redis:latest at app.yaml:9:7:',
    ])
    for (const format of ['html', 'markdown', 'github', 'junit'] as const)
      expect(await rendered(format, scan), format).toContain('app.yaml:9:7')
  })

  test.each([
    [
      'a key of a Secret',
      'apiVersion: v1\nkind: Secret\nmetadata: {name: a}\ndata: {image: hunter22}',
      check('p', "object.data.image == 'a'", 'no', 'secrets'),
    ],
    [
      'a URL with a password',
      pod('a').replace('nginx:latest', 'https://me:hunter22@example.com'),
      check('p', "object.spec.containers.all(c, c.image == 'a')", 'no'),
    ],
  ])('%s is no image', async (_, text, failing) => {
    const scan = await sample(text, [failing])
    expect(scan.report.objects[0]?.findings[0]?.fields[0]?.path.at(-1)).toBe('image')
    for (const format of REPORT_FORMATS)
      expect(await rendered(format, scan), format).not.toContain('hunter22')
  })
})
