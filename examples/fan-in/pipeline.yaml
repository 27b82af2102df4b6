# This pipeline combines several topics into one result per window. Field names must be
# unique, so each temperature is renamed. The mirror topic is silent, so its values are
# null, and aggrun waits no longer than the idle timeout for it.
pipelines:
  observatory:
    description: temperatures of the observatory
    sources:
      - topics: [weather]
        map: {temperature: outside}
      - topics: [dome]
        map: {temperature: inside}
      - topics: [mirror]
        map: {temperature: glass}
    window: 10s
    operations: [mean, max]
    aggregates:
      difference: mean(inside) - mean(outside)
      share_open: count_if(open) / count(open)   # Only the dome's records have this field.
    sink: observatory-10s
