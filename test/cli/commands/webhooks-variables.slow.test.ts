// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these texts hold variables for Flux
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import type { JsonObject } from '#shared/json.ts'
import { listChanges } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import { findGaps } from '#shared/tools/webhook/gaps.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import { POD_RULE, policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { CONFIG, POLICY, saved } from './saved-project.ts'
import {
  ESCAPED,
  generate,
  MATCHING,
  readObjects,
  testEscapes,
  WRITTEN,
} from './webhooks-variables-setup.ts'

testEscapes([
  [
    "a companion policy's copy of a match condition",
    { spec: { ...MATCHING, failurePolicy: 'Ignore' } },
    `${CONFIG}    webhooks: { companion: true }\n`,
    'ValidatingAdmissionPolicy',
  ],
  [
    "the verified list's copy of a validation",
    {
      isValidating: true,
      spec: { validations: [{ expression: `object.${WRITTEN}`, message: '${m}' }] },
    },
    `${CONFIG}    replacements: { validHours: 24 }\n`,
    'ValidatingWebhookConfiguration',
  ],
])

test('stored conditions that Flux has changed are drift', async () => {
  const stored = "metadata.name in ['', '$', '$b']"
  const policy = policyDocument({ spec: { ...MATCHING, failurePolicy: 'Ignore' } })
  const wanted = readObjects((await generate(policy, CONFIG, ' --companion')).out)
  const applied: JsonObject[] = JSON.parse(JSON.stringify(wanted), (key, value) =>
    key === 'expression' ? value.replace(ESCAPED, () => stored) : value,
  )
  expect(applied).not.toEqual(wanted)
  expect(listChanges(applied, wanted)).not.toEqual([])
  const [needed, found] = [wanted, applied].map(([first]) => first.webhooks[0])
  expect(findGaps(needed, [readReach(found)]).unsent).not.toEqual([])
})

const RULES = {
  resourceRules: [POD_RULE, { ...POD_RULE, apiGroups: ['${GROUP}'], resources: ['widgets'] }],
}

test.each([
  ["the policy's matchConstraints", { matchConstraints: RULES }, CONFIG],
  ['the endpoint', {}, CONFIG.replace('.internal', () => '.internal/a$$b')],
])(
  'refuses a variable in %s, unless the placeholder is of another kind',
  async (origin, spec, config) => {
    const policy = policyDocument({ isValidating: true, spec })
    expect(await generate(policy, config)).toMatchObject({
      code: 2,
      out: '',
      err: expect.stringContaining(`has \${ or $$ from ${origin}, which Flux would change`),
    })
    expect((await generate(policy, config, ' {{token}}')).code).toBe(0)
  },
)

test("chart-values has no variable for Flux, and still gives Helm each file's text", async () => {
  const config = `# yaml-language-server: $schema=a.json\n${CONFIG}`
  const policy = `# \${a} $$ \\\${b} "$$$"\n${POLICY}`
  const { run } = await saved({ 'countersign.yaml': config, 'policies/$$.yaml': policy })
  const { out } = await run('chart-values --config @/countersign.yaml')
  expect(out).not.toMatch(/\$[${]/)
  expect(out).toContain('config: |\n  # yaml-language-server: $schema=a.json\n')
  expect(parse(out)).toEqual({ config, policies: { '$$.yaml': policy }, files: {} })
})
