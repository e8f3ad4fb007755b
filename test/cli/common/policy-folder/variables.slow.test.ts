import { expect, test } from 'vitest'
import type { Files } from '#test/cli/commands/simulate/scratch.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { EXCEPTION, kustomization, project, rule, withVariable } from './folders.ts'
import { annotated, GLOB, lint, matching, testErrors, variable } from './variables-setup.ts'

const saying = (message: string) => ({
  ...rule('a'),
  spec: { ...rule('a').spec, validations: [{ expression: 'true', message }] },
})
const MESSAGE = 'spec.validations[0].message'

// biome-ignore format: one row per line
testErrors([
  ["envsubst's variable in a glob", [matching('$REGISTRY/shop/*')], GLOB, "envsubst '$REGISTRY' < policies/a.yaml > "],
  ["Helm's placeholder in a glob", [matching('{{ .Values.registry }}/shop/*')], GLOB, 'helm template'],
  ['the same without spaces', [matching('{{.Values.registry}}/shop/*')], GLOB, "Helm's placeholder {{.Values.registry}}"],
  ["Helm's value in an expression", [policyDocument({ matchImageReferences: [{ expression: "ref.startsWith('{{ .Values.registry }}/')" }] })], 'spec.matchImageReferences[0].expression', "Helm's placeholder {{ .Values.registry }}"],
  ['a variable with a default', [saying(variable('TEAM:=shop'))], MESSAGE, variable('TEAM:=shop')],
  ['an escaped variable, which Flux rewrites too', [saying(`$${variable('HOME')}`)], MESSAGE, 'write it with one $'],
  ['a variable in a condition', [withVariable()], 'spec.matchConditions[0].expression', 'substitute: disabled'],
  ["a variable in an exception's image", [policyDocument(), { ...EXCEPTION, spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'must-sign' }], images: ['$REGISTRY/old:1'] } }], 'spec.images[0]', '$REGISTRY'],
])

// biome-ignore format: one row per line
test.each<[string, object]>([
  ['the annotation that opts out', withVariable({ isLiteral: true })],
  ['the label that opts out', { ...withVariable(), metadata: { name: 'a', labels: { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' } } }],
  ['a variable in a description', annotated({ 'policies.kyverno.io/description': variable('CLUSTER') })],
  ['$NAME and {{ }} outside a glob', saying('$HOME costs {{ .price }}')],
  ["Helm's value in a policy that opts out", { ...saying('no {{ .Values.x }}'), metadata: withVariable({ isLiteral: true }).metadata }],
  ['nested alternatives in a glob', matching('registry.test/{{a,b},{c,d}}/*')],
])('%s is no finding', async (_, document) => {
  expect(await lint({ 'a.yaml': [document] })).toEqual([])
})

test('a variable that spoils a key is the only error', async () => {
  const attestors = [keyAttestor('release', { data: variable('COSIGN_KEY') })]
  expect(await lint({ 'a.yaml': [policyDocument({ attestors })] })).toMatchObject([
    { severity: 'error', message: expect.stringContaining('COSIGN_KEY') },
  ])
})

test('the error points at the variable itself', async () => {
  const text = JSON.stringify(withVariable())
  const column = text.indexOf('$') + 1
  expect(await lint({ 'a.json': text })).toMatchObject([{ line: 1, column }])
})

const A = { 'a.yaml': [withVariable()] }
const LITERAL = { ...withVariable({ isLiteral: true }) }
LITERAL.metadata = { ...LITERAL.metadata, name: 'b' }
const BY_FILE =
  "`{ flux envsubst --strict < policies/a.yaml && printf '\\n---\\n' && cat policies/b.yaml; } > rendered-policies.yaml`"
const BOTH = { 'kustomization.yaml': kustomization(['a.yaml', 'b.yaml']) }

// biome-ignore format: one row per line
test.each<[string, Files, string]>([
  ['builds the kustomization', { ...A, ...BOTH, 'b.yaml': [rule('b')] }, '`kustomize build policies | flux envsubst --strict > rendered-policies.yaml`'],
  ['has every file of a plain folder', { ...A, 'b.yaml': [rule('b')] }, BY_FILE],
  ['leaves a policy that opts out as it is', { ...A, ...BOTH, 'b.yaml': [LITERAL] }, BY_FILE],
])('the advised command %s', async (_, files, command) => {
  expect(await lint(files)).toMatchObject([{ message: expect.stringContaining(command) }])
})

test('the advised command does not overwrite its input', async () => {
  const { run } = project({ '../rendered-policies.yaml': [withVariable()], 'b.yaml': [rule('b')] })
  const { said } = await run('lint @rendered-policies.yaml --config @countersign.yaml')
  expect(said).toContain('< rendered-policies.yaml > rendered-policies-2.yaml')
})

const OPT_OUT = { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' }

test.each([
  ['without the opt-out', 'REGISTRY', {}],
  ['with the opt-out', 'REGISTRY', OPT_OUT],
  ['with the opt-out and a default', 'REGISTRY:=registry.test', OPT_OUT],
])(
  'a variable in a glob is refused %s, and no opt-out is advised',
  async (_, name, annotations) => {
    const document = {
      ...matching(`${variable(name)}/shop/*`),
      metadata: { name: 'a', annotations },
    }
    const found = (await lint({ 'a.yaml': [document] })).filter(({ path }) => path === GLOB)
    expect(found).toMatchObject([
      { severity: 'error', message: expect.stringContaining(variable(name)) },
    ])
    expect(found[0]?.message).not.toContain('substitute: disabled')
  },
)

test.each([
  ['two variables', '$REGISTRY/$TEAM/*'],
  ['both forms', `${variable('REGISTRY')}/$TEAM/*`],
])('the advised envsubst fails unless each name of a glob with %s is set', async (_, glob) => {
  const found = await lint({ 'a.yaml': [matching(glob)] })
  expect(found.find(({ path }) => path === GLOB)?.message).toContain(
    `\`export REGISTRY="${variable('REGISTRY:?')}" TEAM="${variable('TEAM:?')}" && envsubst '$REGISTRY $TEAM' < `,
  )
})

test("an unquoted placeholder is named as Helm's", async () => {
  const text = JSON.stringify(matching('GLOB')).replace('"GLOB"', '{{ .Values.glob }}')
  expect(await lint({ 'a.yaml': text })).toMatchObject([
    { severity: 'error', message: expect.stringContaining('placeholder of Helm') },
  ])
})
