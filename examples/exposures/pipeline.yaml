# One result for each exposure, a moment after the camera has reported it.
pipelines:
  exposures:
    description: wind and seeing within each exposure
    sources:
      - dome.wind
      - dimm.seeing
    window:
      from: camera.exposures
      start: dateObs
      end: dateEnd
      scale: tai            # 37 s ahead of UTC, which the telemetry has
      keep: [imageName]     # a field of each result, and its key
      wait: 15m             # an exposure is reported at most so long after it began
    aggregates:
      wind_mean: mean(speed)
      wind_max: max(speed)
      seeing: median(fwhm)
    sink: exposure-telemetry
