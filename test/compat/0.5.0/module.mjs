// A program that uses the package by its name. It runs in the copy of data/in, and prints what it got.
import * as countersign from 'countersign'

console.log(JSON.stringify({ exports: Object.keys(countersign) }))
