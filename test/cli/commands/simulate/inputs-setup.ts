import { webhooks } from '#test/shared/tools/apiserver/input/manifests.ts'

export const HOOKS = [webhooks('Mutating', { name: 'inject.example.com' })]

export const utf16 = (text: string) => Buffer.from(text, 'utf16le')
