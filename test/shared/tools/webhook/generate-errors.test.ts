import { describe, expect, test } from 'vitest'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { generate, OPTIONS } from './generate-setup.ts'
import { compiled, POD_RULE } from './policies.ts'

describe('generateWebhooks', () => {
  describe('what is refused', () => {
    test('two policies of one name', async () => {
      const policies = [...(await compiled({ name: 'a' })), ...(await compiled({ name: 'a' }))]
      const { errors } = await generateWebhooks(policies, OPTIONS)
      expect(errors).toEqual([
        {
          path: 'policy a',
          message:
            'two policies have this name (0.yaml:1): a webhook URL cannot tell them apart; rename one',
        },
      ])
    })

    test('a namespaced policy that is about nothing but what is in no namespace', async () => {
      const rule = { ...POD_RULE, resources: ['nodes'], scope: 'Cluster' }
      const spec = { matchConstraints: { resourceRules: [rule] } }
      const { errors } = await generate([{ name: 'n', namespace: 'team-a', spec }])
      expect(errors).toEqual([
        {
          path: 'policy team-a/n (0.yaml:1)',
          message:
            'its rules match no namespaced resources, so the policy would never be enforced: write it as an ImageValidatingPolicy',
        },
      ])
    })

    test.each([
      {
        name: 'labels that contradict those of the cluster',
        document: {
          spec: {
            matchConstraints: {
              resourceRules: [POD_RULE],
              objectSelector: { matchLabels: { a: '1' } },
            },
          },
        },
        options: { objectSelector: { matchLabels: { a: '2' } } },
        message: /^objectSelector: no value of label "a" is allowed/,
      },
      {
        name: 'a policy in a namespace that the cluster leaves out',
        document: { namespace: 'kube-system' },
        options: {
          namespaceSelector: {
            matchExpressions: [
              {
                key: 'kubernetes.io/metadata.name',
                operator: 'NotIn' as const,
                values: ['kube-system'],
              },
            ],
          },
        },
        message: /^namespaceSelector: no value of label "kubernetes.io\/metadata.name" is allowed/,
      },
    ])('$name', async ({ document, options, message }) => {
      const { errors, validating } = await generate([document], options)
      expect(errors.map((error) => error.message)).toEqual([expect.stringMatching(message)])
      // Never widened: what is there matches nothing.
      expect(validating.webhooks).toHaveLength(1)
    })

    test('a URL that the API server or a gateway would refuse, in each webhook, without its text', async () => {
      const target = {
        kind: 'url' as const,
        base: 'http://user@admission.example.com/?token=secret',
      }
      const { errors } = await generate([{}], { target })
      expect(errors.map(({ path }) => path)).toEqual([
        ...Array(3).fill('MutatingWebhookConfiguration webhooks[0].clientConfig.url'),
        ...Array(3).fill('ValidatingWebhookConfiguration webhooks[0].clientConfig.url'),
      ])
      expect(JSON.stringify(errors)).not.toContain('secret')
    })

    test('a URL that is too long although it has a short name', async () => {
      const base = `https://admission.example.com/${'x'.repeat(8000)}`
      const { errors } = await generate([{}], { target: { kind: 'url', base } })
      expect(errors.map(({ message }) => message)).toEqual(
        Array(2).fill(expect.stringMatching(/has 8\d+ characters.*: use a shorter endpoint/)),
      )
    })
  })
})
