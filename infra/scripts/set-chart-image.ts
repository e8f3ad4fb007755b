// Sets the default image in a chart's values, and keeps their comments:
// node set-chart-image.ts values.yaml REPOSITORY@DIGEST
import { readFileSync, writeFileSync } from 'node:fs'
import { parseDocument } from 'yaml'

const [file, image = ''] = process.argv.slice(2)
const [repository, digest] = image.split('@')
if (!file || !digest) throw new Error('usage: set-chart-image.ts values.yaml REPOSITORY@DIGEST')
const values = parseDocument(readFileSync(file, 'utf8'))
values.setIn(['image', 'repository'], repository)
values.setIn(['image', 'digest'], digest)
writeFileSync(file, values.toString({ lineWidth: 0 }))
