// Writes infra/countersign.schema.json from the zod schema that the code checks with. A test fails while the two differ.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { CONFIG_SCHEMA } from '../../cli/config/schema/root.ts'
import { root } from './checkout.ts'

const text = JSON.stringify(CONFIG_SCHEMA, null, 2)
await writeFile(path.join(root, 'infra/countersign.schema.json'), `${text}\n`)
