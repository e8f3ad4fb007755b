type Compare = (before: unknown, now: unknown) => string[]

export function createComparison(
  members?: Partial<Record<'varying' | 'opaque' | 'prose' | 'remarks' | 'drawn', RegExp>>,
): Compare
export const findChanged: Compare
export function findGone(before: string[], now: string[]): string[]
