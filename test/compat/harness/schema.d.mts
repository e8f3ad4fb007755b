export function findNarrower(before: object, after: object): string[]
