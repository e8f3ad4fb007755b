import { expect, test } from 'vitest'
import { mapTemplateLines } from '#cli/render/helm/lines.ts'

// Each row gives, for each line of the output, its line in the template or 0.
test.each<[string, string, string, number[]]>([
  ['literal lines keep their place', 'a: 1\nb: 2', 'a: 1\nb: 2', [1, 2]],
  ['a key is enough', 'a: {{ .a }}\nb: {{ .b }}\n', 'a: 1\nb: 2', [1, 2]],
  [
    'printed lines have none',
    'a:\n  {{- toYaml . }}\nb: 2\n',
    'a:\n  c: 1\n  d: 1\nb: 2',
    [1, 0, 0, 3],
  ],
  [
    'one condition around everything held',
    '{{- if . -}}\n{{ $a := 1 }}\na: 1\n{{ end }}',
    'a: 1',
    [3],
  ],
  [
    'a comment may stand before it',
    '# why\n---\n{{- if . }}\na: 1\n{{ end }}',
    '# why\na: 1',
    [1, 4],
  ],
  [
    'a line of one branch may be printed by another',
    'a:\n{{ if . }}\n b: 1\n{{ else }}\n{{ . }}\n{{ end }}',
    'a:\n b: 1',
    [1, 0],
  ],
  [
    'two branches around everything are not told apart',
    '{{ if . }}\na: 1\n{{ else }}\n{{ . }}\n{{ end }}',
    'a: 1',
    [0],
  ],
  [
    'a line that the values print too has none',
    'a: 1\n{{ . }}\nb: 2\n',
    'a: 1\na: 1\nb: 2',
    [0, 0, 3],
  ],
  ['a named template may not have run', '{{ define "x" }}\na: 1\n{{ end }}\n{{ . }}', 'a: 1', [0]],
  ['a trimmed line starts no line', 'b: {{ . -}}\na: 1\n{{ . }}', 'b: a: 1\na: 1', [1, 0]],
  ['a loop may be left early', '{{ range . }}{{ . }}{{ break }}\na: 1\n{{ end }}', 'a: 1', [0]],
  [
    'comments and strings hide actions',
    '{{/* }}\na: 1\n*/}}{{ "}}{{ if" }}\nb: 2\n',
    'a: 1\nb: 2',
    [0, 4],
  ],
  ['an open action gives nothing', 'a: 1\n{{ .', 'a: 1', [0]],
])('%s', (_, template, output, expected) => {
  const lines = output.split('\n')
  const mapped = mapTemplateLines(template, lines)
  expect(lines.map((_line, index) => mapped.get(index + 1) ?? 0)).toEqual(expected)
})
