// A program that uses the package by its name. It runs in the copy of data/in, and prints what it got.
import { readFileSync } from 'node:fs'
import * as countersign from 'countersign'

const file = (name) => ({ name, text: readFileSync(name, 'utf8') })
const policies = file('mutating/policies/policies.yaml')
const { exitCode, counts, coverage } = await countersign.scan(file('pod.yaml'), { policies })
console.log(JSON.stringify({ exports: Object.keys(countersign), exitCode, counts, coverage }))
