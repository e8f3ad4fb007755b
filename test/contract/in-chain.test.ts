import { chainProperties } from '#test/functions/apps/in-chain/properties.ts'

chainProperties({ first: 1000, count: 500 })
