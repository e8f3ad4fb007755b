import {
  type Aggregator,
  AggregatorRegistry,
  Counter,
  Gauge,
  Histogram,
  Registry,
} from 'prom-client'

/** The metrics of one process, as plain data that can be sent to another. */
export type Samples = Awaited<ReturnType<Registry['getMetricsAsJSON']>>

/** A registry of metrics whose names start with `countersign_`. One without a value is left out. */
export class Metrics {
  readonly #registry = new Registry()

  counter(name: string, help: string, labelNames: string[] = []): Counter {
    const counter = new Counter({ ...this.#describe(name, help), labelNames })
    if (labelNames.length === 0) counter.remove()
    return counter
  }

  gauge(
    name: string,
    help: string,
    { labelNames = [], aggregator = 'sum' }: GaugeOptions = {},
  ): Gauge {
    const gauge = new Gauge({ ...this.#describe(name, help), labelNames, aggregator })
    if (labelNames.length === 0) gauge.remove()
    return gauge
  }

  histogram(name: string, help: string, labelNames: string[], buckets: number[]): Histogram {
    return new Histogram({ ...this.#describe(name, help), labelNames, buckets })
  }

  async read(): Promise<Samples> {
    return (await this.#registry.getMetricsAsJSON()).filter(({ values }) => values.length > 0)
  }

  #describe(name: string, help: string) {
    return { name: `countersign_${name}`, help, registers: [this.#registry] }
  }
}

interface GaugeOptions {
  labelNames?: string[]
  /** How the values of several workers are combined. */
  aggregator?: Aggregator
}

/** Merges the samples of several processes, each metric by its `aggregator`. */
export function mergeSamples(all: Samples[]): Samples {
  // A merged metric carries its values, and needs no collecting.
  return AggregatorRegistry.aggregate(all).getMetricsAsArray() as Samples
}

/** Writes Prometheus' text format. */
export function formatSamples(all: Samples[]): Promise<string> {
  return AggregatorRegistry.aggregate(all).metrics()
}

/**
 * Keeps the counters of a process that has exited, because a falling total looks like a restart.
 */
export function withoutGauges(samples: Samples): Samples {
  // The library declares an enum of numbers, and gives the name.
  return samples.filter(({ type }) => String(type) !== 'gauge')
}
