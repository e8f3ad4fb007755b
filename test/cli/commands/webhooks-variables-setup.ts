// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these texts hold variables for Flux
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { withMetadata } from '#shared/json/fields.ts'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { CONFIG, saved } from './saved-project.ts'

const WEBHOOKS = 'webhooks --config @/countersign.yaml --cluster prod --token-placeholder'
export const WRITTEN = "metadata.name in ['${a}', '$$', '$b']"
export const ESCAPED = String.raw`metadata.name in ['\x24{a}', '\x24$', '\x24b']`
export const MATCHING = { matchConditions: [{ name: 'c', expression: `object.${WRITTEN}` }] }

const OPT_OUT = { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' }

/** The policy loads only because Flux is told to leave it as it is. */
export async function generate(document: object, config = CONFIG, flags = '') {
  const policy = withMetadata(JSON.parse(JSON.stringify(document)), { annotations: OPT_OUT })
  const files = { 'countersign.yaml': config, 'policies/a.json': JSON.stringify(policy) }
  return (await saved(files)).run(`${WEBHOOKS}${flags}`)
}

export const readObjects = (text: string) => parseAllDocuments(text).map((each) => each.toJS())

type Policy = Parameters<typeof policyDocument>[0]

export function testEscapes(rows: [string, Policy, string, string][]): void {
  test.each(rows)(
    'leaves only the token to substitute, also in %s',
    async (_, policy, config, kind) => {
      const { code, out, err } = await generate(policyDocument(policy), config)
      expect(code, err).toBe(0)
      expect(out.replaceAll('${COUNTERSIGN_TOKEN}', '')).not.toMatch(/\$[${\w]/)
      const objects = readObjects(out).filter((each) => each.kind === kind)
      expect(JSON.stringify(objects)).toContain(JSON.stringify(ESCAPED).slice(1, -1))
    },
  )
}
