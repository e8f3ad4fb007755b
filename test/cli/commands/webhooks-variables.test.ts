import { CONFIG } from './saved-project.ts'
import { MATCHING, testEscapes } from './webhooks-variables-setup.ts'

testEscapes([['a match condition', { spec: MATCHING }, CONFIG, 'ValidatingWebhookConfiguration']])
