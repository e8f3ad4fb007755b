// A program that uses the package by its name. It runs in the copy of data/in, and prints what it got.
import { readFileSync } from 'node:fs'
import { scan } from 'countersign'

const file = (name) => ({ name, text: readFileSync(name, 'utf8') })
const policies = file('fleet/policies-next/next.yaml')
const { exitCode, counts } = await scan(file('repo/base/pod.yaml'), { policies })
console.log(JSON.stringify({ exitCode, counts }))
