/** Counters by name, such as the requests that a registry has received. */
export type MeterReading = Readonly<Record<string, number>>

/** The result of `work`, and by how much each counter grew in the meantime. */
export async function metered<T>(
  meter: (() => MeterReading) | undefined,
  work: () => Promise<T>,
): Promise<[T, MeterReading]> {
  const before = meter?.() ?? {}
  const result = await work()
  const after = Object.entries(meter?.() ?? {})
  return [result, Object.fromEntries(after.map(([name, n]) => [name, n - (before[name] ?? 0)]))]
}
