export const RULE_DEVIATIONS: ReadonlyMap<string, string> = new Map([])
export const WITHHELD_DEVIATIONS: ReadonlyMap<string, string> = new Map([])
