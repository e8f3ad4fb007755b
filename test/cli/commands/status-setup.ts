import { countersign } from '../harness.ts'
import { config } from './webhooks-setup.ts'

export const status = (...args: string[]) =>
  countersign(['status', '--config', config, ...args], { env: { PATH: '' } })
