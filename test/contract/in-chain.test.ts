import { chainProperties } from '#test/functions/in-chain/properties.ts'

chainProperties({ first: 1000, count: 500 })
