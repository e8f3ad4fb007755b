/** `1 fault`, `2 faults`. */
export function countErrors({ length }: readonly unknown[]): string {
  return length === 1 ? '1 fault' : `${length} faults`
}
